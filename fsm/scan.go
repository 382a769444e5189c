package fsm

import (
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/glob"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// scanOptions are the options of the SCAN commands. Count is how many elements to look
// at, whether they match or not.
type scanOptions struct {
	count    int
	match    string
	matching bool
	typeName string // of SCAN
	typed    bool   // by TypeName
	noValues bool   // of HSCAN
}

var errNoValues = resp.Err("ERR NOVALUES option can only be used in HSCAN")

// parseCursor reads a cursor. From level 4 on it may start with blanks and a sign, as in Redis,
// unless it is a plain negative number.
func parseCursor(tx *exec.Tx, arg []byte) (cursor uint64, ok bool) {
	digits, negative := string(arg), false
	if n, plain := num.Parse(arg); plain {
		return uint64(n), n >= 0
	}
	if tx.Has(level.Redis8Arguments) {
		if digits, negative = strings.CutPrefix(strings.TrimLeft(digits, " \t\n\v\f\r"), "-"); !negative {
			digits = strings.TrimPrefix(digits, "+")
		}
	}
	cursor, err := strconv.ParseUint(digits, 10, 64)
	if negative {
		cursor = -cursor
	}
	return cursor, err == nil
}

// parseScanOptions reads COUNT, MATCH and own, the command's own option: TYPE, NOVALUES or
// "" for none.
func parseScanOptions(tx *exec.Tx, args [][]byte, own string) (opt scanOptions, fail resp.Value) {
	opt.count = 10
	for i := 0; i < len(args); i += 2 {
		if own == "NOVALUES" && resp.Is(args[i], own) {
			opt.noValues = true
			i-- // it has no argument
			continue
		}
		if resp.Is(args[i], "NOVALUES") && tx.Has(level.Redis8Arguments) {
			return opt, errNoValues
		}
		if i+1 == len(args) {
			return opt, errs.Syntax
		}
		value := args[i+1]
		switch {
		case resp.Is(args[i], "COUNT"):
			n, ok := num.Parse(value)
			if !ok {
				return opt, errs.NotInteger
			}
			if n < 1 {
				return opt, errs.Syntax
			}
			opt.count = int(min(n, 1<<30))
		case resp.Is(args[i], "MATCH"):
			opt.match, opt.matching = string(value), string(value) != "*"
		case own == "TYPE" && resp.Is(args[i], own):
			opt.typeName, opt.typed = string(value), len(value) > 0 || tx.Has(level.Redis8Arguments)
		default:
			return opt, errs.Syntax
		}
	}
	return opt, resp.Nil
}

// scan walks the keys in the order of their hashes. The cursor is the next hash, so it is
// valid on all nodes and after any change, and a key that exists throughout is always
// returned.
func scan(tx *exec.Tx, args [][]byte) resp.Value {
	cursor, ok := parseCursor(tx, args[1])
	if !ok {
		return errs.Cursor
	}
	opt, fail := parseScanOptions(tx, args[2:], "TYPE")
	if fail.IsError() {
		return fail
	}
	found, next := tx.Keys().Page(tx, cursor, opt.count)
	room := tx.NewReply(2)
	shownKeys := []resp.Value{}
	if !opt.matching && !opt.typed {
		shownKeys = make([]resp.Value, 0, len(found))
	}
	for _, key := range found {
		o := tx.Peek([]byte(key))
		if o == nil || opt.matching && !tx.Matches(opt.match, key) ||
			opt.typed && !isTypeName(opt.typeName, o) {
			continue
		}
		shownKeys = append(shownKeys, room.More(key))
	}
	return resp.List(resp.Str(strconv.FormatUint(next, 10)), resp.List(shownKeys...))
}

// isTypeName reports whether name is the object's type, with ASCII letters in either case.
func isTypeName(name string, o *keyspace.Object) bool {
	want := keyspace.TypeName(o)
	return len(name) == len(want) && strings.EqualFold(name, want) // other letters that fold to ASCII are longer
}

func upper(s string) string { return strings.ToUpper(s) }

// A Matcher matches glob patterns for a command that the node answers itself. Clients
// choose the patterns, which may be slow to match, so the work is limited as for other
// commands. The zero Matcher allows no work; see NewMatcher.
type Matcher struct{ meter cost.Meter }

// NewMatcher returns a Matcher that may take that many steps of package cost. A command
// has cost.Limit.
func NewMatcher(steps int) Matcher { return Matcher{cost.New(steps)} }

// Match reports whether s matches the pattern. Beyond the limit it always returns false;
// see Err.
func (m *Matcher) Match(pattern, s string) bool {
	if m.Left() < 0 {
		return false
	}
	ok, steps := glob.Count(pattern, s, m.Left())
	return m.meter.Spend(1+steps) && ok
}

// Left returns how many steps are left, -1 beyond the limit.
func (m *Matcher) Left() int { return m.meter.Left() }

// Err returns the error reply if the limit was exceeded, else Nil.
func (m *Matcher) Err() resp.Value {
	if m.Left() < 0 {
		return limits.ErrWork
	}
	return resp.Nil
}
