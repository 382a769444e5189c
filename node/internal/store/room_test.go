package store

import (
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/types"

	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/sim/memfs"
	"github.com/trivetdb/trivet/node/internal/sim/portable"
	"github.com/trivetdb/trivet/node/internal/store/disk"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// cowFiles are segments on a copy-on-write file system: preallocation succeeds, and writes fail
// once the disk is full. Appends reach the disk with the sync, so that is what fails.
type cowFiles struct {
	*disk.Files
	free   atomic.Uint64 // what the file system reports
	failed atomic.Bool   // writes fail, whatever it reports
}

func (*cowFiles) Unreserved() bool { return true }

func (c *cowFiles) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := c.Files.Create(dir, name, size)
	return cowFile{f, c}, err
}

type cowFile struct {
	types.WritableFile
	of *cowFiles
}

func (f cowFile) Sync() error {
	if f.of.free.Load() == 0 || f.of.failed.Load() {
		return syscall.ENOSPC
	}
	return f.WritableFile.Sync()
}

type cowFS struct {
	vfs.FS
	of *cowFiles
}

func (c cowFS) Space(string) (size, free uint64, err error) { return 1 << 30, c.of.free.Load(), nil }

const cowSegment = 8 << 20

func openCopyOnWrite(t *testing.T) (*Dir, *cowFiles, Options) {
	t.Helper()
	files := &cowFiles{Files: &disk.Files{}}
	files.free.Store(1 << 30)
	opts := Options{Path: t.TempDir(), Name: "a", Files: files, Host: &host.Host{FS: cowFS{vfs.OS, files}, SegmentSize: cowSegment}}
	d, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	setTerm(t, d, 1)
	storeEntries(t, d, 1, 3, 1, 10)
	return d, files, opts
}

// reopenWith closes d, and checks that the log then holds exactly the entries up to last.
func reopenWith(t *testing.T, d *Dir, opts Options, last uint64) {
	t.Helper()
	mustClose(t, d)
	d, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, d)
	if got, err := d.Log().LastIndex(); got != last || err != nil {
		t.Errorf("the log reaches %d (%v), want %d", got, err, last)
	}
	for index := uint64(1); index <= last; index++ {
		if err := d.Log().GetLog(index, new(raft.Log)); err != nil {
			t.Error(err)
		}
	}
}

// TestCopyOnWriteLeader fills a leader's disk. The log must refuse entries before a deferred sync
// fails, because that would end the node.
func TestCopyOnWriteLeader(t *testing.T) {
	t.Parallel()
	d, files, opts := openCopyOnWrite(t)
	d.DeferSyncs(func() bool { return true })
	last := uint64(3)
	for _, step := range []struct {
		free          uint64
		full, refused bool
	}{{1 << 30, false, false}, {cowSegment, true, false}, {1 << 20, true, true}, {0, true, true}, {1 << 30, false, false}} {
		files.free.Store(step.free)
		if d.Full() != step.full {
			t.Errorf("%d bytes free: Full is %v", step.free, !step.full)
		}
		if err := d.Room(10); (err != nil) != step.refused {
			t.Errorf("%d bytes free: Room: %v", step.free, err)
		}
		err := d.Log().StoreLog(entry(last+1, 1, 10))
		if errors.Is(err, syscall.ENOSPC) != step.refused {
			t.Errorf("%d bytes free: StoreLog: %v", step.free, err)
		}
		if err == nil {
			last++
		}
		if err := d.Durable(last); err != nil {
			t.Fatalf("%d bytes free: %v", step.free, err)
		}
	}
	reopenWith(t, d, opts, last)
}

// An entry is not refused for space that has come back since the last check, or that the ballast can spare.
func TestRoomLooksAgain(t *testing.T) {
	const segment = 1 << 20
	for _, ballast := range []bool{false, true} {
		disk := memfs.New()
		files := portable.FS{FS: disk}
		d, err := Open(Options{Path: "/data", Name: "a", Files: files.Segments(), Host: &host.Host{FS: files, SegmentSize: segment}})
		if err != nil {
			t.Fatal(err)
		}
		setTerm(t, d, 1)
		disk.Fill(0)
		for index := uint64(1); d.Room(segment/16) == nil; index++ {
			storeEntries(t, d, index, index, 1, segment/16)
		}
		if disk.Unfill(); ballast {
			d.Ballast().Keep(4*segment, segment)
			disk.Fill(0)
		}
		if err := d.Room(segment / 16); err != nil {
			t.Errorf("ballast %t: %v", ballast, err)
		}
		mustClose(t, d)
	}
}

// pausedSegments stop raft-wal's rotation, which runs in the background, once it has used up the spare.
type pausedSegments struct {
	*portable.Segments
	pause func()
}

func (p *pausedSegments) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := p.Segments.Create(dir, name, size)
	p.pause()
	return f, err
}

func TestRoomDuringRotation(t *testing.T) {
	const segment = 1 << 20
	disk := memfs.New()
	files := portable.FS{FS: disk}
	segments := &pausedSegments{&portable.Segments{FS: disk}, func() {}}
	d, err := Open(Options{Path: "/data", Name: "a", Files: segments, Host: &host.Host{FS: files, SegmentSize: segment}})
	if err != nil {
		t.Fatal(err)
	}
	defer mustClose(t, d)
	setTerm(t, d, 1)
	storeEntries(t, d, 1, 1, 1, segment/2)
	rotating := make(chan struct{})
	segments.pause = func() { rotating <- struct{}{}; <-rotating }
	disk.Fill(0)
	storeEntries(t, d, 2, 2, 1, segment/2)
	<-rotating
	defer close(rotating)
	if err := d.Room(10); err != nil {
		t.Errorf("the new segment is empty: %v", err)
	}
}

// While the ballast is lent to a snapshot, the log does not take its space.
func TestLogLeavesTheSnapshotsSpace(t *testing.T) {
	d, files, _ := openCopyOnWrite(t)
	defer mustClose(t, d)
	d.wal.spare.Wait()
	d.Ballast().Keep(0, 4*cowSegment)
	files.free.Store(5 * cowSegment)
	repay := d.Ballast().Lend()
	index := uint64(4)
	for ; d.Room(cowSegment/16) == nil; index++ {
		if index > 4*16 {
			t.Fatal("the log keeps growing")
		}
		storeEntries(t, d, index, index, 1, cowSegment/16)
		d.wal.spare.Wait()
	}
	if repay(); d.Room(cowSegment/16) != nil {
		t.Error("no room after the loan")
	}
}

// TestBoltWithoutSpace refuses producers first, then all clients, and then Raft's own entries.
func TestBoltWithoutSpace(t *testing.T) {
	t.Parallel()
	files := &cowFiles{}
	files.free.Store(1 << 30)
	opts := Options{Path: t.TempDir(), Name: "a", LogStore: Bolt, Host: &host.Host{FS: cowFS{vfs.OS, files}}}
	d, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	setTerm(t, d, 1)
	last := uint64(0)
	for _, step := range []struct {
		free                uint64
		full, clients, raft bool
	}{{1 << 30, false, true, true}, {40 << 20, true, true, true}, {10 << 20, true, false, true}, {1 << 20, true, false, false}, {1 << 30, false, true, true}} {
		files.free.Store(step.free)
		full, room, stored := d.Full(), d.Room(10), d.Log().StoreLog(entry(last+1, 1, 10))
		if full != step.full || errors.Is(room, syscall.ENOSPC) == step.clients || errors.Is(stored, syscall.ENOSPC) == step.raft {
			t.Errorf("%d bytes free: Full: %v, Room: %v, StoreLog: %v", step.free, full, room, stored)
		}
		if stored == nil {
			last++
		}
	}
	reopenWith(t, d, opts, last)
}

// TestCopyOnWriteFollower fails a follower's writes without warning. It goes on once there is space,
// with fewer entries than those that failed.
func TestCopyOnWriteFollower(t *testing.T) {
	t.Parallel()
	d, files, opts := openCopyOnWrite(t)
	files.failed.Store(true)
	if err := d.Log().StoreLogs([]*raft.Log{entry(4, 1, 5000), entry(5, 1, 1<<20), entry(6, 1, 10)}); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("on a full disk: %v", err)
	}
	files.failed.Store(false)
	storeEntries(t, d, 4, 4, 1, 10)
	if err := d.Fault(); err != nil {
		t.Error(err)
	}
	reopenWith(t, d, opts, 4)
}

// A failingSink is Raft's on a full disk: it leaves its files behind.
type failingSink struct{ raft.SnapshotSink }

func (failingSink) Cancel() error { return syscall.ENOSPC }
func (failingSink) Close() error  { return syscall.ENOSPC }

func TestFailedSnapshotLeavesNothing(t *testing.T) {
	d, _, opts := openCopyOnWrite(t)
	defer mustClose(t, d)
	_, encoder := raft.NewInmemTransport("")
	for _, end := range []func(raft.SnapshotSink) error{raft.SnapshotSink.Cancel, raft.SnapshotSink.Close} {
		sink, err := d.Snapshots().Create(raft.SnapshotVersionMax, 3, 1, raft.Configuration{}, 1, encoder)
		if err != nil {
			t.Fatal(err)
		}
		synced := sink.(*syncedSink)
		synced.SnapshotSink = failingSink{synced.SnapshotSink}
		err = end(sink)
		if left, _ := os.ReadDir(filepath.Join(opts.Path, snapshotsName)); err == nil || len(left) > 0 {
			t.Errorf("%v are left after %v", left, err)
		}
	}
}
