package fsm

import (
	"math"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// The state does not wait. A blocking command is one attempt, which replies null if there
// is nothing. The node decides when to try again, see Wait.
var blockingCode = code{
	"BLPOP":      attempt("BLPOP"),
	"BRPOP":      attempt("BRPOP"),
	"BLMOVE":     attempt("BLMOVE"),
	"BRPOPLPUSH": attempt("BRPOPLPUSH"),
	"BLMPOP":     attempt("BLMPOP"),
	"BZPOPMIN":   attempt("BZPOPMIN"),
	"BZPOPMAX":   attempt("BZPOPMAX"),
	"BZMPOP":     attempt("BZMPOP"),
	"TX|WOKEN":   txWoken,
}

// A Wait is what a blocking command waits for: an element in one of the keys.
type Wait struct {
	Keys    [][]byte // parts of the command's arguments
	Kind    WaitKind
	Timeout int64  // milliseconds, 0 for ever
	Group   string // of WaitGroup
	Count   int64  // the most entries to read, 0 for all; of WaitGroup
	Claims  bool   // also entries that have been pending for MinIdle milliseconds; of WaitGroup
	MinIdle int64
	after   []value.StreamID
}

// A WaitKind is a kind of value that can be waited for.
type WaitKind uint8

// The kinds that can be waited for.
const (
	WaitNone WaitKind = iota
	WaitList
	WaitZSet
	WaitStream // entries after an ID, one ID for each key
	WaitGroup  // entries that were not delivered to a consumer group yet
	waitOther  // a value that nobody waits for
)

// Waits reports whether a command may block with these arguments. Some commands with the
// Blocking flag only do so on request, others never do here.
func Waits(c *Command, args [][]byte) bool {
	switch {
	case c == nil || c.Flags&spec.Blocking == 0:
		return false
	case c.Group == "stream":
		opt, fail := parseXRead(args, true, 0)
		return !fail.IsError() && opt.block >= 0
	case c.Group == "queue":
		t, fail := parseTaking(args)
		return !fail.IsError() && t.block >= 0
	}
	return c.blocker != nil
}

// WaitOf returns what a blocking command waits for, or the error reply to its arguments.
func WaitOf(c *Command, args [][]byte) (w Wait, fail resp.Value) {
	if c.Group == "stream" {
		return waitForEntries(args)
	}
	return c.blocker.parse(args)
}

// Elements returns the kind of a key's value, as far as clients wait for it, and the
// number of its elements. Now hides what has expired by then, like Request.Now.
func (s *State) Elements(db int, key string, now int64) (kind WaitKind, n int) {
	return s.elementsAt(db, []byte(key), max(s.now, now))
}

func (s *State) elementsAt(db int, key []byte, now int64) (kind WaitKind, n int) {
	switch o := s.keys.DBs[db].Live(key, now); {
	case o == nil:
		return WaitNone, 0
	case o.Kind == keyspace.List:
		return WaitList, o.Length()
	case o.Kind == keyspace.ZSet:
		return WaitZSet, o.Length()
	}
	return waitOther, 0
}

// A blocker is what distinguishes one blocking command from another.
type blocker struct {
	parse func(args [][]byte) (Wait, resp.Value)
	pop   func(tx *Tx, args [][]byte, key []byte) resp.Value // from a key that has elements
	null  resp.Value                                         // the reply if no key has elements
}

// blockers has the commands that wait for an element. For XREAD and XREADGROUP, which
// wait for entries, see waitForEntries.
var blockers = map[string]*blocker{
	"BLPOP":      {keysThenTimeout(WaitList), popElement(true), resp.Value{Kind: resp.NullArray}},
	"BRPOP":      {keysThenTimeout(WaitList), popElement(false), resp.Value{Kind: resp.NullArray}},
	"BLMOVE":     {parseBLMove, func(tx *Tx, args [][]byte, _ []byte) resp.Value { return lmove(tx, args) }, resp.Nil},
	"BRPOPLPUSH": {parseBRPopLPush, func(tx *Tx, args [][]byte, _ []byte) resp.Value { return rpoplpush(tx, args) }, resp.Nil},
	"BLMPOP":     {timeoutThenCount(WaitList, "LEFT", "RIGHT"), popMany("LMPOP", lmpop), resp.Value{Kind: resp.NullArray}},
	"BZPOPMIN":   {keysThenTimeout(WaitZSet), popMember(false), resp.Value{Kind: resp.NullArray}},
	"BZPOPMAX":   {keysThenTimeout(WaitZSet), popMember(true), resp.Value{Kind: resp.NullArray}},
	"BZMPOP":     {timeoutThenCount(WaitZSet, "MIN", "MAX"), popMany("ZMPOP", zmpop), resp.Value{Kind: resp.NullArray}},
	"QUEUE|TAKE": {waitForJobs, takeJobs, resp.Value{Kind: resp.NullArray}},
}

// attempt returns the function of a blocking command. Keys are tried in order, and the
// first one with elements is served. A key of another type is an error, but not for a
// client that has waited (TX|WOKEN): it goes on waiting, as in Redis.
func attempt(name string) func(*Tx, [][]byte) resp.Value {
	b := blockers[name]
	return func(tx *Tx, args [][]byte) resp.Value {
		w, fail := b.parse(args)
		if fail.Str == errs.Count.Str && !tx.Has(level.Redis8Arguments) && (name == "BLMPOP" || name == "BZMPOP") {
			n, _ := num.Parse(args[2])
			_, fail = parsePopCount(args[4+n:], false)
		}
		if fail.IsError() {
			return fail
		}
		woken := tx.woken
		tx.woken = false
		for _, key := range w.Keys {
			tx.Charge(cost.Lookup + cost.Read(len(key)))
			switch kind, _ := tx.st.elementsAt(tx.db, key, tx.expiredBy()); {
			case kind == w.Kind:
				v := b.pop(tx, args, key)
				tx.st.noteTake()
				return v
			case kind != WaitNone && !woken:
				return errs.WrongType
			}
		}
		return b.null
	}
}

// txWoken comes before the command of a client that was blocked, in the same group.
func txWoken(tx *Tx, _ [][]byte) resp.Value {
	tx.woken = true
	return resp.OK
}

func popElement(front bool) func(*Tx, [][]byte, []byte) resp.Value {
	return func(tx *Tx, _ [][]byte, key []byte) resp.Value {
		return resp.List(resp.Str(string(key)), tx.popList(key, 1, front)[0])
	}
}

func popMember(highest bool) func(*Tx, [][]byte, []byte) resp.Value {
	return func(tx *Tx, _ [][]byte, key []byte) resp.Value {
		z, _ := membersAt(tx, key)
		member := couples(takeScored(tx, key, z, 1, highest))
		return resp.List(append([]resp.Value{resp.Str(string(key))}, member...)...)
	}
}

// popMany runs LMPOP or ZMPOP on the one key.
func popMany(name string, run func(*Tx, [][]byte) resp.Value) func(*Tx, [][]byte, []byte) resp.Value {
	return func(tx *Tx, args [][]byte, key []byte) resp.Value {
		n, _ := num.Parse(args[2])
		return run(tx, append([][]byte{[]byte(name), []byte("1"), key}, args[3+n:]...))
	}
}

// keysThenTimeout parses: key [key ...] timeout.
func keysThenTimeout(kind WaitKind) func([][]byte) (Wait, resp.Value) {
	return func(args [][]byte) (Wait, resp.Value) {
		last := len(args) - 1
		ms, fail := parseTimeout(args[last])
		return Wait{Keys: args[1:last], Kind: kind, Timeout: ms}, fail
	}
}

// timeoutThenCount parses: timeout numkeys key [key ...] where [COUNT count].
func timeoutThenCount(kind WaitKind, wheres ...string) func([][]byte) (Wait, resp.Value) {
	return func(args [][]byte) (w Wait, fail resp.Value) {
		n, ok := num.Parse(args[2])
		if !ok || n <= 0 {
			return w, errs.NumKeys
		}
		if n > int64(len(args)-4) {
			return w, errs.Syntax
		}
		rest := args[3+n:]
		if !resp.Is(rest[0], wheres[0]) && !resp.Is(rest[0], wheres[1]) {
			return w, errs.Syntax
		}
		if _, fail := parsePopCount(rest[1:], true); fail.IsError() {
			return w, fail
		}
		ms, fail := parseTimeout(args[1])
		return Wait{Keys: args[3 : 3+n], Kind: kind, Timeout: ms}, fail
	}
}

func parseBLMove(args [][]byte) (w Wait, fail resp.Value) {
	for _, where := range args[3:5] {
		if !resp.Is(where, "LEFT") && !resp.Is(where, "RIGHT") {
			return w, errs.Syntax
		}
	}
	ms, fail := parseTimeout(args[5])
	return Wait{Keys: args[1:2], Kind: WaitList, Timeout: ms}, fail
}

func parseBRPopLPush(args [][]byte) (Wait, resp.Value) {
	ms, fail := parseTimeout(args[3])
	return Wait{Keys: args[1:2], Kind: WaitList, Timeout: ms}, fail
}

// parseTimeout reads seconds, which may have a fraction, as milliseconds.
func parseTimeout(arg []byte) (ms int64, fail resp.Value) {
	f, _, ok := strtod(string(arg))
	switch f = math.Ceil(f * 1000); {
	case !ok || len(arg) == 0:
		return 0, errs.Timeout
	case f < 0:
		return 0, errs.TimeoutNegative
	case f >= math.MaxInt64:
		return 0, errs.TimeoutRange
	}
	return int64(f), resp.Nil
}

// waitForEntries returns what XREAD or XREADGROUP waits for. An invalid ID counts as the
// highest one; the first attempt has already replied with the error.
func waitForEntries(args [][]byte) (w Wait, fail resp.Value) {
	opt, fail := parseXRead(args, true, 0)
	if fail.IsError() {
		return w, fail
	}
	w = Wait{Keys: opt.keys, Kind: WaitStream, Timeout: max(0, opt.block)}
	if opt.ofGroup {
		w.Kind, w.Group, w.Count = WaitGroup, string(opt.group), max(0, opt.count)
		w.Claims, w.MinIdle = opt.claims, opt.minIdle
		return w, resp.Nil
	}
	var read Tx // parses as the newest level does
	for _, arg := range opt.ids {
		id, ok := read.parseID(arg, 0)
		if string(arg) == "+" { // any entry
			id = value.StreamID{}
		} else if !ok {
			id = value.MaxStreamID
		}
		w.after = append(w.after, id)
	}
	return w, resp.Nil
}

// LastIDs returns the argument positions of each $ in an XREAD and of the keys they belong
// to. The node replaces $ by the last ID at the time when the client began to wait.
func LastIDs(args [][]byte) (keys, ids []int) {
	opt, fail := parseXRead(args, true, 0)
	if fail.IsError() || opt.ofGroup {
		return nil, nil
	}
	first := len(args) - len(opt.ids)
	for i, id := range opt.ids {
		if string(id) == "$" {
			keys, ids = append(keys, first-len(opt.keys)+i), append(ids, first+i)
		}
	}
	return keys, ids
}

// Arrived reports whether key i of a WaitStream has a new entry.
func (s *State) Arrived(db int, w *Wait, i int, now int64) bool {
	now = max(s.now, now)
	st, ok := liveStream(&s.keys.DBs[db], w.Keys[i], now)
	return ok && st.Size() > 0 && w.after[i].Less(st.Edge(true).ID)
}

// Unread counts the entries that were not delivered to a consumer group yet, up to limit.
// Without such a group ok is false, and clients that wait for it get an error.
func (s *State) Unread(db int, key, group string, now int64, limit int) (n int, ok bool) {
	now = max(s.now, now)
	st, ok := liveStream(&s.keys.DBs[db], []byte(key), now)
	if !ok {
		return 0, false
	}
	g := st.Groups.Get(value.Name(group))
	if g == nil {
		return 0, false
	}
	if from, more := g.Last.Next(); more {
		st.Each(from, value.MaxStreamID, false, func(*value.StreamEntry) bool {
			n++
			return n < limit
		})
	}
	return n, true
}
