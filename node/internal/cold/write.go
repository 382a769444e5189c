package cold

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

const (
	// Put collects records in memory, so that its caller can write them once it has released the state's
	// lock. From writeFrom bytes on it writes them itself, and on a full disk it waits once maxPending
	// segments' worth have gathered.
	writeFrom  = 2 << 20
	maxPending = 4
	// Records need to be durable only for a snapshot. But one large sync would hold up those of the log,
	// and dirty pages count against the memory limit. So a sync is due after syncEvery bytes, and writers
	// wait for it at maxUnsynced.
	syncEvery   = 4 << 20
	maxUnsynced = 24 << 20
)

// A growing segment is one that is not durable yet. Store.mu guards its fields.
type growing struct {
	*segment
	sealed          bool   // it gets no more records
	lane            int    // that its records were put in
	pending         []byte // the records behind written
	written, synced int64
	file            vfs.File // nil until the first write
}

// keptBuffer returns the size of the largest buffer that the segment keeps between writes. Many lanes may be open at once.
func (g *growing) keptBuffer() int {
	if g.lane > usualLane {
		return writeFrom / 16
	}
	return 2 * writeFrom
}

// The lanes of Put and PutApart. Those of PutIn are positive.
const usualLane, apartLane = 0, -1

// Put implements value.ColdStore.
func (s *Store) Put(record []byte) value.Stub { return s.PutIn(usualLane, record) }

// PutApart implements value.Directory.
func (s *Store) PutApart(record []byte) value.Stub {
	s.apart.Add(headerSize + int64(len(record)))
	return s.PutIn(apartLane, record)
}

// WrittenApart returns the part of Written that has come from PutApart.
func (s *Store) WrittenApart() int64 { return s.apart.Load() }

// PutIn is Put into the segments of a lane, which have no other records.
func (s *Store) PutIn(lane int, record []byte) value.Stub {
	s.mu.Lock()
	g := s.tail(lane)
	if g.pending == nil {
		g.pending, s.spare = s.spare, nil
	}
	g.pending = appendRecord(g.pending, g.ID, uint32(g.size), record)
	return s.added(g, record)
}

// NewRecord returns a buffer for Adopt.
func (s *Store) NewRecord(bytes int) []byte {
	const margin = 1 << 10
	s.observer.Allocating(bytes)
	return make([]byte, headerSize, bytes+margin)
}

// Adopt is Put for a record that was appended to a buffer from NewRecord. It gets a segment of its own.
func (s *Store) Adopt(buffer []byte) value.Stub {
	s.mu.Lock()
	g := s.newSegment(usualLane)
	appendHeader(buffer[:0], g.ID, 0, buffer[headerSize:])
	g.pending, g.sealed = buffer, true
	return s.added(g, buffer[headerSize:])
}

// added counts a record that has become pending, and unlocks mu.
func (s *Store) added(g *growing, record []byte) value.Stub {
	stub := value.Stub{Segment: &g.Segment, Offset: uint32(g.size), Size: uint32(len(record))}
	g.size += headerSize + int64(len(record))
	g.sealed = g.sealed || g.size >= s.opts.SegmentSize
	waiting := s.pending
	s.pending += headerSize + len(record)
	s.mu.Unlock()
	s.diskBytes.Add(headerSize + int64(len(record)))
	s.written.Add(headerSize + uint64(len(record)))
	// A write that finds no space is slow, so it is not tried again for each record.
	if after := waiting + headerSize + len(record); after >= writeFrom && (!s.Stalled() || after/writeFrom > waiting/writeFrom) {
		if err := s.writeOrWait(int64(waiting)); err != nil {
			panic(value.StorageFault{Err: err})
		}
	}
	return stub
}

// writeOrWait is Write for a caller that would go on to put records, after so many bytes that were pending.
func (s *Store) writeOrWait(pending int64) error {
	for {
		err, wait := s.Write(), s.onFull.Load()
		switch {
		case !noSpace(err):
			return err
		case pending <= maxPending*s.opts.SegmentSize:
			return nil
		case wait == nil:
			return s.fail(fmt.Errorf("the data fit neither into memory nor on the disk; enlarge the volume: %w", err))
		}
		if err := (*wait)(s.Pending()); err != nil {
			s.fault.CompareAndSwap(nil, &err)
			return err
		}
	}
}

// OnFull has Put call wait, and try again, while too many records find no space on the disk. If wait fails, the
// store ends without a call of Options.Failed. Without it, the store fails at once.
func (s *Store) OnFull(wait func(pending int64) error) { s.onFull.Store(&wait) }

// Pending returns the bytes of the records that are not written yet.
func (s *Store) Pending() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return int64(s.pending)
}

// tail returns the segment for the next record. The caller holds mu.
func (s *Store) tail(lane int) *growing {
	for _, g := range s.growing {
		if !g.sealed && g.lane == lane {
			return g
		}
	}
	return s.newSegment(lane)
}

func (s *Store) newSegment(lane int) *growing {
	// IDs are random, because a segment keeps its ID when it is copied to another node.
	var id [8]byte
	_, _ = rand.Read(id[:]) // never fails
	g := &growing{segment: s.register(Entry{ID: binary.LittleEndian.Uint64(id[:])}), lane: lane}
	s.growing = append(s.growing, g)
	return g
}

func (s *Store) unfinished() []*growing {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.growing)
}

func noSpace(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }

// Stalled reports whether the last write found the disk full. Nothing should be evicted then.
func (s *Store) Stalled() bool { return s.stalled.Load() }

// Write passes the collected records to the operating system. On a full disk they stay in memory, and
// the next call tries again. Any other error ends the store.
func (s *Store) Write() error {
	unsynced, err := s.write()
	switch {
	case err != nil:
		return err
	case unsynced >= maxUnsynced:
		return s.SyncWritten()
	case unsynced >= syncEvery:
		task.Signal(s.syncDue)
	}
	return nil
}

func (s *Store) write() (unsynced int64, err error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if err := s.Err(); err != nil {
		return 0, err
	}
	for _, g := range s.unfinished() {
		if err = s.writeSegment(g); err != nil {
			break
		}
	}
	if s.stalled.Store(noSpace(err)); err != nil && !noSpace(err) {
		err = s.fail(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unsynced, err
}

func (s *Store) writeSegment(g *growing) (err error) {
	s.mu.Lock()
	records, at, file := g.pending, g.written, g.file
	s.mu.Unlock()
	if len(records) == 0 {
		return nil
	}
	s.observer.Waiting(len(records))
	if file == nil {
		if err := s.makeDir(); err != nil {
			return err
		}
		if file, err = s.opts.FS.OpenFile(s.path(g.ID, whole), os.O_WRONLY|os.O_CREATE, 0o600); err != nil {
			return err
		}
	}
	_, err = file.WriteAt(records, at)
	s.mu.Lock()
	defer s.mu.Unlock()
	if g.file = file; err != nil {
		return err
	}
	g.pending = g.pending[:copy(g.pending, g.pending[len(records):])]
	if len(g.pending) == 0 && (g.sealed || cap(g.pending) > g.keptBuffer()) {
		if cap(g.pending) <= 2*writeFrom {
			s.spare = g.pending
		}
		g.pending = nil
	}
	g.written += int64(len(records))
	s.pending -= len(records)
	s.unsynced += int64(len(records))
	return nil
}

// Sync makes all records durable that were put before the call.
func (s *Store) Sync() error {
	if _, err := s.write(); err != nil {
		return err
	}
	if err := s.SyncWritten(); err != nil {
		return err
	}
	return s.opts.FS.SyncDir(s.opts.Dir)
}

// Unsynced returns how many bytes are written and not yet durable.
func (s *Store) Unsynced() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unsynced
}

// SyncWritten syncs what is written, and closes the segments that are complete. After a failed sync the kernel
// may have dropped the pages, so the store ends. No snapshot has them yet, and the log brings them back.
func (s *Store) SyncWritten() error {
	s.syncing.Lock()
	defer s.syncing.Unlock()
	if err := s.Err(); err != nil {
		return err
	}
	for _, g := range s.unfinished() {
		s.mu.Lock()
		file, written, synced := g.file, g.written, g.synced
		s.mu.Unlock()
		if written > synced {
			s.observer.Waiting(int(written - synced))
			if err := file.Sync(); err != nil {
				return s.fail(err)
			}
		}
		s.mu.Lock()
		s.unsynced -= written - synced
		g.synced = written
		complete := g.sealed && g.synced == g.size
		if complete {
			s.growing = slices.DeleteFunc(s.growing, func(other *growing) bool { return other == g })
		}
		s.mu.Unlock()
		if complete {
			_ = file.Close() // it is synced
		}
	}
	return nil
}

func (s *Store) syncInBackground(ctx context.Context) {
	for {
		select {
		case <-s.syncDue:
			_ = s.SyncWritten() // Options.Failed hears of it
		case <-ctx.Done():
			return
		}
	}
}
