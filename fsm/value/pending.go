package value

import (
	"fmt"
	"math"
)

// A PendingList has the deliveries of a group by their entries. It also knows the order in
// which they were made, so that XREADGROUP with CLAIM finds what was forgotten without a
// look at everything. That order follows from the deliveries and is not encoded.
type PendingList struct {
	Tree[StreamID, Delivery]
	oldest Tree[delivered, struct{}]
}

// A delivered is an entry's place in the order of deliveries.
type delivered struct {
	at   uint64 // milliseconds since 1970, plus one; 0 if it was released
	rank uint64 // its Order, or its Turn if it was released
	id   StreamID
}

// Less is the order of deliveries. What was released comes first.
func (a delivered) Less(b delivered) bool {
	if a.at != b.at {
		return a.at < b.at
	}
	return a.rank < b.rank || a.rank == b.rank && a.id.Less(b.id)
}

func deliveredAt(id StreamID, d *Delivery) delivered {
	if d.Turn > 0 {
		return delivered{0, uint64(d.Turn), id}
	}
	return delivered{uint64(max(0, d.At)) + 1, uint64(d.Order), id}
}

// NextOrder returns the Order that puts an entry behind all that were delivered at the same time.
// It is 0 as long as their IDs ascend.
func (p *PendingList) NextOrder(id StreamID, at int64) uint32 {
	same := deliveredAt(id, &Delivery{At: at}).at
	switch last, ok := keyBefore(p.oldest.root, delivered{at: same + 1}); {
	case !ok || last.at != same:
		return 0
	case id.Less(last.id):
		return uint32(min(last.rank+1, math.MaxUint32))
	default:
		return uint32(last.rank)
	}
}

func (p *PendingList) put(id StreamID, d Delivery, epoch uint64) bool {
	if old := p.Get(id); old != nil {
		editor(&p.oldest, epoch).remove(deliveredAt(id, old))
	}
	if !d.skipped {
		editor(&p.oldest, epoch).put(deliveredAt(id, &d), struct{}{})
	}
	return editor(&p.Tree, epoch).put(id, d)
}

// Skip says whether Oldest leaves out a pending entry. Deleted entries stay pending, and would
// otherwise be in the way of every search. A new delivery or release ends the skipping.
func (g *Group) Skip(s *Stream, id StreamID, skip bool) {
	d := *g.Pending.Get(id)
	d.skipped = skip
	g.Pending.put(id, d, s.epoch)
}

func (p *PendingList) remove(id StreamID, epoch uint64) bool {
	if old := p.Get(id); old != nil {
		editor(&p.oldest, epoch).remove(deliveredAt(id, old))
	}
	return editor(&p.Tree, epoch).remove(id)
}

// Oldest calls f with the entries that were released, and then with those that were delivered
// up to a time, the oldest delivery first, until it returns false.
func (p *PendingList) Oldest(until int64, f func(id StreamID) bool) {
	p.oldest.Each(delivered{}, func(d delivered, _ *struct{}) bool {
		return (d.at == 0 || int64(d.at-1) <= until) && f(d.id)
	})
}

func (p *PendingList) check(epoch uint64) error {
	n, skipped := 0, 0
	p.Each(StreamID{}, func(id StreamID, d *Delivery) bool {
		if d.skipped {
			skipped++
		} else if p.oldest.Get(deliveredAt(id, d)) != nil {
			n++
		}
		return true
	})
	if n+skipped != p.n || n != p.oldest.n {
		return fmt.Errorf("of %d entries that are pending, %d are among %d by time", p.n, n, p.oldest.n)
	}
	if err := editor(&p.oldest, epoch).check(); err != nil {
		return err
	}
	return editor(&p.Tree, epoch).check()
}
