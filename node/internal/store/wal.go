package store

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/logging"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

const (
	walName = "wal"             // directory of the log's segments
	walKey  = ownPrefix + "wal" // in raft.db: which segments there are
)

// largeEntry is the size in bytes from which an entry is kept in raft.db, since raft-wal
// takes 64 MiB at most. Such an entry holds one huge request. Only tests change the value:
// bolt takes a second to read one.
var largeEntry = 32 << 20

// largeMark stands in raft-wal for an entry that is in raft.db. Other entries have a
// checksum there, which never has this length.
var largeMark = []byte("in raft.db")

// A walLog is raft's log in raft-wal: segments that are written from beginning to end.
type walLog struct {
	wal   *wal.WAL
	files *segmentFiles
	filer *encodingFiler
	bolt  database    // has the large entries
	spare spareKeeper // nil where nobody keeps one
	dir   string
	fs    vfs.FS

	segmentSize int64
	// writing is held around raft-wal's own lock, which is a sync.Mutex that it holds during a
	// sync; see task.Mutex.
	writing task.Mutex
	// unsealed is the error of a failed cut at the end of the log; guarded by writing. raft-wal then
	// takes the segment's index for written, so nothing may change until the log is opened again.
	unsealed error
}

// openWAL opens the segments in the directory. The log is known to reach the noted index.
func (d *Dir) openWAL(opts Options, noted uint64) (_ *walLog, err error) {
	dir := d.at.join(walName)
	if err := d.files.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	end, err := d.mendTail(dir, opts.Files, noted)
	if err != nil {
		return nil, fmt.Errorf("repair %s: %w", dir, err)
	}
	files := &segmentFiles{VFS: opts.Files}
	files.end.Store(end.at)
	files.entries.Store(int64(end.entries))
	files.opening.Store(true)
	defer files.opening.Store(false)
	size := cmp.Or(host.OrOS(opts.Host).SegmentSize, segmentSize)
	filer := &encodingFiler{SegmentFiler: segment.NewFiler(dir, files)}
	w, err := wal.Open(dir, wal.WithSegmentSize(int(size)), wal.WithMetaStore(segmentList{d.stable, files}),
		wal.WithSegmentFiler(filer), wal.WithLogger(logging.HCLog(opts.Log)))
	if err != nil {
		if errors.As(err, new(syscall.Errno)) && !errors.Is(err, os.ErrNotExist) {
			return nil, fmt.Errorf("open %s: %w", dir, err)
		}
		return nil, d.at.damagedf("%s: %w", walName, err)
	}
	l := &walLog{wal: w, files: files, filer: filer, bolt: d.bolt, fs: d.files, segmentSize: size, writing: task.NewMutex()}
	l.keepSpare(dir, d.ballast)
	return l, nil
}

// removeWAL deletes the segments, after the list of them: each segment in the list must
// exist.
func (d *Dir) removeWAL() error {
	if err := (segmentList{d.stable, &segmentFiles{}}).CommitState(types.PersistentState{}); err != nil {
		return err
	}
	return d.files.RemoveAll(d.at.join(walName))
}

// FirstIndex implements raft.LogStore.
func (l *walLog) FirstIndex() (uint64, error) { return l.wal.FirstIndex() }

// LastIndex implements raft.LogStore.
func (l *walLog) LastIndex() (uint64, error) { return l.wal.LastIndex() }

// GetLog implements raft.LogStore.
func (l *walLog) GetLog(index uint64, e *raft.Log) error {
	// raft-wal still finds deleted entries in a segment that it keeps.
	first, err := l.wal.FirstIndex()
	if err == nil && index < first {
		err = raft.ErrLogNotFound
	}
	if err == nil {
		err = l.wal.GetLog(index, e)
	}
	if err != nil || !bytes.Equal(e.Extensions, largeMark) {
		return err
	}
	if err := l.bolt.GetLog(index, e); err != nil {
		return fmt.Errorf("its content: %v", err) // not ErrLogNotFound: it is in the log
	}
	return nil
}

// StoreLog implements raft.LogStore.
func (l *walLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements raft.LogStore. A large entry goes to raft.db first, and then its mark
// into the segment, so each mark has its entry.
func (l *walLog) StoreLogs(entries []*raft.Log) error {
	if err := l.room(len(entries), sizeOf(entries)); err != nil {
		return err
	}
	small := entries
	for i, e := range entries {
		if len(e.Data) < largeEntry {
			continue
		}
		if err := l.bolt.StoreLog(e); err != nil {
			return err
		}
		small = slices.Clone(small)
		small[i] = &raft.Log{Index: e.Index, Term: e.Term, Type: e.Type, Extensions: largeMark}
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.unsealed != nil {
		return l.unsealed
	}
	if err := l.filer.store(l.wal, small); err != nil {
		return err
	}
	l.files.entries.Add(int64(len(small)))
	return nil
}

// storeUnsynced is StoreLogs without the sync, which it returns.
func (l *walLog) storeUnsynced(entries []*raft.Log) (*deferredSync, error) {
	l.files.deferSyncs()
	err := l.StoreLogs(entries)
	return l.files.deferred(), err
}

// DeleteRange implements raft.LogStore. In this order a crash leaves at worst a large entry
// without a mark, which nobody reads.
func (l *walLog) DeleteRange(low, high uint64) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if err := l.files.awaitSync(); err != nil { // raft-wal would wait for it with its lock held
		return err
	}
	if l.unsealed != nil {
		return l.unsealed
	}
	if err := l.wal.DeleteRange(low, high); err != nil {
		if first, _ := l.wal.FirstIndex(); low > first {
			l.unsealed = fmt.Errorf("truncate the log: %w", err)
		}
		return err
	}
	return l.bolt.DeleteRange(low, high)
}

// A segmentList keeps raft-wal's list of segments in raft.db, where each value has a
// checksum, and which is checked before it is opened.
type segmentList struct {
	stable *checkedStable
	files  *segmentFiles
}

// Load implements types.MetaStore.
func (s segmentList) Load(string) (types.PersistentState, error) {
	var state types.PersistentState
	text, err := s.stable.Get([]byte(walKey))
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return state, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &state)
	}
	return state, err
}

// CommitState implements types.MetaStore. Segments that it lists as complete must be
// durable.
func (s segmentList) CommitState(state types.PersistentState) error {
	if err := s.files.awaitSync(); err != nil {
		return err
	}
	text, err := json.Marshal(state)
	if err != nil {
		return err
	}
	return s.stable.Set([]byte(walKey), text)
}

var errUnused = errors.New("raft's term and vote are kept in raft.db itself")

// GetStable implements types.MetaStore. Raft does not ask for it.
func (s segmentList) GetStable([]byte) ([]byte, error) { return nil, errUnused }

// SetStable implements types.MetaStore. Raft does not ask for it.
func (s segmentList) SetStable(_, _ []byte) error { return errUnused }

// Close implements types.MetaStore. raft.db stays open for raft's term and vote.
func (s segmentList) Close() error { return nil }
