package fsm

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

const (
	// maxLarge bounds a large write, in bytes. From level 4 on, one may have a largeShare of the
	// smallest node's memory if that is more, up to maxLargest.
	maxLarge   = 256 << 20
	maxLargest = 1 << 30
	largeShare = 16
	// largeRoom bounds the sum of large writes in progress, in bytes. A single one may exceed it. From
	// level 5 on it is cost.RequestShare, and cost.LargestWrite bounds each.
	largeRoom = 128 << 20
	// maxLargePause is how long parts are kept without a new one, in milliseconds.
	maxLargePause = 15 * 1000

	// LargeAtomic is the last argument of LARGE|RUN for an atomic group.
	LargeAtomic = "atomic"
)

var (
	errLargeGone   = reworded{spec.ErrorID("large-gone"), spec.ErrorID("large-gone+")}
	errLargeBytes  = reworded{spec.ErrorID("large-garbled"), spec.ErrorID("large-garbled+")}
	errLargeNested = spec.ErrorID("large-nested").Reply()
)

// largeOf returns the index of an origin's large write, or -1.
func largeOf(s *exec.Store, origin uint64) int {
	return slices.IndexFunc(s.Large, func(w exec.LargeWrite) bool { return w.Origin == origin })
}

// nextLargeSize returns the size of the oldest large write, or 0. Those that arrive beside it are small.
func nextLargeSize(s *exec.Store) int {
	if len(s.Large) == 0 {
		return 0
	}
	return s.Large[0].Size
}

// setLarge replaces a large write. It copies the list, which frozen views share.
func setLarge(s *exec.Store, at int, w exec.LargeWrite) {
	s.Large = slices.Clone(s.Large)
	s.Large[at] = w
}

// keepLarge drops the large writes for which keep returns false.
func keepLarge(s *exec.Store, keep func(*exec.LargeWrite) bool) {
	var kept []exec.LargeWrite
	for i := range s.Large {
		if keep(&s.Large[i]) {
			kept = append(kept, s.Large[i])
		}
	}
	if len(kept) < len(s.Large) {
		s.Entry.EndsWindow = true // free them: the savepoint still has them
	}
	s.Large = kept
}

func dropLarge(s *exec.Store, origin uint64) {
	keepLarge(s, func(w *exec.LargeWrite) bool { return w.Origin != origin })
}

// forgetLarge drops large writes whose parts have stopped coming.
func forgetLarge(s *exec.Store) {
	if len(s.Large) == 0 {
		return
	}
	for i, w := range s.Large {
		if w.At == heldUp && level.LongLargeWrites.On(s.Level) {
			w.At = s.Now
			setLarge(s, i, w)
		}
	}
	keepLarge(s, func(w *exec.LargeWrite) bool { return s.Now-w.At <= maxLargePause })
}

// heldUp is the time of a large write whose pause begins only with the next entry.
const heldUp = 0

// excuseLarge is called after an entry of so many steps. No part could come during a long one.
func excuseLarge(s *exec.Store, steps int) {
	if steps <= cost.Limit || !level.LongLargeWrites.On(s.Level) {
		return
	}
	for i, w := range s.Large {
		w.At = heldUp
		setLarge(s, i, w)
	}
}

// takesParts reports whether there is room for a large write. Older ones have priority.
func takesParts(s *exec.Store, at int) bool {
	sum := 0
	for i := range s.Large[:at+1] {
		sum += s.Large[i].Size
	}
	if memory := sharedMemory(s); memory > 0 {
		return at == 0 || sum <= cost.RequestShare.Of(memory)
	}
	return at == 0 || sum <= largeRoom
}

// sharedMemory returns the memory whose shares large writes keep to, or 0 if they do not.
func sharedMemory(s *exec.Store) int {
	if !level.ClientShares.On(s.Level) {
		return 0
	}
	return settings.NodeMemoryOf(s.Settings)
}

// largest returns how many bytes a large write may have.
func largest(s *exec.Store) int64 {
	if !level.LongLargeWrites.On(s.Level) {
		return maxLarge
	}
	return int64(min(max(settings.NodeMemoryOf(s.Settings)/largeShare, maxLarge), maxLargest))
}

func errLargeSize(most int64) resp.Value {
	return spec.ErrorID("large-size").Reply(most >> 20)
}

// largeBegin replies whether the origin may send parts. If not, the origin asks again. A
// size of 0 only drops its previous large write.
func largeBegin(tx *Tx, args [][]byte) resp.Value {
	id, ok := num.Parse(args[1])
	size, ok2 := num.Parse(args[2])
	switch most := largest(tx.Store()); {
	case !ok || !ok2 || size < 0:
		return errs.Syntax
	case size > most:
		return errLargeSize(most)
	}
	s := tx.Store()
	if memory := sharedMemory(s); memory > 0 {
		if most := cost.LargestWrite(memory, s.Keys.Pinned()); size > int64(most) {
			return spec.ErrorID("large-memory").Reply(most >> 20)
		}
	}
	at := largeOf(s, tx.Origin.ID)
	if at >= 0 && s.Large[at].ID == id && s.Large[at].Size == int(size) {
		w := s.Large[at]
		w.At = tx.Now
		setLarge(s, at, w)
		return exec.Bool(takesParts(s, at))
	}
	dropLarge(s, tx.Origin.ID)
	if size == 0 {
		return exec.Bool(false)
	}
	s.Large = append(slices.Clip(s.Large), exec.LargeWrite{Origin: tx.Origin.ID, ID: id, Size: int(size), At: tx.Now})
	return exec.Bool(takesParts(s, len(s.Large)-1))
}

// largePart takes the offset of a part and its bytes. Parts come in order and each once,
// so any other offset means that the large write was dropped meanwhile.
func largePart(tx *Tx, args [][]byte) resp.Value {
	s := tx.Store()
	id, ok := num.Parse(args[1])
	from, ok2 := num.Parse(args[2])
	at := largeOf(s, tx.Origin.ID)
	if !ok || !ok2 || at < 0 || s.Large[at].ID != id || !takesParts(s, at) {
		return errLargeGone.at(s.Level)
	}
	w := s.Large[at]
	if from != int64(len(w.Got)) || len(args[3]) > w.Size-len(w.Got) {
		return errLargeGone.at(s.Level)
	}
	tx.Charge(cost.Made(len(args[3])))
	if cap(w.Got) < w.Size {
		if tx.Allocating != nil {
			tx.Allocating(w.Size)
		}
		w.Got = resp.AppendLong(make([]byte, 0, w.Size), w.Got)
	}
	w.Got, w.At = append(w.Got, args[3]...), tx.Now
	setLarge(s, at, w)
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
	at := largeOf(&s.store, tx.Origin.ID)
	if !ok || !ok2 || at < 0 || s.store.Large[at].ID != id || len(s.store.Large[at].Got) != s.store.Large[at].Size {
		return errLargeGone.at(s.store.Level), nil
	}
	w := s.store.Large[at]
	w.At = tx.Now // the commands may take many entries
	setLarge(&s.store, at, w)
	d := decoder{b: w.Got}
	n, err := countSound(d)
	if err != nil || from < 0 || from >= int64(n) || atomic && from > 0 {
		dropLarge(&s.store, tx.Origin.ID)
		return errLargeBytes.at(s.store.Level), nil
	}
	for range from {
		d.skip()
	}
	tx.Large, tx.Place = w.Got, -1
	defer func() {
		tx.Large, tx.Args = nil, nil
		s.argv = nil                    // would keep the parts in memory
		s.store.Entry.EndsWindow = true // values may share w.got now, so a replay must not write to it
	}()
	var replies []resp.Value
	whole := true
	if atomic {
		replies, err = s.applyAtomic(a, tx, &d, n)
	} else {
		replies, whole, err = s.applyEach(a, tx, &d, n-uint64(from), nil)
	}
	if whole && err == nil {
		dropLarge(&s.store, tx.Origin.ID)
	}
	return resp.List(replies...), err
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
	if at := largeOf(&s.store, b.Origin.ID); at >= 0 && slices.Contains(names, "LARGE|RUN") {
		d := decoder{b: s.store.Large[at].Got}
		for len(d.b) > 0 && d.err == nil {
			names = d.name(names)
		}
	}
	return names
}

func encodeLarge(e *value.Encoder, f *Frozen) {
	e.Uvarint(uint64(len(f.fields.Large)))
	for i := range f.fields.Large {
		w := &f.fields.Large[i]
		e.Fixed64(w.Origin)
		e.Fixed64(uint64(w.ID))
		e.Uvarint(uint64(w.Size))
		e.Fixed64(uint64(w.At))
		e.Uvarint(uint64(len(w.Got)))
		e.Raw(w.Got)
	}
}

func decodeLarge(d *value.Decoder, s *State) {
	if s.store.Large != nil {
		d.Fail("second list of large writes")
	}
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		w := exec.LargeWrite{Origin: d.Fixed64(), ID: int64(d.Fixed64()), Size: int(d.Uvarint()), At: int64(d.Fixed64())}
		w.Got = d.Bytes(d.Uvarint())
		if w.Size <= 0 || w.Size > maxLargest || len(w.Got) > w.Size || w.At < 0 || w.At > s.store.Now || largeOf(&s.store, w.Origin) >= 0 {
			d.Fail("large write that is wrong")
		}
		s.store.Large = append(s.store.Large, w)
	}
	if len(s.store.Large) == 0 {
		d.Fail("empty list of large writes")
	}
}
