// Package memfs is a file system in memory that can fill up, lose power and go bad.
//
// It promises what a journaling file system does, and no more. Until a file is synced, each of
// its changed sectors may or may not survive a power loss. Changes to names reach the disk in
// order, at the latest with a SyncDir or the first Sync of a new file.
package memfs

import (
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

// An Op is a kind of file access.
type Op string

// The points at which a Disk calls its hook.
const (
	Read   Op = "read"
	Write  Op = "write"
	Sync   Op = "sync"   // before anything is durable
	Synced Op = "synced" // when it is, before the caller knows
	Rename Op = "rename"
	Remove Op = "remove"
)

// A Disk is a vfs.FS as one process sees it. Paths are absolute.
type Disk struct {
	// Hook is called before an access, with no lock held, so it may sleep or call Crash. Set it
	// before the Disk is used.
	Hook func(op Op, path string)

	mu       sync.Mutex
	journal  []names // the first is durable, the last is current
	capacity int64
	locked   map[string]bool
	failNext string // see FailNextRead
}

// names maps paths to files. It is not changed once it is in the journal.
type names map[string]*inode

// Size is the size of each Disk in bytes.
const Size = 1 << 36

// New returns an empty disk.
func New() *Disk {
	return &Disk{journal: []names{{"/": {dir: true}}}, capacity: Size, locked: map[string]bool{}}
}

func (d *Disk) hook(op Op, path string) {
	if d.Hook != nil {
		d.Hook(op, path)
	}
}

func (d *Disk) names() names { return d.journal[len(d.journal)-1] }

// change returns the next version of the names, for the caller to edit.
func (d *Disk) change() names {
	d.journal = append(d.journal, maps.Clone(d.names()))
	return d.names()
}

func (d *Disk) commit() { d.journal = []names{d.names()} }

// Crash returns the disk as the next process finds it if this one dies now: writes that are not
// synced are still in the kernel's cache. d keeps working apart from the result, so that the
// goroutines of the dead process can end.
func (d *Disk) Crash() *Disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	next := &Disk{capacity: d.capacity, locked: map[string]bool{}}
	copies := map[*inode]*inode{}
	for _, version := range d.journal {
		copied := make(names, len(version))
		for name, n := range version {
			if copies[n] == nil {
				copies[n] = n.clone()
			}
			copied[name] = copies[n]
		}
		next.journal = append(next.journal, copied)
	}
	return next
}

// LosePower is Crash for the whole machine: a random part of what is not synced is lost.
func (d *Disk) LosePower(r *rand.Rand) *Disk {
	next := d.Crash()
	next.journal = []names{next.journal[r.IntN(len(next.journal))]}
	for _, name := range slices.Sorted(maps.Keys(next.names())) {
		next.names()[name].losePower(r)
	}
	return next
}

// Fill takes up all free space but some bytes.
func (d *Disk) Fill(leave int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.capacity = d.used() + leave
}

// Unfill undoes Fill.
func (d *Disk) Unfill() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.capacity = Size
}

func (d *Disk) used() (bytes int64) {
	for _, n := range d.names() {
		bytes += n.allocated()
	}
	return bytes
}

// fits reports whether a file can grow to a size.
func (d *Disk) fits(n *inode, size int64) bool {
	return size <= n.allocated() || d.capacity == Size || d.used()+size-n.allocated() <= d.capacity
}

// Space implements vfs.FS.
func (d *Disk) Space(string) (size, free uint64, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return Size, uint64(max(0, d.capacity-d.used())), nil
}

// Reserve implements vfs.FS.
func (d *Disk) Reserve(name string, off, bytes int64) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.names()[name]
	switch {
	case n == nil:
		return fail("reserve", name, syscall.ENOENT)
	case !d.fits(n, off+bytes):
		return fail("reserve", name, syscall.ENOSPC)
	}
	n.reserved = max(n.reserved, off+bytes)
	return nil
}

func fail(op, name string, err error) error { return &fs.PathError{Op: op, Path: name, Err: err} }

// OpenFile implements vfs.FS.
func (d *Disk) OpenFile(name string, flag int, _ fs.FileMode) (vfs.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.names()[name]
	switch {
	case n == nil && (flag&os.O_CREATE == 0 || d.names()[path.Dir(name)] == nil):
		return nil, fail("open", name, syscall.ENOENT)
	case n == nil:
		n = &inode{sectors: map[int64]*sector{}, dirty: map[int64]*sector{}}
		d.change()[name] = n
	case n.dir:
		return nil, fail("open", name, syscall.EISDIR)
	case flag&os.O_CREATE != 0 && flag&os.O_EXCL != 0:
		return nil, fail("open", name, syscall.EEXIST)
	case flag&os.O_TRUNC != 0:
		n.truncate(0)
	}
	return &file{disk: d, name: name, inode: n}, nil
}

// MkdirAll implements vfs.FS.
func (d *Disk) MkdirAll(name string, _ fs.FileMode) error {
	if !path.IsAbs(name) {
		return fail("mkdir", name, syscall.EINVAL)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.names()[name] == nil {
		for next := d.change(); next[name] == nil; name = path.Dir(name) {
			next[name] = &inode{dir: true}
		}
	}
	return nil
}

// within reports whether a path is root or lies below it.
func within(name, root string) bool { return name == root || strings.HasPrefix(name, root+"/") }

// Rename implements vfs.FS.
func (d *Disk) Rename(from, to string) error {
	d.hook(Rename, from)
	d.mu.Lock()
	defer d.mu.Unlock()
	old := d.names()
	switch {
	case old[from] == nil || old[path.Dir(to)] == nil:
		return fail("rename", from, syscall.ENOENT)
	case old[to] != nil && old[to].dir:
		return fail("rename", to, syscall.EEXIST)
	}
	next := d.change()
	for name, n := range old {
		if within(name, from) {
			delete(next, name)
			next[to+name[len(from):]] = n
		}
	}
	return nil
}

// RemoveAll implements vfs.FS. It removes one name at a time, so a power loss can leave a part
// of a directory.
func (d *Disk) RemoveAll(root string) error {
	d.hook(Remove, root)
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.names()[root] == nil {
		return nil
	}
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(d.names()))) {
		if within(name, root) {
			delete(d.change(), name)
		}
	}
	return nil
}

// ReadDir implements vfs.FS.
func (d *Disk) ReadDir(dir string) (entries []fs.DirEntry, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := d.names()[dir]; n == nil || !n.dir {
		return nil, fail("readdir", dir, syscall.ENOENT)
	}
	for name, n := range d.names() {
		if name != dir && path.Dir(name) == dir {
			entries = append(entries, fs.FileInfoToDirEntry(info{path.Base(name), n.size, n.allocated(), n.dir}))
		}
	}
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries, nil
}

// Stat implements vfs.FS.
func (d *Disk) Stat(name string) (fs.FileInfo, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.names()[name]
	if n == nil {
		return nil, fail("stat", name, syscall.ENOENT)
	}
	return info{path.Base(name), n.size, n.allocated(), n.dir}, nil
}

// SyncDir implements vfs.FS.
func (d *Disk) SyncDir(dir string) error {
	d.hook(Sync, dir)
	d.mu.Lock()
	d.commit()
	d.mu.Unlock()
	d.hook(Synced, dir)
	return nil
}

// Lock implements vfs.FS.
func (d *Disk) Lock(name string) (io.Closer, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.locked[name] {
		return nil, fail("lock", name, syscall.EWOULDBLOCK)
	}
	d.locked[name] = true
	return lock{d, name}, nil
}

type lock struct {
	disk *Disk
	name string
}

func (l lock) Close() error {
	l.disk.mu.Lock()
	defer l.disk.mu.Unlock()
	delete(l.disk.locked, l.name)
	return nil
}
