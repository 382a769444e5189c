package hash

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/commands/rewrite"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/resp"
)

// AsFields records the value and the deadline of each field that a command names.
func AsFields(named func(tx *exec.Tx, args [][]byte) [][]byte) exec.Rewriter {
	return func(tx *exec.Tx, args [][]byte, _ resp.Value) {
		var h View
		if o := tx.Keys().Get(args[1]); o != nil && o.Kind == keyspace.Hash {
			h = In(tx, o)
		}
		for _, field := range named(tx, args) {
			var text string
			exists := false
			if h.Hash != nil {
				text, exists = h.Hash.Get(string(field))
			}
			if !exists {
				tx.Propagate("HDEL", args[1], field)
				continue
			}
			tx.Propagate("HSET", args[1], field, text)
			rewrite.FieldDeadline(tx, string(args[1]), string(field), h.deadline(string(field)))
		}
	}
}

// SecondArgument returns the field of a command that has one. Like the next ones it takes a valid command.
func SecondArgument(_ *exec.Tx, args [][]byte) [][]byte { return args[2:3] }

func listedFields(_ *exec.Tx, args [][]byte) [][]byte { return args[4:] }

func fieldsOfHExpire(tx *exec.Tx, args [][]byte) [][]byte {
	opt, _ := parseHExpire(tx, args[3:])
	return opt.fields
}

func fieldsOfHGetEX(tx *exec.Tx, args [][]byte) [][]byte {
	opt, _ := parseHGetEX(tx, args[2:])
	return opt.fields
}

func fieldsOfHSetEX(tx *exec.Tx, args [][]byte) (fields [][]byte) {
	opt, _ := hsetexSyntax.parse(tx, args[2:])
	for pair := range slices.Chunk(opt.fields, 2) {
		fields = append(fields, pair[0])
	}
	return fields
}
