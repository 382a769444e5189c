package fsm

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// An entry that crashes every node keeps the cluster down, since each restart applies it
// again. An operator can make all nodes skip it: its commands reply with an error. The
// state remembers the index, so that a node that did apply the entry is found out.

var errSkipped = reworded{spec.ErrorID("entry-skipped"), spec.ErrorID("entry-skipped+")}

// Skip takes the place of Apply for an entry that must have no effect.
func (s *State) Skip(index uint64, e Entry) ([]Result, error) {
	s.window.end(s)
	s.store.Keys.Index, s.steps = index, 0
	s.store.Advance(e.Time)
	s.store.Recorder.End(&s.store.Feed, &s.store.Link)
	s.store.Skipped = append(slices.Clip(s.store.Skipped), index)
	results := make([]Result, len(e.Batches))
	for i := range e.Batches {
		b := &e.Batches[i]
		o := s.store.Origins[b.Origin.ID]
		switch {
		case b.Origin.Life == o.Life && b.Seq == o.Seq:
			results[i] = Result{Outcome: Replayed, Replies: o.Replies}
		case b.Origin.Life < o.Life, b.Origin.Life == o.Life && b.Seq < o.Seq:
			results[i] = Result{Outcome: Superseded}
		default:
			replies := slices.Repeat([]resp.Value{errSkipped.at(s.store.Level)}, CountCommands(b.Body))
			s.store.Origins[b.Origin.ID] = exec.LastBatch{Life: b.Origin.Life, Seq: b.Seq, Replies: replies}
			results[i] = Result{Outcome: Applied, Replies: replies}
		}
	}
	return results, nil
}

// Skipped returns the indexes of skipped entries, in order. The slice must not be changed.
func (s *State) Skipped() []uint64 { return s.store.Skipped }

func encodeSkipped(e *value.Encoder, f *Frozen) {
	e.Uvarint(uint64(len(f.fields.Skipped)))
	for _, index := range f.fields.Skipped {
		e.Uvarint(index)
	}
}

func decodeSkipped(d *value.Decoder, s *State) {
	if s.store.Skipped != nil {
		d.Fail("second list of entries that were left out")
	}
	last := uint64(0)
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		index := d.Uvarint()
		if index <= last || index > s.store.Keys.Index {
			d.Fail("list of entries that were left out, which is wrong")
		}
		last = index
		s.store.Skipped = append(s.store.Skipped, index)
	}
	if len(s.store.Skipped) == 0 {
		d.Fail("empty list of entries that were left out")
	}
}
