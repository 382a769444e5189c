package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/vfs"
	"github.com/trivetdb/trivet/resp"
)

const (
	memory = 256 << 20 // of the node whose shares decide what is evicted
	cache  = 16 << 20
)

// A State is the data of a backup, to which changes can be applied. It is for one goroutine.
type State struct {
	dir       string
	borrowed  bool // the directory and the segments are a node's
	maxPinned int  // bytes; 0 for any number
	filter    fsm.KeyFilter
	cold      *cold.Store
	state     *fsm.State
	player    *fsm.Player // see play
	db        int
	evictor   evictor
	compactor compactor
}

// Open decodes and checks what follows a backup's header. It makes a temporary directory in parent, or for "" in the system's.
func Open(r io.Reader, parent string) (_ *State, err error) {
	s := &State{}
	if s.dir, err = os.MkdirTemp(parent, ".trivet-restore-"); err != nil {
		return nil, WorkError{err}
	}
	if s.cold, err = cold.Open(cold.Options{FS: vfs.OS, Dir: filepath.Join(s.dir, "cold"), CacheBytes: cache}, nil); err != nil {
		return nil, errors.Join(WorkError{err}, os.RemoveAll(s.dir))
	}
	if err := s.decode(r); err != nil {
		return nil, err
	}
	s.play()
	return s, nil
}

// OpenIn is Open with a node's directory and its empty store in place of the temporary directory. It and Apply fail if more
// than so many bytes are pinned. The filter is the node's.
func OpenIn(r io.Reader, dir string, segments *cold.Store, maxPinned int, filter fsm.KeyFilter) (*State, error) {
	s := &State{dir: dir, borrowed: true, cold: segments, maxPinned: maxPinned, filter: filter}
	if err := s.decode(r); err != nil {
		return nil, err
	}
	return s, nil
}

// decode closes the State if it fails.
func (s *State) decode(r io.Reader) (err error) {
	s.state, err = fsm.Eviction{Store: s.cold, Memory: memory, Pin: s.cold.Pin, Filter: s.filter}.DecodeWithin(io.TeeReader(r, syncer{s.cold}), s.maxPinned)
	if errors.Is(err, fsm.ErrTooMuchPinned) {
		err = WorkError{err}
	}
	s.recover(&err)
	if err != nil {
		s.Close()
		return err
	}
	s.evictor = evictor{s.state, s.cold}
	s.compactor = compactor{evictor: s.evictor, dir: s.dir}
	return nil
}

// play returns the player. Making it drops the pops that are in transit, since the stream says what becomes of them.
func (s *State) play() *fsm.Player {
	if s.player == nil {
		s.player = fsm.NewPlayer(s.state)
	}
	return s.player
}

// A WorkError is a failure of the directory or the memory that holds the data, and not of the backup.
type WorkError struct{ error }

// Unwrap returns the cause.
func (e WorkError) Unwrap() error { return e.error }

// recover reports a failure of the disk, also one that has caused a panic if it is deferred.
func (s *State) recover(err *error) {
	switch p := recover().(type) {
	case nil:
	case value.StorageFault:
		*err = WorkError{p}
	default:
		panic(p)
	}
	if failure := s.cold.Err(); failure != nil {
		*err = WorkError{failure}
	}
}

// Close deletes the data from the disk.
func (s *State) Close() error {
	if s.borrowed {
		s.cold.Retain(s.cold.Seal(), nil)
		return s.cold.Collect()
	}
	return errors.Join(s.cold.Close(), os.RemoveAll(s.dir))
}

// Apply applies whole blocks of the replication stream. They should have about the size of a log entry.
func (s *State) Apply(blocks []byte) (err error) {
	defer s.recover(&err)
	for len(blocks) > 0 {
		n, err := s.play().Play(blocks)
		if err != nil {
			return err
		}
		if err := cmp.Or(s.evictor.relieve(), s.compactor.runIfDue()); err != nil {
			return WorkError{err}
		}
		if s.maxPinned > 0 && s.state.Footprint().Pinned > int64(s.maxPinned) {
			return WorkError{fsm.ErrTooMuchPinned}
		}
		blocks = blocks[n:]
	}
	return nil
}

// Advance moves the time to that of the last change, or to a later one. Reads hide what has expired by then.
func (s *State) Advance(to time.Time) { s.play().Advance(to.UnixMilli()) }

// Time returns the moment that the data are of.
func (s *State) Time() time.Time { return time.UnixMilli(s.state.Now()).UTC() }

// Freeze returns a view for a backup. The caller releases it.
func (s *State) Freeze() *fsm.Frozen {
	if s.player == nil {
		return s.state.Freeze()
	}
	return s.player.Freeze()
}

// Run answers SELECT and the commands that only read the data. Their names must be in capitals.
func (s *State) Run(ctx context.Context, words ...string) (v resp.Value, err error) {
	defer s.recover(&err)
	c := fsm.Lookup(words[0])
	if len(words) > 1 && words[0] == "SELECT" {
		if _, err := fmt.Sscan(words[1], &s.db); err != nil || s.db < 0 || s.db >= fsm.Databases {
			s.db = 0
			return v, fmt.Errorf("there is no database %s: use 0 to %d", words[1], fsm.Databases-1)
		}
		return resp.OK, nil
	} else if len(words) > 1 && (c == nil || c.Flags&spec.Container != 0) {
		c = fsm.Lookup(words[0] + "|" + words[1])
	}
	if c == nil || c.Flags&spec.Read == 0 || !c.ArityOK(len(words)) {
		return resp.Err("ERR unknown command '" + words[0] + "'"), nil
	}
	args := make([][]byte, len(words))
	for i, word := range words {
		args[i] = []byte(word)
	}
	defer s.cold.DropOversized()
	return s.state.Read(fsm.Request{Command: c, Args: args, DB: s.db}), ctx.Err()
}

// Bytes estimates the size of the data.
func (s *State) Bytes() int64 { return s.state.Bytes() }
