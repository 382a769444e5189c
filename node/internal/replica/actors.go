package replica

import (
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
)

// An Action is an fsm.Action with what this node knows about it.
type Action struct {
	fsm.Action
	Index uint64
	Time  time.Time     // of its entry
	Own   bool          // this process has proposed it
	Actor backend.Actor // only known if Own
}

// maxRemembered limits the writes whose actors are kept. A node that has fallen behind still
// forwards writes, and applies them much later or never.
const maxRemembered = 1 << 16

// actors remembers who made the writes of this node's batches, until the node has applied them. The
// log does not say so, and a follower gets its replies before it applies the entry.
type actors struct {
	mu      sync.Mutex
	batches []batchActors // the oldest first
	writes  int           // in batches
}

type batchActors struct {
	seq    uint64
	actors []*backend.Actor // one for each group
}

// remember is called before a batch is sent.
func (a *actors) remember(seq uint64, writes []*write) {
	b := batchActors{seq, make([]*backend.Actor, len(writes))}
	for i, w := range writes {
		b.actors[i] = w.actor
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for a.writes > maxRemembered {
		a.dropOldest()
	}
	a.batches, a.writes = append(a.batches, b), a.writes+len(writes)
}

// find returns the actor of a group.
func (a *actors) find(seq uint64, group int) backend.Actor {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, b := range a.batches {
		if b.seq == seq && group < len(b.actors) && b.actors[group] != nil {
			return *b.actors[group]
		}
	}
	return backend.Actor{Source: "unknown"}
}

// client returns the ID of the client that sent a group, or 0.
func (a *actors) client(seq uint64, group int) int64 { return a.find(seq, group).Client }

// forget drops the batches up to seq.
func (a *actors) forget(seq uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for len(a.batches) > 0 && a.batches[0].seq <= seq {
		a.dropOldest()
	}
}

func (a *actors) dropOldest() {
	a.writes -= len(a.batches[0].actors)
	a.batches[0] = batchActors{}
	if len(a.batches) == 1 {
		a.batches = a.batches[:0] // keeps its capacity
	} else {
		a.batches = a.batches[1:]
	}
}

// publishActions reports the actions of an entry, unless it was in the log at the start. The caller
// holds mu.
func (m *machine) publishActions(index uint64, e fsm.Entry, results []fsm.Result) {
	if actions := m.state.TakeActions(); index > m.replayed {
		for _, done := range actions {
			a := Action{Action: done, Index: index, Time: time.UnixMilli(m.state.Now()), Own: done.Origin == m.self}
			if a.Own {
				a.Actor = m.actors.find(done.Seq, done.Group)
			}
			m.events.Acted(a)
		}
	}
	for i, r := range results {
		if b := &e.Batches[i]; b.Origin == m.self && r.Outcome == fsm.Applied {
			m.actors.forget(b.Seq)
		}
	}
}
