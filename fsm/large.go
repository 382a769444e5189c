package fsm

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A large write is a group of commands too large for one log entry, and so for one Raft
// message. Its node sends it in parts (LARGE|PART) between other writes, and LARGE|RUN
// then runs it. Each of these is an ordinary write and is applied exactly once. A node has
// at most one large write at a time.
var largeCode = code{
	"LARGE|BEGIN": largeBegin,
	"LARGE|PART":  largePart,
	"LARGE|RUN":   largeNested,
}

const (
	// maxLarge bounds a large write, in bytes. From level 4 on, one may have a largeShare of the
	// smallest node's memory if that is more, up to maxLargest.
	maxLarge   = 256 << 20
	maxLargest = 1 << 30
	largeShare = 16
	// largeRoom bounds the sum of large writes in progress, in bytes. A single one may exceed it.
	largeRoom = 128 << 20
	// maxLargePause is how long parts are kept without a new one, in milliseconds.
	maxLargePause = 15 * 1000

	// minShared is the size from which a value may share the memory of its large write, in bytes.
	minShared = 256 << 10
	// maxWaste limits the other bytes of that memory to 1/maxWaste of the value. They stay
	// allocated with the value, but maxmemory does not count them.
	maxWaste = 8

	// LargeAtomic is the last argument of LARGE|RUN for an atomic group.
	LargeAtomic = "atomic"
)

var (
	errLargeGone   = spec.ErrorID("large-gone").Reply()
	errLargeBytes  = spec.ErrorID("large-garbled").Reply()
	errLargeNested = spec.ErrorID("large-nested").Reply()
)

// A largeWrite is what has arrived of an origin's large write. States, frozen views and
// savepoints share the bytes of got: it is only ever appended to.
type largeWrite struct {
	origin uint64
	id     int64
	size   int
	at     int64  // when the origin last sent something, or heldUp
	got    []byte // with capacity size
}

// largeOf returns the index of an origin's large write, or -1.
func (s *State) largeOf(origin uint64) int {
	return slices.IndexFunc(s.large, func(w largeWrite) bool { return w.origin == origin })
}

// setLarge replaces a large write. It copies the list, which frozen views share.
func (s *State) setLarge(at int, w largeWrite) {
	s.large = slices.Clone(s.large)
	s.large[at] = w
}

// keepLarge drops the large writes for which keep returns false.
func (s *State) keepLarge(keep func(*largeWrite) bool) {
	var kept []largeWrite
	for i := range s.large {
		if keep(&s.large[i]) {
			kept = append(kept, s.large[i])
		}
	}
	if len(kept) < len(s.large) {
		s.window.endAfterEntry() // free them: the savepoint still has them
	}
	s.large = kept
}

func (s *State) dropLarge(origin uint64) {
	s.keepLarge(func(w *largeWrite) bool { return w.origin != origin })
}

// forgetLarge drops large writes whose parts have stopped coming.
func (s *State) forgetLarge() {
	if len(s.large) == 0 {
		return
	}
	for i, w := range s.large {
		if w.at == heldUp && level.LongLargeWrites.On(s.level) {
			w.at = s.now
			s.setLarge(i, w)
		}
	}
	s.keepLarge(func(w *largeWrite) bool { return s.now-w.at <= maxLargePause })
}

// heldUp is the time of a large write whose pause begins only with the next entry.
const heldUp = 0

// excuseLarge is called after an entry of so many steps. No part could come during a long one.
func (s *State) excuseLarge(steps int) {
	if steps <= cost.Limit || !level.LongLargeWrites.On(s.level) {
		return
	}
	for i, w := range s.large {
		w.at = heldUp
		s.setLarge(i, w)
	}
}

// takesParts reports whether there is room for a large write. Older ones have priority.
func (s *State) takesParts(at int) bool {
	sum := 0
	for i := range s.large[:at+1] {
		sum += s.large[i].size
	}
	return at == 0 || sum <= largeRoom
}

// largest returns how many bytes a large write may have.
func (s *State) largest() int64 {
	if !level.LongLargeWrites.On(s.level) {
		return maxLarge
	}
	return int64(min(max(settings.NodeMemoryOf(s.settings)/largeShare, maxLarge), maxLargest))
}

func errLargeSize(most int64) resp.Value {
	return spec.ErrorID("large-size").Reply(most >> 20)
}

// largeBegin replies whether the origin may send parts. If not, the origin asks again. A
// size of 0 only drops its previous large write.
func largeBegin(tx *Tx, args [][]byte) resp.Value {
	id, ok := num.Parse(args[1])
	size, ok2 := num.Parse(args[2])
	switch most := tx.st.largest(); {
	case !ok || !ok2 || size < 0:
		return errs.Syntax
	case size > most:
		return errLargeSize(most)
	}
	s := tx.st
	at := s.largeOf(tx.batch.Origin.ID)
	if at >= 0 && s.large[at].id == id && s.large[at].size == int(size) {
		w := s.large[at]
		w.at = tx.now
		s.setLarge(at, w)
		return truth(s.takesParts(at))
	}
	s.dropLarge(tx.batch.Origin.ID)
	if size == 0 {
		return truth(false)
	}
	s.large = append(slices.Clip(s.large), largeWrite{origin: tx.batch.Origin.ID, id: id, size: int(size), at: tx.now})
	return truth(s.takesParts(len(s.large) - 1))
}

// largePart takes the offset of a part and its bytes. Parts come in order and each once,
// so any other offset means that the large write was dropped meanwhile.
func largePart(tx *Tx, args [][]byte) resp.Value {
	s := tx.st
	id, ok := num.Parse(args[1])
	from, ok2 := num.Parse(args[2])
	at := s.largeOf(tx.batch.Origin.ID)
	if !ok || !ok2 || at < 0 || s.large[at].id != id || !s.takesParts(at) {
		return errLargeGone
	}
	w := s.large[at]
	if from != int64(len(w.got)) || len(args[3]) > w.size-len(w.got) {
		return errLargeGone
	}
	tx.Charge(cost.Made(len(args[3])))
	if cap(w.got) < w.size {
		w.got = resp.AppendLong(make([]byte, 0, w.size), w.got)
	}
	w.got, w.at = append(w.got, args[3]...), tx.now
	s.setLarge(at, w)
	return resp.OK
}

// largeNested is the reply to LARGE|RUN inside a transaction or a large write. No node
// sends that.
func largeNested(*Tx, [][]byte) resp.Value { return errLargeNested }

// runLarge runs a large write, or as many of its commands as the entry has room for, and
// replies with a list of their replies. The bytes are checked first: an origin with a bug
// may have sent anything, and all nodes must reply alike. Argument 2 is how many commands
// earlier entries have run.
func (s *State) runLarge(a *applying, tx *Tx) (resp.Value, error) {
	id, ok := num.Parse(s.argv[1])
	from, ok2 := num.Parse(s.argv[2])
	atomic := string(s.argv[3]) == LargeAtomic
	at := s.largeOf(tx.batch.Origin.ID)
	if !ok || !ok2 || at < 0 || s.large[at].id != id || len(s.large[at].got) != s.large[at].size {
		return errLargeGone, nil
	}
	w := s.large[at]
	w.at = tx.now // the commands may take many entries
	s.setLarge(at, w)
	d := decoder{b: w.got}
	n, err := countSound(d)
	if err != nil || from < 0 || from >= int64(n) || atomic && from > 0 {
		s.dropLarge(tx.batch.Origin.ID)
		return errLargeBytes, nil
	}
	for range from {
		d.skip()
	}
	tx.large, tx.place = true, -1
	defer func() {
		tx.large = false
		s.argv = nil             // would keep the parts in memory
		s.window.endAfterEntry() // values may share w.got now, so a replay must not write to it
	}()
	var replies []resp.Value
	whole := true
	if atomic {
		replies, err = s.applyAtomic(a, tx, &d, n)
	} else {
		replies, whole, err = s.applyEach(a, tx, &d, n-uint64(from), nil)
	}
	if whole && err == nil {
		s.dropLarge(tx.batch.Origin.ID)
	}
	return resp.List(replies...), err
}

// keep returns a command's argument as a string for the state. A value that makes up
// nearly all of a large write shares its memory: copying 64 MB takes as long as a
// heartbeat.
func (tx *Tx) keep(value []byte) string {
	if len(value) < minShared {
		return string(value)
	}
	if at := tx.st.largeOf(tx.batch.Origin.ID); tx.large && at >= 0 {
		got := tx.st.large[at].got // complete, so never written to again
		came := func(arg []byte) bool { return len(arg) > 0 && &arg[0] == &value[0] }
		if cap(got)-len(value) <= len(value)/maxWaste && slices.ContainsFunc(tx.st.argv, came) { // not made by a script
			return resp.Shared(value)
		}
	}
	return resp.StringOf(value)
}

// countSound counts the commands and reports the first invalid one.
func countSound(d decoder) (n uint64, err error) {
	for ; len(d.b) > 0; n++ {
		if err := d.check(); err != nil {
			return 0, err
		}
	}
	return n, nil
}

// Names returns the names of a batch's commands, including those of a large write that it
// runs. Each comes once, up to the first damage.
func (s *State) Names(b *Batch) []string {
	names := Names(b.Body)
	if at := s.largeOf(b.Origin.ID); at >= 0 && slices.Contains(names, "LARGE|RUN") {
		d := decoder{b: s.large[at].got}
		for len(d.b) > 0 && d.err == nil {
			names = d.name(names)
		}
	}
	return names
}

func encodeLarge(e *value.Encoder, f *Frozen) {
	e.Uvarint(uint64(len(f.large)))
	for i := range f.large {
		w := &f.large[i]
		e.Fixed64(w.origin)
		e.Fixed64(uint64(w.id))
		e.Uvarint(uint64(w.size))
		e.Fixed64(uint64(w.at))
		e.Uvarint(uint64(len(w.got)))
		e.Raw(w.got)
	}
}

func decodeLarge(d *value.Decoder, s *State) {
	if s.large != nil {
		d.Fail("second list of large writes")
	}
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		w := largeWrite{origin: d.Fixed64(), id: int64(d.Fixed64()), size: int(d.Uvarint()), at: int64(d.Fixed64())}
		w.got = d.Bytes(d.Uvarint())
		if w.size <= 0 || w.size > maxLargest || len(w.got) > w.size || w.at < 0 || w.at > s.now || s.largeOf(w.origin) >= 0 {
			d.Fail("large write that is wrong")
		}
		s.large = append(s.large, w)
	}
	if len(s.large) == 0 {
		d.Fail("empty list of large writes")
	}
}
