package memfs

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// sectorSize is how many bytes a disk writes atomically.
const sectorSize = 512

type sector [sectorSize]byte

// An inode is the contents of a file. A sector that is not dirty never changes, so copies of an
// inode share it.
type inode struct {
	dir      bool
	size     int64
	reserved int64
	sectors  map[int64]*sector // nil stands for zeros

	dirty       map[int64]*sector // what the disk holds of the sectors that changed since the last sync
	durableSize int64
	named       bool // the file's name is durable

	flaw *flaw // nil for none
}

func (n *inode) allocated() int64 { return max(n.size, n.reserved) }

func (n *inode) read(b []byte, off int64) int {
	b = b[:max(0, min(int64(len(b)), n.size-off))]
	for rest := b; len(rest) > 0; {
		part := rest[:min(int64(len(rest)), sectorSize-off%sectorSize)]
		if s := n.sectors[off/sectorSize]; s != nil {
			copy(part, s[off%sectorSize:])
		} else {
			clear(part)
		}
		rest, off = rest[len(part):], off+int64(len(part))
	}
	return len(b)
}

func (n *inode) write(b []byte, off int64) {
	n.size = max(n.size, off+int64(len(b)))
	for len(b) > 0 {
		written := copy(n.edit(off / sectorSize)[off%sectorSize:], b)
		b, off = b[written:], off+int64(written)
	}
}

// edit returns a sector that may be changed.
func (n *inode) edit(i int64) *sector {
	if _, dirty := n.dirty[i]; !dirty {
		n.dirty[i] = n.sectors[i]
		n.sectors[i] = copyOf(n.sectors[i])
	}
	return n.sectors[i]
}

func copyOf(s *sector) *sector {
	c := new(sector)
	if s != nil {
		*c = *s
	}
	return c
}

func (n *inode) truncate(size int64) {
	for i := range n.sectors {
		if keep := size - i*sectorSize; keep < sectorSize {
			clear(n.edit(i)[max(keep, 0):])
		}
	}
	if size < n.size || size == 0 {
		n.reserved = 0
	}
	n.size = size
}

func (n *inode) sync() {
	clear(n.dirty)
	n.durableSize = n.size
}

func (n *inode) clone() *inode {
	c := *n
	c.sectors, c.dirty = maps.Clone(n.sectors), maps.Clone(n.dirty)
	for i := range c.dirty {
		c.sectors[i] = copyOf(c.sectors[i])
	}
	return &c
}

// losePower drops all unsynced sectors, none, or a random half.
func (n *inode) losePower(r *rand.Rand) {
	lose := float64(r.IntN(3)) / 2
	for _, i := range slices.Sorted(maps.Keys(n.dirty)) {
		if r.Float64() < lose {
			n.sectors[i] = copyOf(n.dirty[i])
		}
	}
	if n.size != n.durableSize && r.Float64() < lose {
		n.truncate(n.durableSize)
	}
	n.sync()
	n.named = true
}
