package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

const applyingName = "applying"

// After maxDeaths deaths of the process while it applies an entry, the entry is not tried
// again.
const maxDeaths = 2

// An Applying is a file that says which entry is being applied, and at which the process
// died last. It is mapped into memory, so the kernel keeps what was written however the
// process dies. A loss of power may lose it. That does no harm, since no entry is to blame
// for it.
//
// Its methods may be called concurrently.
type Applying struct {
	mu     sync.Mutex
	mem    []byte // index that is being applied, 0 for none; index of the last death; how many deaths there; see setupOf
	file   vfs.File
	unmap  func() error // nil if the file cannot be mapped, and mem is a copy
	died   uint64
	deaths uint64

	observer host.Observer // may be nil
}

const applyingSize = 32

// longEntry is a bit in a stored index. It marks an entry that was taking long; see Long.
const longEntry = 1 << 63

// setupOf identifies what may decide whether a process survives an entry.
func setupOf(version string, memory int64) uint64 {
	sum := fnv.New64a()
	fmt.Fprint(sum, version, " ", memory)
	return sum.Sum64()
}

// openApplying reads the file, and counts a death if the last process died while it applied
// an entry. A death counts only if the next process dies at the same entry: End forgets it
// once the entry was applied. A process with another setup gets one more try.
func openApplying(files vfs.FS, dir string, setup uint64) (_ *Applying, err error) {
	f, err := files.OpenFile(filepath.Join(dir, applyingName), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	a := &Applying{file: f}
	defer func() {
		if err != nil {
			err = errors.Join(err, f.Close())
		}
	}()
	b := make([]byte, applyingSize)
	if _, err := f.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	at := binary.LittleEndian.Uint64(b)
	a.died, a.deaths = binary.LittleEndian.Uint64(b[8:]), binary.LittleEndian.Uint64(b[16:])
	switch {
	case at == 0:
	case at == a.died:
		a.deaths++
	default:
		a.died, a.deaths = at, 1
	}
	if binary.LittleEndian.Uint64(b[24:]) != setup {
		a.deaths = min(a.deaths, maxDeaths-1)
	}
	binary.LittleEndian.PutUint64(b[24:], setup)
	binary.LittleEndian.PutUint64(b, 0)
	binary.LittleEndian.PutUint64(b[8:], a.died)
	binary.LittleEndian.PutUint64(b[16:], a.deaths)
	if _, err := f.WriteAt(b, 0); err != nil {
		return nil, err
	}
	if err := f.Sync(); err != nil {
		return nil, err
	}
	if a.mem, a.unmap, err = vfs.Map(f, applyingSize); errors.Is(err, errors.ErrUnsupported) {
		a.mem, err = b, nil
	}
	if err != nil {
		return nil, err
	}
	return a, nil
}

func (a *Applying) close() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.unmap != nil {
		_ = a.unmap()
		a.mem, a.unmap = nil, nil
	}
	return a.file.Close()
}

// Begin notes that the entry at index is about to be applied. It reports false, and notes
// nothing, if that has ended the process too often. The caller must not apply the entry then.
func (a *Applying) Begin(index uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if index == a.died && a.deaths >= maxDeaths {
		return false
	}
	if a.observer != nil {
		a.observer.Applying(index)
	}
	a.put(0, index)
	return true
}

// Long notes that the entry at hand takes long. A death in it is likely to have a cause outside,
// such as an impatient operator, so Begin never refuses the entry for it.
func (a *Applying) Long() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if at := binary.LittleEndian.Uint64(a.mem); at != 0 && at&longEntry == 0 {
		a.put(0, at|longEntry)
	}
}

// Died reports whether the last process that died did so in the entry at index.
func (a *Applying) Died(index uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.died&^longEntry == index
}

// Suspect reports whether the process has repeatedly died in a long entry at index.
func (a *Applying) Suspect(index uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.died == index|longEntry && a.deaths >= maxDeaths
}

// End notes that the entry at index was applied, or abandoned by a process that stops.
func (a *Applying) End(index uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.put(0, 0)
	if index == a.died&^longEntry {
		a.died, a.deaths = 0, 0
		a.put(8, 0)
		a.put(16, 0)
	}
}

func (a *Applying) put(at int, n uint64) {
	binary.LittleEndian.PutUint64(a.mem[at:], n)
	if a.unmap == nil {
		_, _ = a.file.WriteAt(a.mem, 0) // at worst a death is not counted
	}
}
