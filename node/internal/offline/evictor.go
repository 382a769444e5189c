package offline

import (
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/cold"
)

// maxDirty limits the unsynced pages, which count toward a container's memory.
const maxDirty = 32 << 20

// An evictor moves a state's data to its segments. Unlike a node's, it runs each pass to the end at once.
type evictor struct {
	state *fsm.State
	cold  *cold.Store
}

// relieve evicts what exceeds the memory.
func (e evictor) relieve() error {
	if e.state.Pressure() == fsm.Relaxed {
		return nil
	}
	return e.finish(e.state.NewPass(false, nil))
}

// beforeSnapshot stores all that a snapshot should only refer to.
func (e evictor) beforeSnapshot() error {
	if err := e.finish(e.state.NewPass(true, nil)); err != nil {
		return err
	}
	return e.finish(e.state.NewStoringPass())
}

func (e evictor) finish(pass *fsm.Pass) error {
	for done := false; !done; {
		done = e.state.Evict(pass, 1<<20)
		if err := e.cold.Write(); err != nil {
			return err
		}
	}
	_, err := syncer{e.cold}.Write(nil)
	return err
}

// A syncer limits the dirty pages whenever it is written to, and fails if the disk is full.
type syncer struct{ *cold.Store }

func (s syncer) Write(b []byte) (int, error) {
	var err error
	if s.Stalled() {
		err = s.Store.Write()
	} else if s.Unsynced() > maxDirty {
		err = s.SyncWritten()
	}
	if err != nil {
		return len(b), WorkError{err}
	}
	return len(b), nil
}
