package keys

import (
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/resp"
)

// scan walks the keys in the order of their hashes. The cursor is the next hash, so it is
// valid on all nodes and after any change, and a key that exists throughout is always
// returned.
func scan(tx *exec.Tx, args [][]byte) resp.Value {
	cursor, ok := syntax.Cursor(tx, args[1])
	if !ok {
		return errs.Cursor
	}
	opt, fail := syntax.ParseScanOptions(tx, args[2:], "TYPE")
	if fail.IsError() {
		return fail
	}
	var reply exec.Reply
	var next uint64
	var shown []string // which grows at a quarter of the cost of values
	show := func(key string) {
		if o := tx.Peek([]byte(key)); o != nil && (!opt.Matching || tx.Matches(opt.Match, key)) && (!opt.Typed || isTypeName(opt.TypeName, o)) {
			reply.Take(1, len(key))
			shown = append(shown, key)
		}
	}
	if tx.Has(level.PackedKeys) { // a whole page would hold a copy of each name
		reply = tx.NewReply(2)
		next = tx.Keys().VisitPage(tx, cursor, opt.Count, show)
	} else {
		var found []string
		found, next = tx.Keys().Page(tx, cursor, opt.Count)
		reply = tx.NewReply(2)
		for _, key := range found {
			show(key)
		}
	}
	return resp.List(resp.Str(strconv.FormatUint(next, 10)), resp.Strs(shown...))
}

// isTypeName reports whether name is the object's type, with ASCII letters in either case.
func isTypeName(name string, o *keyspace.Object) bool {
	want := keyspace.TypeName(o)
	return len(name) == len(want) && strings.EqualFold(name, want) // other letters that fold to ASCII are longer
}
