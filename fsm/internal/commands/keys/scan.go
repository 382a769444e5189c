package keys

import (
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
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
	found, next := tx.Keys().Page(tx, cursor, opt.Count)
	reply := tx.NewReply(2)
	shownKeys := []resp.Value{}
	if !opt.Matching && !opt.Typed {
		shownKeys = make([]resp.Value, 0, len(found))
	}
	for _, key := range found {
		o := tx.Peek([]byte(key))
		if o == nil || opt.Matching && !tx.Matches(opt.Match, key) ||
			opt.Typed && !isTypeName(opt.TypeName, o) {
			continue
		}
		shownKeys = append(shownKeys, reply.More(key))
	}
	return resp.List(resp.Str(strconv.FormatUint(next, 10)), resp.List(shownKeys...))
}

// isTypeName reports whether name is the object's type, with ASCII letters in either case.
func isTypeName(name string, o *keyspace.Object) bool {
	want := keyspace.TypeName(o)
	return len(name) == len(want) && strings.EqualFold(name, want) // other letters that fold to ASCII are longer
}
