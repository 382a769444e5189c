package keyspace

import (
	"bytes"

	"github.com/trivetdb/trivet/fsm/value"
)

// A block that outlives a snapshot is stored as a cold record, so that later images need only its stub. It stays in
// memory. Most blocks of a growing keyspace are rebuilt sooner, and would only leave garbage in the segments.

// maxStoredBlock is the size of the largest block that is stored. That takes a copy, with the state locked.
const maxStoredBlock = 4 << 20

// NewStoringPass returns a pass that stores the blocks which the last such pass has seen, if the disk has ample space.
func (s *Keyspace) NewStoringPass() *Pass {
	e, z := &s.Eviction, s.sizes()
	p := &Pass{spiller: value.Spiller{Store: e.Store}}
	if e.packs(s.Level) && (e.DiskRoom == nil || e.DiskRoom()/snapshotCopies >= z.resident()) {
		p.packer = packer{segments: e.directory(), spiller: &p.spiller, stores: true}
	}
	return p
}

func (p *pack) isStored() bool { return p.stored.Segment != nil }

// store gives a pack's block a stub if that is due, or a new one if its segment is sparse.
func (w *packer) store(p *pack) {
	due := w.stores && p.seen && len(p.data) <= maxStoredBlock
	if p.seen = p.seen || w.stores; p.isStored() {
		due = w.spiller.Moves(p.stored)
	}
	if due {
		p.stored = w.spiller.Store.Put(p.data)
		w.spiller.Left -= len(p.data)
	}
}

// matchesStored reads the stored block, and compares it with the one in memory.
func (p *pack) matchesStored() (same bool) {
	p.stored.Segment.Store.Read(p.stored, func(data []byte) { same = bytes.Equal(data, p.data) })
	return same
}
