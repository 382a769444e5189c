package exec

import (
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// ErrReadOnly is the reply to a write while the cluster follows a primary.
var ErrReadOnly = resp.Err("READONLY You can't write against a read only replica.")

// Call runs a command that may write. Every such command passes through here, also one that a script calls,
// unless it is Unobserved.
func (tx *Tx) Call(c *Command, args [][]byte) resp.Value {
	if Unobserved(tx) {
		return c.Run(tx, args)
	}
	if event := eventOf(tx, c, args); event != "" {
		return callAnnounced(tx, c, args, event)
	}
	return tx.callReplicated(c, args)
}

// Unobserved reports whether Call is the same as Command.Run, which saves a hot caller one copy of the reply.
func Unobserved(tx *Tx) bool { return !tx.st.Feeds() && !tx.st.Follows() || !tx.Write }

func (tx *Tx) callReplicated(c *Command, args [][]byte) resp.Value {
	s := tx.st
	switch {
	case s.Follows() && !tx.FromPrimary && c.Changes():
		return ErrReadOnly
	case !s.Feeds() || c.Propagation == 0 || c.Propagation == spec.Indirect:
		return c.Run(tx, args)
	case c.Propagation == spec.Rewritten && !tx.isPlainSet(c, args):
		return tx.callRewritten(c, args)
	}
	before := s.Mark()
	v := c.Run(tx, args)
	if !v.IsError() && (c.Propagation == spec.Always || s.Wrote(before)) {
		if name, sub, nested := strings.Cut(c.Name, "|"); nested {
			tx.Propagate(name, sub, args[2:])
		} else {
			tx.Propagate(name, args[1:])
		}
	}
	return v
}

// isPlainSet reports whether a command is a SET without options. Rewriting it would give the same words, and
// cost nearly as much as running it.
func (tx *Tx) isPlainSet(c *Command, args [][]byte) bool {
	return len(args) == 3 && c.Name == "SET" && c.Flags&spec.ClassicOnly == 0 && !slices.Contains(tx.Typed, true)
}

// callRewritten records what Redis needs in place of a command. If that loses something, a note with the
// command itself comes first: a standby has the same state, and repeats it with the same time and random numbers.
func (tx *Tx) callRewritten(c *Command, args [][]byte) resp.Value {
	s, r, random := tx.st, &tx.st.Recorder, tx.Rand.state
	before := s.Mark()
	r.Use(tx.DB)
	start := r.Mark()
	r.Lossy, r.Collects, r.Changed = false, true, r.Changed[:0]
	if !tx.FromPrimary {
		tx.Cut = 0
	}
	v := c.Run(tx, args)
	r.Collects = false
	if !v.IsError() && (s.Wrote(before) || c.Group == spec.Server || c.Group == spec.Scripting) {
		meter := tx.Meter
		tx.Meter = cost.Unlimited() // a replica must not change what a request is charged
		c.Handler.Rewrite(tx, args, v)
		tx.Meter = meter
	}
	if r.Lossy && !v.IsError() {
		note, cut := replication.NoteRun, []string(nil)
		if tx.Cut > 0 {
			note, cut = replication.NoteCut, []string{strconv.Itoa(tx.Cut)}
		}
		r.Insert(start, replication.NoteWords, note, r.Since(start), tx.Now, cut, Bool(tx.NoExpiry).Int,
			strconv.FormatUint(random, 10), tx.typedMask(c, args), c.Name, args[1:])
	}
	if r.Unchanged(start) {
		r.Drop(before.Effects)
	}
	if clear(r.Changed); cap(r.Changed) > MaxEffectItems {
		r.Changed = nil
	}
	return v
}

// typedMask returns a 1 or a 0 for each argument of a Typed command, and otherwise nothing.
func (tx *Tx) typedMask(c *Command, args [][]byte) (mask []byte) {
	if c.Flags&spec.Typed != 0 && len(tx.Typed) == len(args) {
		for _, typed := range tx.Typed {
			mask = append(mask, '0'+byte(Bool(typed).Int))
		}
	}
	return mask
}

// A Rewriter records the effects of a command that has succeeded and written something. It looks at objects
// as they are, expired or not, as a replica has them.
type Rewriter func(tx *Tx, args [][]byte, reply resp.Value)

// Propagate records an effect in the selected database, if the feed is on.
func (tx *Tx) Propagate(words ...any) {
	if tx.st.Feeds() {
		tx.st.Recorder.Add(tx.DB, words...)
	}
}

// MaxEffectItems is how many members, fields or IDs one effect names.
const MaxEffectItems = 1000

// PropagateEach records a command for each run of items, which follow its words.
func (tx *Tx) PropagateEach(items []string, words ...any) {
	for some := range slices.Chunk(items, MaxEffectItems) {
		tx.Propagate(append(words[:len(words):len(words)], some)...)
	}
}

// PropagatePush records that an element was added to a list.
func (tx *Tx) PropagatePush(key []byte, element string, front bool) {
	if front {
		tx.Propagate("LPUSH", key, element)
	} else {
		tx.Propagate("RPUSH", key, element)
	}
}

// Propagating reports whether the feed is on.
func (tx *Tx) Propagating() bool { return tx.st.Feeds() }

// Recorder returns what records the effects of the entry.
func (tx *Tx) Recorder() *replication.Recorder { return &tx.st.Recorder }
