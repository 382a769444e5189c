package fsm

import (
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// ErrReadOnly is the reply to a write while the cluster follows a primary.
var ErrReadOnly = resp.Err("READONLY You can't write against a read only replica.")

// Changes reports whether a command changes keys or functions, and so is refused by a cluster that follows
// a primary. A script is refused when it calls one.
func (c *Command) Changes() bool { return c.Flags&spec.Write != 0 && c.Propagation != spec.Indirect }

// call runs a command that may write. Every such command passes through here, also one that a script calls.
func (tx *Tx) call(c *Command, args [][]byte) resp.Value {
	if !tx.st.feed.On() && !tx.st.link.Follows() || !tx.Write {
		return c.Run(tx, args)
	}
	return tx.callReplicated(c, args)
}

func (tx *Tx) callReplicated(c *Command, args [][]byte) resp.Value {
	s := tx.st
	switch {
	case s.link.Follows() && !tx.fromPrimary && c.Changes():
		return ErrReadOnly
	case !s.feed.On() || c.Propagation == 0 || c.Propagation == spec.Indirect:
		return c.Run(tx, args)
	case c.Propagation == spec.Rewritten && !tx.isPlainSet(c, args):
		return tx.callRewritten(c, args)
	}
	before := s.mark()
	v := c.Run(tx, args)
	if !v.IsError() && (c.Propagation == spec.Always || s.keys.Undo.Wrote(before.undo)) {
		if name, sub, nested := strings.Cut(c.Name, "|"); nested {
			tx.emit(name, sub, args[2:])
		} else {
			tx.emit(name, args[1:])
		}
	}
	return v
}

// isPlainSet reports whether a command is a SET without options. Rewriting it would give the same words, and
// cost nearly as much as running it.
func (tx *Tx) isPlainSet(c *Command, args [][]byte) bool {
	return len(args) == 3 && c.Name == "SET" && c.Flags&spec.ClassicOnly == 0 && !slices.Contains(tx.typed, true)
}

// callRewritten records what Redis needs in place of a command. If that loses something, a note with the
// command itself comes first: a standby has the same state, and repeats it with the same time and random numbers.
func (tx *Tx) callRewritten(c *Command, args [][]byte) resp.Value {
	s, r, random := tx.st, &tx.st.effects, tx.chance.state
	before := s.mark()
	r.Use(tx.db)
	start := r.Mark()
	r.Lossy, r.Collects, r.Changed = false, true, r.Changed[:0]
	v := c.Run(tx, args)
	r.Collects = false
	if !v.IsError() && (s.keys.Undo.Wrote(before.undo) || c.Group == spec.Server || c.Group == spec.Scripting) {
		meter := tx.Meter
		tx.Meter = cost.Unlimited() // a replica must not change what a request is charged
		c.rewrite(tx, args, v)
		tx.Meter = meter
	}
	if r.Lossy && !v.IsError() {
		r.Insert(start, replication.NoteWords, replication.NoteRun, r.Since(start), tx.now, truth(tx.noExpiry).Int,
			strconv.FormatUint(random, 10), tx.typedMask(c, args), c.Name, args[1:])
	}
	if r.Unchanged(start) {
		r.Drop(before.effects)
	}
	if clear(r.Changed); cap(r.Changed) > maxEffectItems {
		r.Changed = nil
	}
	return v
}

// typedMask returns a 1 or a 0 for each argument of a Typed command, and otherwise nothing.
func (tx *Tx) typedMask(c *Command, args [][]byte) (mask []byte) {
	if c.Flags&spec.Typed != 0 && len(tx.typed) == len(args) {
		for _, typed := range tx.typed {
			mask = append(mask, '0'+byte(truth(typed).Int))
		}
	}
	return mask
}

// A rewriter records the effects of a command that has succeeded and written something. It looks at objects
// as they are, expired or not, as a replica has them.
type rewriter func(tx *Tx, args [][]byte, reply resp.Value)

// rewriterOf returns the rewriter of a Rewritten row, or nil if it has none.
func rewriterOf(row *spec.Row) rewriter {
	if row.Flags&spec.ClassicOnly != 0 {
		return inexact(classicRewriter(row.FullName()))
	}
	switch row.Name {
	case "SET", "SETEX", "PSETEX", "MSETEX", "INCRBYFLOAT", "INCREX", "DELEX", "DELIFEQ":
		return asValues
	case "RESTORE", "SORT", "GEORADIUS", "GEORADIUSBYMEMBER", "GEOSEARCHSTORE":
		return inexact(asValues)
	case "BITOP":
		return asValuesWith("BITOP", "DIFF", "DIFF1", "ANDOR", "ONE")
	case "ZUNIONSTORE", "ZINTERSTORE":
		return asValuesWith(row.Name, "COUNT")
	case "ZRANGESTORE": // its result is not defined if the scores differ
		return asValuesWith(row.Name, "BYLEX")
	case "EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT", "GETEX":
		return asDeadline
	case "DELETE":
		return as("DEL")
	case "FLUSH":
		return as("FLUSHDB")
	case "SPOP":
		return asRemoval
	case "BLPOP", "BRPOP", "BZPOPMIN", "BZPOPMAX", "BLMPOP", "BZMPOP", "BLMOVE", "BRPOPLPUSH":
		return asPlainPop(row.Name[1:])
	case "HSETNX", "HINCRBY", "HINCRBYFLOAT", "HEXPIRE", "HPEXPIRE", "HEXPIREAT", "HPEXPIREAT", "HPERSIST", "HGETEX", "HSETEX", "HGETDEL":
		return asFields(row.Name)
	case "FUNCTION|RESTORE": // its payload may be too new
		return asLibraries
	case "SETTINGS|SET":
		return func(tx *Tx, args [][]byte, _ resp.Value) { tx.st.effects.Lossy = len(settings.Shared(args[1:])) > 0 }
	case "ACL|SETUSER", "ACL|DELUSER", "QUEUE|ADD", "QUEUE|TAKE", "QUEUE|DONE", "QUEUE|BACK", "QUEUE|EXTEND":
		return inexact(recordedAlready)
	}
	return streamRewriter(row.Name)
}

// recordedAlready is for commands that record their effects while they run, or have none for Redis.
func recordedAlready(*Tx, [][]byte, resp.Value) {}

// inexact has a standby repeat the command instead of what rewrite records.
func inexact(rewrite rewriter) rewriter {
	return func(tx *Tx, args [][]byte, reply resp.Value) {
		tx.st.effects.Lossy = true
		rewrite(tx, args, reply)
	}
}

// as records the command under another name.
func as(name string) rewriter {
	return func(tx *Tx, args [][]byte, _ resp.Value) { tx.emit(name, args[1:]) }
}

// classicRewriter avoids sending a whole container for the commands that change one element.
func classicRewriter(name string) rewriter {
	switch name {
	case "flush", "flushall": // the second also clears the schedule, which Redis does not have
		return as("FLUSHDB")
	case "lpop", "rpop", "rpoplpush":
		return as(upper(name))
	case "lpush", "rpush", "sadd", "srem":
		return func(tx *Tx, args [][]byte, _ resp.Value) {
			if len(args) > 2 {
				tx.emit(upper(name), args[1:])
			}
		}
	case "hset", "hsetnx", "hincrby", "hdel":
		return asFields("HSETNX")
	}
	return asValues
}

// asValues records the whole value of each changed key.
func asValues(tx *Tx, _ [][]byte, _ resp.Value) {
	for _, k := range tx.st.effects.Changed {
		switch o := tx.keys().Get([]byte(k.Name)); {
		case o == nil || o.Kind == keyspace.Classic:
			tx.emit("DEL", k.Name)
		case !tx.st.effects.Fits(o.Bytes()):
		case o.Kind >= keyspace.List:
			tx.emitContainer(o)
		case o.Due != nil:
			tx.emit("SET", k.Name, o.Text().String(), "PXAT", o.ExpireAt())
		default:
			tx.emit("SET", k.Name, o.Text().String())
		}
		if o := tx.keys().Get([]byte(k.Name)); o != nil && o.Kind == keyspace.Integer {
			tx.st.effects.Lossy = true
		}
	}
}

// asValuesWith is asValues if the command has one of the words, and otherwise records the command.
func asValuesWith(name string, words ...string) rewriter {
	return func(tx *Tx, args [][]byte, reply resp.Value) {
		if limits.HasWord(args[1:], words...) {
			inexact(asValues)(tx, args, reply)
		} else {
			tx.emit(name, args[1:])
		}
	}
}

// emitContainer records a payload that Redis 7.2 reads, and then what only newer replicas can hold.
func (tx *Tx) emitContainer(o *keyspace.Object) {
	v, _ := tx.describe(o)
	deadlines, whole := v.Deadlines, []byte(nil)
	if v.Deadlines = nil; v.Stream != nil {
		if payload := rdb.AppendDump(nil, &v); v.Stream.Downgrade() {
			whole = payload
		}
	}
	tx.emit("RESTORE", o.Key, o.ExpireAt(), rdb.AppendDump(nil, &v), "REPLACE", "ABSTTL")
	if whole != nil {
		tx.emit(replication.TryWords, "RESTORE", o.Key, o.ExpireAt(), whole, "REPLACE", "ABSTTL")
	}
	for i, at := range deadlines {
		tx.emitFieldDeadline(o.Key, v.Elems[2*i], at)
	}
}

func asDeadline(tx *Tx, args [][]byte, _ resp.Value) {
	switch o := tx.keys().Get(args[1]); {
	case o == nil:
		tx.emit("DEL", args[1])
	case o.Due == nil:
		tx.emit("PERSIST", args[1])
	default:
		tx.emit("PEXPIREAT", args[1], o.ExpireAt())
	}
}

func asRemoval(tx *Tx, args [][]byte, reply resp.Value) {
	if reply.Kind == resp.Bulk {
		tx.emit("SREM", args[1], reply.Str)
	}
	tx.emitEach(textsOf(reply.Elems), "SREM", args[1])
}

func textsOf(values []resp.Value) []string {
	texts := make([]string, len(values))
	for i := range values {
		texts[i] = values[i].Str
	}
	return texts
}

// asPlainPop records the command that does not block, on the key that was served.
func asPlainPop(name string) rewriter {
	return func(tx *Tx, args [][]byte, reply resp.Value) {
		switch {
		case reply.Kind == resp.Null || reply.Kind == resp.NullArray:
		case name == "LMOVE" || name == "RPOPLPUSH":
			tx.emit(name, args[1:len(args)-1])
		case strings.HasSuffix(name, "MPOP"):
			keys, _ := numberOfKeys(args[2])
			tx.emit(name, "1", reply.Elems[0].Str, args[3+keys:])
		default:
			tx.emit(name, reply.Elems[0].Str)
		}
	}
}

// asFields records the value and the deadline of each field that a command names.
func asFields(name string) rewriter {
	return func(tx *Tx, args [][]byte, _ resp.Value) {
		var h hashView
		if o := tx.keys().Get(args[1]); o != nil && o.Kind == keyspace.Hash {
			h = tx.hashIn(o)
		}
		for _, field := range namedFields(tx, name, args) {
			var text string
			exists := false
			if h.Hash != nil {
				text, exists = h.Hash.Get(string(field))
			}
			if !exists {
				tx.emit("HDEL", args[1], field)
				continue
			}
			tx.emit("HSET", args[1], field, text)
			tx.emitFieldDeadline(string(args[1]), string(field), h.deadline(string(field)))
		}
	}
}

// namedFields returns the fields of a valid command.
func namedFields(tx *Tx, name string, args [][]byte) (fields [][]byte) {
	switch name {
	case "HSETNX", "HINCRBY", "HINCRBYFLOAT":
		return args[2:3]
	case "HPERSIST", "HGETDEL":
		return args[4:]
	case "HGETEX":
		opt, _ := parseHGetEX(tx, args[2:])
		return opt.fields
	case "HSETEX":
		opt, _ := hsetexSyntax.parse(tx, args[2:])
		for pair := range slices.Chunk(opt.fields, 2) {
			fields = append(fields, pair[0])
		}
		return fields
	}
	opt, _ := parseHExpire(tx, args[3:])
	return opt.fields
}

func (tx *Tx) emitFieldDeadline(key, field string, at int64) {
	if at != 0 {
		tx.emit(replication.TryWords, "HPEXPIREAT", key, at, "FIELDS", "1", field)
	}
}

func asLibraries(tx *Tx, _ [][]byte, _ resp.Value) {
	tx.emit("FUNCTION", "FLUSH")
	for l := range tx.st.functions.All {
		tx.emit("FUNCTION", "LOAD", l.Code)
	}
}

// emitPush records that an element was added to a list.
func (tx *Tx) emitPush(key []byte, element string, front bool) {
	if front {
		tx.emit("LPUSH", key, element)
	} else {
		tx.emit("RPUSH", key, element)
	}
}

// emitExpiredFields records the removal of the next so many expired fields of a hash.
func (s *State) emitExpiredFields(db int, o *keyspace.Object, most int) {
	if !s.feed.On() {
		return
	}
	var names []string
	h := o.Value().(*value.ExpiringHash)
	h.Due.Each(0, min(h.Passed(s.now), most), false, func(it value.Item) { names = append(names, it.Member) })
	tx := s.newTx(false)
	tx.db = db
	tx.emitEach(names, "HDEL", o.Key)
}

// emit records an effect in the selected database, if the feed is on.
func (tx *Tx) emit(words ...any) {
	if tx.st.feed.On() {
		tx.st.effects.Add(tx.db, words...)
	}
}

// maxEffectItems is how many members, fields or IDs one effect names.
const maxEffectItems = 1000

// emitEach records a command for each run of items, which follow its words.
func (tx *Tx) emitEach(items []string, words ...any) {
	for some := range slices.Chunk(items, maxEffectItems) {
		tx.emit(append(words[:len(words):len(words)], some)...)
	}
}
