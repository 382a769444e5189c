package offline

import (
	"io"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/cold"
)

// A Snapshot is the first state of a new cluster. It refers to the segments of the State that it was made of.
type Snapshot struct {
	*fsm.Frozen
	Before fsm.Access // that the data had
	cold   *cold.Store
}

// FirstSnapshot returns the data with the chosen users. The caller releases it.
func (s *State) FirstSnapshot(users acl.Import) (_ Snapshot, err error) {
	defer s.recover(&err)
	if s.player != nil && s.cold.DiskBytes() > 0 { // the changes have left garbage
		if err := s.compactor.run(); err != nil {
			return Snapshot{}, WorkError{err}
		}
	}
	if fsm.FeatureColdSnapshots.On(s.state.Level()) {
		if err := s.evictor.beforeSnapshot(); err != nil {
			return Snapshot{}, WorkError{err}
		}
	}
	view := s.Freeze()
	first := Snapshot{view, view.Access(), s.cold}
	view.Found(users)
	return first, nil
}

// Write makes the segments durable, and writes what a node's snapshot would have.
func (s Snapshot) Write(w io.Writer) error {
	usage := cold.Usage{}
	s.SumStubs(usage.Add)
	if len(usage) == 0 || !fsm.FeatureColdSnapshots.On(s.Level()) {
		return s.Encode(w)
	}
	s.cold.Seal()
	if err := s.cold.Sync(); err != nil {
		return err
	}
	segments := usage.Segments()
	if _, err := w.Write(s.cold.Manifest(segments).Append(nil)); err != nil {
		return err
	}
	return s.EncodeImage(w, segments)
}
