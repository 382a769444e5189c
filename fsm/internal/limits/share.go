package limits

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// From level 5 on, all that a request holds is one sum, which must fit into what the data leave of their
// shares of memory. It is checked whenever a part of it has grown by holdSlack, and with each grant of steps.

// share is what that check knows of the running request.
type share struct {
	on       bool
	crowded  bool
	settled  int // Allocated when the running command began. It is too late to refuse what that has done since.
	building int // values of its reply, roughly
	pinning  int // bytes that it has added to the data so far, if it says so
	noted    int // what the request held at the last check
	checked  int // settled and the replies at the last check between commands
	derived  derived

	outstanding      int // Data.Outstanding
	outstandingKnown bool
}

// requestShare returns what a request may hold on a node with so much memory, pinned and other data, and large writes.
func requestShare(memory, pinned, data, large int) int {
	resident := max(pinned, min(pinned+data, memory/keyspace.ResidentShare))
	all := (cost.PinnedShare + cost.HeadroomShare + cost.RequestShare).Of(memory)
	return max(all-resident-large, cost.RequestShare.Of(memory), holdSlack)
}

// checkGrowth runs between the commands of a request.
func (b *Budget) checkGrowth() {
	s := &b.share
	s.settled, s.pinning = b.Allocated(), 0
	if s.derived.close(s.settled); s.settled+b.Replied > s.checked+holdSlack {
		s.checked = s.settled + b.Replied
		b.enforceShare(b.loadedStrings())
	}
}

// Building says that the reply of the running command is about to have so many values.
func (b *Budget) Building(values int) {
	if values > b.share.building+holdSlack/resp.ElemCost && b.share.on {
		b.share.building = values
		b.enforceShare(b.loadedStrings())
	}
}

// Pinning says that the running command adds so many bytes to the data. Only writes that store nothing of their own have
// to, since their steps count no memory. The next check includes it.
func (b *Budget) Pinning(bytes int) { b.share.pinning += bytes }

// Comparing says that so many of the steps that are charged next compare or hash strings, which takes no memory.
func (b *Budget) Comparing(steps int) {
	if b.share.on {
		b.dropping += steps
	}
}

// ChargeSort charges the steps of sorting n elements. Only a few for each take memory, however many rounds there are.
func (b *Budget) ChargeSort(n, steps int) {
	const moving = 8
	b.Comparing(max(steps-cost.Times(n, moving), 0))
	b.Charge(steps)
}

func (b *Budget) loadedStrings() int {
	if !b.Loads() {
		return 0
	}
	return b.heldStrings()
}

// held returns what the request holds besides its script and its strings, once it has spent total steps.
func (b *Budget) held(total int) int {
	n := b.share.settled + b.share.pinning + (b.values+b.share.building)*resp.ElemCost
	// A write that stores nothing needs no memory but its reply, so one that only frees memory is never refused.
	if c := b.command; c != nil && c.Flags&(spec.Write|spec.DenyOOM) != spec.Write {
		n += cost.Times(total-b.began-b.dropping, bytesPerStep[c.Memory])
	}
	return n
}

// checkShare returns an error unless the request fits, with so many bytes of strings, once it has spent total steps.
func (b *Budget) checkShare(total, strings int) (fail resp.Value) {
	if b.InScript {
		b.credit.fold()
	}
	held, limit := b.held(total)+strings, b.MemoryLimit()
	if strings > b.holds.longest+holdSlack {
		if room := b.RoomFor(held); strings > room {
			return b.errWorkMemory(room)
		}
	}
	if held+b.holds.passed > limit/KeptShare {
		limit = max(limit-b.keptReplies(), limit/KeptShare)
	}
	allowed := limit
	if b.Concurrent {
		allowed /= 2 * max(b.Peers, 1)
	}
	switch {
	case held <= allowed && (!b.InScript || b.scriptFits(allowed-held, allowed/16)):
		if b.crowds(held) {
			return Crowded
		}
		b.announce(held)
		return resp.Nil
	case b.Concurrent:
		return TooLarge
	}
	return b.errWorkMemory(limit)
}

// RoomFor returns how many bytes of strings a request may load beside the replies to earlier ones. If it would
// have room for what it holds once those are gone, and can wait, it does not return.
func (b *Budget) RoomFor(held int) int {
	room, limit := b.room(), b.MemoryLimit()
	// Twice, because the pipelines among them go on.
	if held > limit-2*b.share.outstanding && held <= limit && !b.InScript {
		b.data.Postpone(held, held <= room)
	}
	return room
}

func (b *Budget) room() int {
	s, limit := &b.share, b.MemoryLimit()
	if !s.outstandingKnown {
		s.outstanding, s.outstandingKnown = b.data.Outstanding(), true
	}
	return max(limit-s.outstanding, limit/KeptShare)
}

// Crowded ends a request that has to be repeated once the resident data have made room for it.
var Crowded = spec.ErrorID("crowded-read").Reply()

// WasCrowded reports whether the request's result means nothing. A script may have caught the error.
func (b *Budget) WasCrowded() bool { return b.share.crowded }

// crowds reports whether the request ends with Crowded. That differs between nodes, so it must not measure the script.
func (b *Budget) crowds(held int) bool {
	if !b.Yields {
		return false
	}
	if b.InScript {
		held += b.scriptBound()
	}
	if b.Concurrent {
		held *= max(b.Peers, 1)
	}
	b.share.crowded = b.share.crowded || held > max(b.data.RequestRoom(), holdSlack)
	return b.share.crowded
}

// announce tells the node what the request is about to allocate.
func (b *Budget) announce(held int) {
	if b.InScript {
		held += b.credit.memory.machine.Building()
	}
	if grown := held - b.share.noted; grown > holdSlack && b.Allocating != nil {
		b.Allocating(grown)
	}
	b.share.noted = held
}

func (b *Budget) enforceShare(strings int) {
	if fail := b.checkShare(b.Meter.Spent(), strings); fail.IsError() {
		panic(Exceeded{fail})
	}
}

// Held returns all that the running request is counted to hold. It is for tests.
func (b *Budget) Held() int {
	n := b.held(b.Meter.Spent()) + b.loadedStrings() + b.holds.longest + max(b.Allocated()-b.share.settled-b.share.pinning, 0)
	if b.InScript {
		script, _ := b.credit.memory.machine.Held()
		n += script + b.credit.memory.machine.Building()
	}
	return n
}
