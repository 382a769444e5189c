// Package cold keeps the parts of values that a node has evicted from memory, as records in
// append-only segment files. It knows nothing of what a record means. DESIGN.md has the reasons.
package cold

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// The extensions of a segment's file.
const (
	whole   = ".seg"
	partial = ".part"    // it is being received
	suspect = ".suspect" // a read has failed, so the next start checks all of it
)

// Options say where a Store is.
type Options struct {
	FS  vfs.FS
	Dir string // made with the first segment
	// SegmentSize is the size from which a segment gets no more records. 0 means 16 MiB.
	SegmentSize int64
	// CacheBytes limits the records that are kept in their decoded form.
	CacheBytes int64
	// Failed is called once, if the store cannot go on. It must not block, and may be nil.
	Failed func(error)
}

// An Observer hears of a store's work, on the goroutine that does it.
type Observer interface {
	// Waiting comes before the disk reads, writes or syncs so many bytes.
	Waiting(bytes int)
	// Loading comes before a record is decoded for a caller. It may block, or panic with a value.StorageFault.
	Loading(bytes int)
	// Allocating comes before so many bytes are allocated at once. It may block.
	Allocating(bytes int)
}

type noObserver struct{}

func (noObserver) Waiting(int)    {}
func (noObserver) Loading(int)    {}
func (noObserver) Allocating(int) {}

// Observe replaces the observer. Nothing else may use the store meanwhile.
func (s *Store) Observe(o Observer) { s.observer = o }

// A Store implements value.ColdStore. Its methods may be called concurrently.
type Store struct {
	opts     Options
	observer Observer
	cache    *cache
	ahead    *readAhead
	files    openFiles
	hints    chan hint
	hinted   atomic.Pointer[value.Segment] // by the last hint, for hintLasts
	fault    atomic.Pointer[error]

	writing, syncing, receiving task.Mutex
	syncDue                     chan struct{}
	stalled                     atomic.Bool // the last write found no space
	madeDir                     atomic.Bool
	onFull                      atomic.Pointer[func(pending int64) error]
	diskBytes                   atomic.Int64 // of all segments
	apart                       atomic.Int64 // see WrittenApart
	reads, hits, written        atomic.Uint64

	mu       sync.Mutex // guards what follows, and is never held during I/O
	segments map[uint64]*segment
	growing  []*growing // not yet durable, oldest first
	pending  int        // bytes that are not written yet
	spare    []byte     // the last segment's buffer, for the next
	unsynced int64      // bytes that are written and not synced
	clock    uint64     // orders births, pins and retirements
	pins     map[*pin]bool
	transfer *transfer // nil for none
}

// A segment is a file of records. See lifetime.go for when it may be deleted.
type segment struct {
	value.Segment
	size    int64
	born    uint64 // by the store's clock
	claimed uint64 // when it was born, or a restored state took it over
	retired uint64 // when the state was found not to use it any more; 0 until then
	holds   int
}

// ErrDamaged is wrapped by errors that say that a segment is not what was stored.
var ErrDamaged = errors.New("cold data is damaged")

// Open opens the store with the segments of the newest snapshot, which must all be there. It deletes
// the others, except those of an unfinished transfer: the log replays what they held.
func Open(opts Options, snapshot Manifest) (*Store, error) {
	s, err := OpenDamaged(opts, snapshot)
	if err != nil {
		return nil, err
	}
	if err := s.Sweep(); err != nil {
		return nil, err
	}
	return s, nil
}

// OpenDamaged is Open, but deletes nothing. A node whose state is damaged names no segments, and keeps
// their files until it has the leader's.
func OpenDamaged(opts Options, snapshot Manifest) (*Store, error) {
	opts.SegmentSize = cmp.Or(opts.SegmentSize, 16<<20)
	s := &Store{
		opts: opts, observer: noObserver{}, cache: newCache(opts.CacheBytes), ahead: newReadAhead(), hints: make(chan hint, maxHints),
		writing: task.NewMutex(), syncing: task.NewMutex(), receiving: task.NewMutex(), syncDue: make(chan struct{}, 1),
		segments: map[uint64]*segment{}, pins: map[*pin]bool{}, clock: 1,
	}
	for _, e := range snapshot {
		if err := s.reopen(e); err != nil {
			return nil, err
		}
	}
	s.resumeTransfer()
	return s, nil
}

// Sweep deletes the files that the store does not know.
func (s *Store) Sweep() error {
	s.receiving.Lock()
	defer s.receiving.Unlock()
	files, err := s.opts.FS.ReadDir(s.opts.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, f := range files {
		if s.knows(f.Name()) {
			continue
		}
		if err := s.opts.FS.RemoveAll(filepath.Join(s.opts.Dir, f.Name())); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) knows(file string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	id, err := strconv.ParseUint(strings.TrimSuffix(file, whole), 16, 64)
	return err == nil && s.segments[id] != nil || file == transferName && s.transfer != nil
}

// reopen registers a segment that is on the disk. It reads only a suspect one. A failed rename or lookup is not
// damage: the node would give up sound data for it.
func (s *Store) reopen(e Entry) error {
	switch _, err := s.opts.FS.Stat(s.path(e.ID, suspect)); {
	case err == nil:
		if err := s.verify(e, suspect); err != nil {
			return fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		if err := s.opts.FS.Rename(s.path(e.ID, suspect), s.path(e.ID, whole)); err != nil {
			return err
		}
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	switch info, err := s.opts.FS.Stat(s.path(e.ID, whole)); {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	case err != nil:
		return err
	case info.Size() != e.Size:
		return fmt.Errorf("%w: %s has %d bytes, not %d", ErrDamaged, s.path(e.ID, whole), info.Size(), e.Size)
	}
	s.register(e)
	return nil
}

// register adds a segment. The caller holds mu, unless the store is being opened.
func (s *Store) register(e Entry) *segment {
	now := s.tick()
	seg := &segment{Segment: value.Segment{ID: e.ID, Store: s}, size: e.Size, born: now, claimed: now}
	s.segments[e.ID] = seg
	s.diskBytes.Add(e.Size)
	return seg
}

func (s *Store) tick() uint64 {
	s.clock++
	return s.clock
}

func (s *Store) path(id uint64, extension string) string {
	return filepath.Join(s.opts.Dir, fmt.Sprintf("%016x%s", id, extension))
}

// makeDir creates the directory durably, unless it exists.
func (s *Store) makeDir() error {
	if s.madeDir.Load() {
		return nil
	}
	if err := s.opts.FS.MkdirAll(s.opts.Dir, 0o700); err != nil {
		return err
	}
	err := s.opts.FS.SyncDir(filepath.Dir(s.opts.Dir))
	s.madeDir.Store(err == nil)
	return err
}

// Start begins the background work. The store works without it, only slower.
func (s *Store) Start(tasks *task.Group) {
	tasks.Go(func(ctx context.Context) { s.ahead.run(ctx, s) })
	tasks.Go(s.followHints)
	tasks.Go(s.syncInBackground)
}

// fail ends the use of the store, and returns the first reason for that.
func (s *Store) fail(err error) error {
	err = fmt.Errorf("cold data: %w", err)
	if s.fault.CompareAndSwap(nil, &err) && s.opts.Failed != nil {
		s.opts.Failed(err)
	}
	return s.Err()
}

// Err returns why the store cannot go on, or nil. After an error, whatever a state has done since it
// last asked may be wrong.
func (s *Store) Err() error {
	if err := s.fault.Load(); err != nil {
		return *err
	}
	return nil
}

// Stats are figures of a Store.
type Stats struct {
	Segments  int
	DiskBytes int64 // of all segments, with what is no longer used
	// These count since Open.
	Reads        uint64 // of records from their segments
	CacheHits    uint64
	WrittenBytes uint64
}

// Stats returns the present figures.
func (s *Store) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Stats{Segments: len(s.segments), DiskBytes: s.DiskBytes(), Reads: s.reads.Load(), CacheHits: s.hits.Load(), WrittenBytes: s.written.Load()}
}

// DiskBytes returns Stats.DiskBytes, at less cost.
func (s *Store) DiskBytes() int64 { return s.diskBytes.Load() }

// SegmentSize returns Options.SegmentSize, or its default.
func (s *Store) SegmentSize() int64 { return s.opts.SegmentSize }

// Written returns Stats.WrittenBytes, at less cost.
func (s *Store) Written() int64 { return int64(s.written.Load()) }

// Close closes the files. What is not durable yet is not needed after a restart.
func (s *Store) Close() (err error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.syncing.Lock()
	defer s.syncing.Unlock()
	s.fault.CompareAndSwap(nil, new(errors.New("cold data: the store is closed")))
	s.files.close(true)
	for _, g := range s.unfinished() {
		if g.file != nil {
			err = errors.Join(err, g.file.Close())
		}
	}
	return err
}
