package exec

import (
	"strconv"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Only the state knows how much a request returns, and how much the clients of all nodes have yet to receive. So a
// node can set terms, and a request that exceeds them is undone. The node sends it again when there is room.

const (
	// leastMemory is what popRoom assumes of smaller nodes.
	leastMemory = 512 << 20
	// classReserve is the part of popRoom that a size class may always use.
	classReserve = 8
	// crowdedPops is the number of unconfirmed pops at which all others wait. One request cannot reach it.
	crowdedPops = maxDeliveries * 5 / 4
	// smallPop is the bytes below which a pop may pass pipelines.
	smallPop = 2 << 20
	// briefReplies is the bytes that a Brief group may return.
	briefReplies = 64 << 10
)

// Terms are those of the running group.
type Terms struct {
	Waits, Brief, NoPops bool // see fsm.Group
	Single               bool // it is no pipeline

	replied int         // by its requests so far
	earlier int         // bytes of replies to the batch, when the running request began
	before  Unconfirmed // when the running request began
	pops    int         // how many they were
}

// Any reports whether the group has terms.
func (t *Terms) Any() bool { return t.Waits || t.Brief || t.NoPops }

// Unconfirmed counts the bytes of Deliveries.
type Unconfirmed struct {
	Bytes   int
	classes [cost.SizeClasses]int
}

// add counts a delivery, or with a sign of -1 ends that.
func (u *Unconfirmed) add(bytes, sign int) {
	u.Bytes += sign * bytes
	u.classes[cost.SizeClass(bytes)] += sign * bytes
}

// Full returns the size classes whose pops have to wait. That does not depend on the next pop, so none starves.
func (u *Unconfirmed) Full(pops int, s *Store) (full cost.ClassSet) {
	if pops < crowdedPops && u.Bytes < cost.RequestShare.Of(leastMemory)/2 {
		return 0
	}
	room := popRoom(s)
	for class, bytes := range u.classes {
		if pops >= crowdedPops || u.Bytes >= room && bytes >= room/classReserve {
			full |= 1 << class
		}
	}
	return full
}

func (t *Terms) begin(all *Deliveries, earlier int) {
	if t.earlier = earlier; t.Waits || t.NoPops {
		t.before, t.pops = all.Unconfirmed, len(all.List)
	}
}

// judge returns a limits.Rejection if the request, whose replies have so many bytes, has to wait.
func (t *Terms) judge(s *Store, replied int) (why any) {
	p := Postponement{Bytes: replied}
	if t.NoPops && len(s.Deliveries.List) > t.pops {
		return p.rejection()
	}
	if t.Waits && s.Deliveries.Bytes != t.before.Bytes {
		p.Classes = t.obstacles(s)
		// A pipeline that has begun goes on, unless it is in its class's reserve.
		if p.Classes == 0 && !t.Single && t.before.Bytes < popRoom(s) {
			t.Waits, t.before, t.pops = false, Unconfirmed{}, 0
		}
	}
	if t.replied += replied; p.Classes == 0 && (!t.Brief || t.replied <= briefReplies) {
		return nil
	}
	return p.rejection()
}

// ExpectPop comes before a command pops elements of so many bytes. If that has to wait, it ends the request before they are loaded.
func (tx *Tx) ExpectPop(key []byte, bytes int) {
	if t := &tx.Terms; t.Waits && bytes >= smallPop && tx.PopID != 0 && !tx.InScript {
		if full := t.before.Full(t.pops, tx.st) & (1 << cost.SizeClass(len(key)+value.Overhead+bytes)); full != 0 {
			panic(Postponement{tx.Replied + bytes, full}.rejection())
		}
		if tx.Loads() {
			tx.RoomFor(tx.Replied + bytes)
		}
	}
}

// obstacles returns the size classes for which the request's pops so far have to wait.
func (t *Terms) obstacles(s *Store) (popped cost.ClassSet) {
	full := t.before.Full(t.pops, s)
	if full == 0 || t.slipsThrough(s) {
		return 0
	}
	for class, bytes := range s.Deliveries.classes {
		if bytes > t.before.classes[class] {
			popped |= 1 << class
		}
	}
	return popped & full
}

// Doomed reports whether the request will be postponed, so that the rest of a transaction need not load its jobs.
func (t *Terms) Doomed(s *Store) bool { return t.Waits && t.obstacles(s) != 0 }

// slipsThrough reports whether the request takes little, and by itself. There is some room for those beyond all that
// pipelines can fill.
func (t *Terms) slipsThrough(s *Store) bool {
	return t.Single && s.Deliveries.Bytes-t.before.Bytes < smallPop && t.pops < 2*crowdedPops &&
		t.before.Bytes < popRoom(s)*9/4
}

// popRoom returns the bytes of unconfirmed pops at which others wait. Requests that have begun take as much again from
// what the pinned data leave, so there is less once those are past half their limit, and again in the headroom.
func popRoom(s *Store) int {
	memory := max(settings.NodeMemoryOf(s.Settings), leastMemory)
	switch limit := cost.PinnedShare.Of(memory); {
	case s.Entry.pinnedBefore > limit+cost.HeadroomShare.Of(memory)/2:
		return cost.RequestShare.Of(memory) / 2
	case s.Entry.pinnedBefore > limit/2:
		return cost.RequestShare.Of(memory)
	}
	return clientShare(s)
}

func clientShare(s *Store) int {
	return cost.ClientShare.Of(max(settings.NodeMemoryOf(s.Settings), leastMemory))
}

// A Postponement says what a request needs that has exceeded its Terms.
type Postponement struct {
	Bytes   int           // of its replies
	Classes cost.ClassSet // that were full
}

func (p Postponement) rejection() limits.Rejection {
	return limits.Rejection{Reply: spec.ErrorID("postponed").Reply(p.Bytes, int(p.Classes))}
}

// Postponed reports whether a reply is a Postponement, and returns it.
func Postponed(v resp.Value) (p Postponement, ok bool) {
	parts := spec.ErrorID("postponed").Parts(v)
	if parts == nil {
		return p, false
	}
	bytes, err := strconv.ParseUint(parts[0], 10, 40)
	classes, err2 := strconv.ParseUint(parts[1], 10, 8)
	return Postponement{int(bytes), cost.ClassSet(classes)}, err == nil && err2 == nil
}
