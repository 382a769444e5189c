package keyspace

import (
	"bytes"

	"github.com/trivetdb/trivet/fsm/value"
)

// Ahead of a snapshot, a block is stored as a cold record, so that images need only its stub. It stays in memory.

// maxStoredBlock is the size of the largest block that is stored. That takes a copy, with the state locked.
const maxStoredBlock = 4 << 20

// NewStoringPass returns a pass that stores the new blocks, if the disk has ample space.
func (s *Keyspace) NewStoringPass() *Pass {
	e, z := &s.Eviction, s.sizes()
	p := &Pass{spiller: value.Spiller{Store: e.Store}}
	if e.packs(s.Level) && (e.DiskRoom == nil || e.DiskRoom()/snapshotCopies >= z.resident()) {
		p.packer = packer{segments: e.directory(), spiller: &p.spiller, stores: true}
		if z.loose > maxLoose/16 && s.Packed() { // loose keys take ten times as long to load
			p.packer.loose, p.packer.shorts = true, e.excess(z, s.Level, e.forUse(s.Level), s.Arriving).short
		}
	}
	return p
}

func (p *pack) isStored() bool { return p.stored.Segment != nil }

// store gives a pack's block a stub if that is due, or a new one if its segment is sparse.
func (w *packer) store(p *pack) {
	due := w.stores && len(p.data) <= maxStoredBlock
	if p.isStored() {
		due = w.spiller.Moves(p.stored)
	}
	if due {
		p.stored = w.segments.PutApart(p.data)
		w.spiller.Left -= len(p.data)
	}
}

// matchesStored reads the stored block, and compares it with the one in memory.
func (p *pack) matchesStored() (same bool) {
	p.stored.Segment.Store.Read(p.stored, func(data []byte) { same = bytes.Equal(data, p.data) })
	return same
}
