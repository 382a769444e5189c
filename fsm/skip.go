package fsm

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// An entry that crashes every node keeps the cluster down, since each restart applies it
// again. An operator can make all nodes skip it: its commands reply with an error. The
// state remembers the index, so that a node that did apply the entry is found out.

var errSkipped = spec.ErrorID("entry-skipped").Reply()

// Skip takes the place of Apply for an entry that must have no effect.
func (s *State) Skip(index uint64, e Entry) ([]Result, error) {
	s.window.end(s)
	s.keys.Index, s.steps = index, 0
	s.now = max(s.now, e.Time)
	s.effects.Begin(&s.feed, s.now, settings.NodeMemoryOf(s.settings))
	s.effects.End(&s.feed, &s.link)
	s.skipped = append(slices.Clip(s.skipped), index)
	results := make([]Result, len(e.Batches))
	for i := range e.Batches {
		b := &e.Batches[i]
		o := s.origins[b.Origin.ID]
		switch {
		case b.Origin.Life == o.life && b.Seq == o.seq:
			results[i] = Result{Outcome: Replayed, Replies: o.replies}
		case b.Origin.Life < o.life, b.Origin.Life == o.life && b.Seq < o.seq:
			results[i] = Result{Outcome: Superseded}
		default:
			replies := slices.Repeat([]resp.Value{errSkipped}, CountCommands(b.Body))
			s.origins[b.Origin.ID] = origin{b.Origin.Life, b.Seq, replies}
			results[i] = Result{Outcome: Applied, Replies: replies}
		}
	}
	return results, nil
}

// Skipped returns the indexes of skipped entries, in order. The slice must not be changed.
func (s *State) Skipped() []uint64 { return s.skipped }

func encodeSkipped(e *value.Encoder, f *Frozen) {
	e.Uvarint(uint64(len(f.skipped)))
	for _, index := range f.skipped {
		e.Uvarint(index)
	}
}

func decodeSkipped(d *value.Decoder, s *State) {
	if s.skipped != nil {
		d.Fail("second list of entries that were left out")
	}
	last := uint64(0)
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		index := d.Uvarint()
		if index <= last || index > s.keys.Index {
			d.Fail("list of entries that were left out, which is wrong")
		}
		last = index
		s.skipped = append(s.skipped, index)
	}
	if len(s.skipped) == 0 {
		d.Fail("empty list of entries that were left out")
	}
}
