package store

import (
	"fmt"
	"path/filepath"
	"sync/atomic"
	"syscall"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"github.com/trivetdb/trivet/node/internal/store/disk"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

const (
	// boltGrowth is how many bytes bolt adds to the size of its file at once. They get blocks only when
	// they are written, and bolt does not tell how many of them are left.
	boltGrowth = 16 << 20
	// boltHeadroom is how much space the log needs, or else the disk counts as full. It is what a log in
	// raft-wal needs for its next segment.
	boltHeadroom = 64<<20 + disk.Overhang
	// boltFloor is the space that the log leaves for terms and votes, and boltClientFloor what clients leave
	// for raft's own entries too.
	boltFloor       = disk.Overhang
	boltClientFloor = boltFloor + boltGrowth + 1<<20
)

var errBoltRoom = fmt.Errorf("no space for the log in %s: %w", boltName, syscall.ENOSPC)

// A boltLog is raft's log in raft.db. It keeps disk space allocated behind the end of that file, so
// that workers can drain their queues once the disk is full.
type boltLog struct {
	database
	files   vfs.FS
	path    string
	ballast *vfs.Ballast

	allocated atomic.Int64 // the offset up to which the file has blocks
	inPlace   atomic.Bool  // blocks can be written without more disk space
}

// allocate extends the file's blocks, as far as there is space. It goes in steps, so that after a restart on
// a full disk it finds those that the file has already.
func (l *boltLog) allocate() {
	size := l.size()
	at := max(l.allocated.Load(), size-boltGrowth)
	for at < size+boltHeadroom && l.ballast.Leaves(disk.Overhang) && l.files.Reserve(l.path, at, disk.Overhang) == nil {
		at += disk.Overhang
	}
	l.allocated.Store(at)
	l.inPlace.Store(l.files == vfs.OS && disk.Reserved(l.path))
}

func (l *boltLog) size() int64 {
	info, err := l.files.Stat(l.path)
	if err != nil {
		return 0
	}
	return info.Size()
}

// unused returns the bytes of the pages that bolt has freed. The file never shrinks.
func (l *boltLog) unused() int64 {
	if db, ok := l.database.(interface{ Stats() bbolt.Stats }); ok {
		return int64(db.Stats().FreeAlloc)
	}
	return 0
}

// has reports whether so many bytes can be written, or the disk does not say.
func (l *boltLog) has(bytes int64) bool {
	if l.inPlace.Load() {
		bytes -= max(l.allocated.Load()-l.size(), 0) + l.unused()
	}
	return bytes <= 0 || hasSpace(l.files, filepath.Dir(l.path), bytes) && l.ballast.Leaves(bytes)
}

// full reports whether the log lacks its headroom, after another try to allocate it.
func (l *boltLog) full() bool {
	l.allocate()
	return !l.has(boltHeadroom)
}

// room returns an error if entries of so many bytes would leave less than floor. bolt fills its pages by half.
func (l *boltLog) room(bytes int, floor int64) error {
	need := 2*int64(bytes) + floor
	if l.has(need) {
		return nil
	}
	if l.allocate(); !l.has(need) {
		return errBoltRoom
	}
	return nil
}

// StoreLog implements raft.LogStore.
func (l *boltLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements raft.LogStore.
func (l *boltLog) StoreLogs(entries []*raft.Log) error {
	bytes := 0
	for _, e := range entries {
		bytes += len(e.Data)
	}
	if err := l.room(bytes, boltFloor); err != nil {
		return err
	}
	return l.database.StoreLogs(entries)
}
