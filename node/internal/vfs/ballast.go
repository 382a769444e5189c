package vfs

import (
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/trivetdb/trivet/node/internal/task"
)

// A Ballast is an empty file with allocated blocks. It keeps disk space from all other writers until it is
// lent. A file system that cannot preallocate gives it none. Its methods may be called concurrently.
type Ballast struct {
	files FS
	path  string

	mu   task.Mutex // guards want, and changes of what follows and of the file
	want int64

	least, loans atomic.Int64
	works        atomic.Bool // the file has had blocks
}

// NewBallast returns the ballast at a path. It holds what an earlier process has left there until Keep is called.
func NewBallast(files FS, path string) *Ballast {
	return &Ballast{files: files, path: path, mu: task.NewMutex()}
}

// Keep has the file hold so many bytes, as far as there is space. Least of them are for Lend alone.
func (b *Ballast) Keep(want, least int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.want = want
	b.least.Store(least)
	b.adjust()
}

// adjust ignores small differences, since each change is a write to the file system's journal.
func (b *Ballast) adjust() {
	if b.Lent() {
		return
	}
	held, free := b.measure()
	slop := b.want / 32
	if held > 2*b.want+blockSize || held > b.want+slop+blockSize && free < b.want {
		b.drop()
		held, free = b.measure()
	}
	if more := min(b.want-held, free-slop); more > slop { // it leaves some space for small files
		if held == 0 {
			b.drop() // which creates the file
		}
		_ = b.files.Reserve(b.path, held, more) // the next call tries again
	}
}

// blockSize is more than a file system rounds an allocation up by.
const blockSize = 64 << 10

func (b *Ballast) drop() {
	if f, err := b.files.OpenFile(b.path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600); err == nil {
		_ = f.Close() // nothing was written
	}
}

// Lend gives up the file's space until repay is called, unless as much is free anyway.
func (b *Ballast) Lend() (repay func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if held, free := b.measure(); held > 0 && free < max(held, b.want) {
		b.drop()
	}
	b.loans.Add(1)
	return func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.loans.Add(-1)
		b.adjust()
	}
}

// Lent reports whether there is a loan.
func (b *Ballast) Lent() bool { return b.loans.Load() > 0 }

// Leaves reports whether another writer may take so many bytes. It has to leave as much of the least as the file
// does not hold, or only during a loan if the file has never held any. Leaves takes no lock, so it may be called from LendExtra.
func (b *Ballast) Leaves(bytes int64) bool {
	before, free := b.measure()
	if !b.works.Load() && !b.Lent() {
		return true
	}
	after, _ := b.measure() // the file may have been emptied meanwhile
	missing := b.least.Load() - min(before, after)
	return missing <= 0 || free >= missing+bytes
}

// LendExtra lends the space while take runs, if that can have so many bytes and leave the least.
func (b *Ballast) LendExtra(bytes int64, take func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if held, free := b.measure(); held > 0 && held+free >= b.least.Load()+bytes {
		b.drop()
		take()
		b.adjust()
	}
}

// Drop gives up the file's space until the next call of Keep.
func (b *Ballast) Drop() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.drop()
}

// Space returns the bytes that the file holds, and those that are free beside it.
func (b *Ballast) Space() (held, free int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.measure()
}

// unknownSpace is what counts as free if the file system does not say. Sums of it do not overflow.
const unknownSpace = math.MaxInt64 / 8

func (b *Ballast) measure() (held, free int64) {
	if info, err := b.files.Stat(b.path); err == nil {
		held = allocated(info)
	}
	if held > blockSize {
		b.works.Store(true)
	}
	_, bytes, err := b.files.Space(filepath.Dir(b.path))
	if err != nil {
		return held, unknownSpace
	}
	return held, int64(min(bytes, unknownSpace))
}

// allocated returns the bytes of a file's blocks, or 0 if that is not known.
func allocated(info fs.FileInfo) int64 {
	if simulated, ok := info.(interface{ Allocated() int64 }); ok {
		return simulated.Allocated()
	}
	return blockBytes(info)
}
