package store

import (
	"errors"
	"fmt"
	"path/filepath"
	"syscall"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"github.com/trivetdb/trivet/node/internal/spool"
	"github.com/trivetdb/trivet/node/internal/store/disk"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// A spareKeeper is a types.VFS that allocates the next segment before it is needed; see
// disk.Files.
type spareKeeper interface {
	Expect(dir string, size uint64)
	Replenish()
	Spare() (ready bool, err error)
	Wait()
}

// A sparseVFS is a types.VFS that knows when preallocation has reserved nothing; see disk.Files.
type sparseVFS interface{ Unreserved() bool }

var segmentSize = int64(wal.DefaultSegmentSize)

const (
	// ownShare says what clients leave of the last segment for the entries of raft itself: one
	// 64th, which is 1 MiB.
	ownShare = 64
	// margin is more than the header and the end of a segment take.
	margin = 4096
)

// errRoom means that the segment is full and that the disk has no room for another.
var errRoom = fmt.Errorf("no space for the next log segment: %w", syscall.ENOSPC)

// keepSpare begins to keep a spare segment. That never takes the space of a snapshot, without which the log cannot be cut.
func (l *walLog) keepSpare(dir string, ballast *vfs.Ballast) {
	l.dir = dir
	if files, ok := l.files.VFS.(interface{ Ask(func(int64) bool) }); ok {
		files.Ask(ballast.Leaves)
	}
	l.spare, _ = l.files.VFS.(spareKeeper)
	if l.spare != nil {
		l.spare.Expect(dir, uint64(l.segmentSize))
		l.spare.Replenish()
	}
}

// room returns an error if entries of so many bytes together cannot be stored now. Such
// entries must not reach raft-wal, which does not recover from a full disk. Besides the
// entries, a segment ends with an index of four bytes for each.
func (l *walLog) room(entries, bytes int) error {
	if l.spare == nil {
		return nil
	}
	if l.unreserved() && !l.free(int64(bytes)+l.overhang()) {
		return errRoom
	}
	start, before := l.files.end.Load(), l.files.entries.Load()
	if start > l.segmentSize { // raft-wal is turning the spare into the next segment, in the background
		start, before = 0, 0
	}
	end := start + int64(bytes+entries*entryOverhead) + 4*(before+int64(entries)) + margin
	if end <= l.segmentSize {
		return nil
	}
	// These entries complete the segment, and some may lie behind its nominal end.
	if ready, err := l.spare.Spare(); !ready && noRoom(err) {
		return errRoom
	}
	if over := end - l.segmentSize - l.overhang(); over > 0 && !l.free(over) {
		return errRoom
	}
	return nil
}

// overhang returns how many bytes are allocated behind the nominal end of a segment.
func (l *walLog) overhang() int64 { return min(disk.Overhang, l.segmentSize) }

// unreserved reports whether preallocation guarantees nothing. The free space of the file system
// then stands in for it: the log is full below one segment, and stops at the overhang. That leaves
// space for votes, which Raft cannot do without.
func (l *walLog) unreserved() bool {
	files, ok := l.files.VFS.(sparseVFS)
	return ok && files.Unreserved()
}

// hasSpace reports whether the disk of a directory has so many bytes free, or does not say.
func hasSpace(files vfs.FS, dir string, bytes int64) bool {
	_, free, err := files.Space(dir)
	return err != nil || free >= uint64(bytes)
}

func (l *walLog) free(bytes int64) bool { return hasSpace(l.fs, l.dir, bytes) }

// full reports whether there is no room for another segment, after another try to allocate
// one.
func (l *walLog) full() bool {
	if l.spare == nil {
		return false
	}
	l.spare.Replenish()
	_, err := l.spare.Spare()
	return noRoom(err) || l.unreserved() && !l.free(l.segmentSize+l.overhang())
}

// complete reports whether there is a segment before the current one.
func (l *walLog) complete() bool {
	first, err := l.wal.FirstIndex()
	last, lastErr := l.wal.LastIndex()
	return err == nil && lastErr == nil && last-first >= uint64(l.files.entries.Load())
}

func noRoom(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// sizeOf returns the bytes of entries as they are stored.
func sizeOf(entries []*raft.Log) (bytes int) {
	for _, e := range entries {
		if len(e.Data) < largeEntry {
			bytes += len(e.Data)
		}
	}
	return bytes
}

// Full reports whether the disk has no room for another segment of the log, or less than Reserve asks for. What
// is left is then for commands that free memory. The node calls it regularly: that is
// also what finds room again.
func (d *Dir) Full() bool {
	logFull := d.logFull()
	if logFull && !d.Cuttable() { // the log has nothing to give back
		d.ballast.LendExtra(d.LogRoom(), d.extendLog)
	}
	held, free := d.ballast.Space()
	return logFull || held+free < d.reserve.Load() || d.cold.Stalled()
}

// Spool returns the place for requests that are still arriving.
func (d *Dir) Spool() *spool.Spool { return d.spool }

// spare returns how many bytes can be written without making the disk Full, even once the log has grown.
func (d *Dir) spare() int64 {
	held, free := d.ballast.Space()
	return min(free, held+free-d.reserve.Load()) - d.LogRoom()
}

// extendLog tries to allocate the LogRoom, and waits for that.
func (d *Dir) extendLog() {
	if d.logFull(); d.wal != nil && d.wal.spare != nil {
		d.wal.spare.Wait()
	}
}

// logFull reports whether the log lacks its LogRoom, after another try to allocate that.
func (d *Dir) logFull() bool {
	return d.wal != nil && d.wal.full() || d.boltLog != nil && d.boltLog.full()
}

// LogRoom returns how many bytes the log allocates ahead.
func (d *Dir) LogRoom() int64 { return d.logRoom }

// Cuttable reports whether cutting the log would free disk space.
func (d *Dir) Cuttable() bool {
	if d.boltLog != nil {
		return d.log.sizes.after(0) >= boltGrowth
	}
	return d.wal != nil && d.wal.complete()
}

// Room returns an error that wraps syscall.ENOSPC if a client's log entry of so many bytes
// would take the last room that raft itself needs.
func (d *Dir) Room(bytes int) error {
	if d.room(bytes) == nil {
		return nil
	}
	// The log's last try for space may be a second old.
	if _, free := d.ballast.Space(); free >= d.LogRoom() {
		d.extendLog()
	} else {
		d.ballast.LendExtra(d.LogRoom(), d.extendLog)
	}
	return d.room(bytes)
}

func (d *Dir) room(bytes int) error {
	if d.boltLog != nil {
		return d.boltLog.room(bytes, boltClientFloor)
	}
	if d.wal == nil {
		return nil
	}
	return d.wal.room(1, bytes+int(d.wal.segmentSize/ownShare))
}

// DropSnapshots deletes all snapshots but the newest, to free disk space. Raft keeps an older
// one that it never reads here; see checkedSnapshots.List.
func (d *Dir) DropSnapshots() error {
	// In this order, one that is completed meanwhile is not taken for an old one.
	paths, err := vfs.Match(d.files, d.at.join(snapshotsName), "*-*-*")
	if err != nil {
		return err
	}
	newest, err := newestSnapshot(d.files, d.at.join(snapshotsName))
	if err != nil || newest.name == "" {
		return err
	}
	for _, path := range paths {
		if filepath.Base(path) != newest.name && filepath.Ext(path) != ".tmp" {
			if err := d.files.RemoveAll(path); err != nil {
				return err
			}
		}
	}
	return nil
}

// dropUnfinishedSnapshots deletes those that an earlier process was writing when it ended. Raft leaves them.
func (d *Dir) dropUnfinishedSnapshots() {
	paths, _ := vfs.Match(d.files, d.at.join(snapshotsName), "*.tmp")
	for _, path := range paths {
		_ = d.files.RemoveAll(path) // it only takes space
	}
}
