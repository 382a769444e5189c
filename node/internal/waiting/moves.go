package waiting

import (
	"context"
	"sync/atomic"

	"github.com/trivetdb/trivet/node/internal/task"
)

// moves follows elements on their way through blocked clients: BLMOVE puts one into another list, where
// somebody else may wait. Redis finishes such a chain before the next command. The dispatcher's mu guards it.
type moves struct {
	count   atomic.Int64       // of trying
	trying  map[*ticket]uint64 // woken tickets in a chain, with the number of the wakeup that began it
	targets map[key]target
}

// A target is a list that woken clients are about to move elements to.
type target struct {
	movers int
	began  uint64 // the newest of their chains
}

func (m *moves) reset() {
	m.trying, m.targets = map[*ticket]uint64{}, map[key]target{}
	m.count.Store(0)
}

// start notes a ticket that was just woken.
func (m *moves) start(t *ticket) {
	from, continues := m.targets[t.woken.queue.key]
	if !continues && t.to == nil {
		return
	}
	began := t.wakeup
	if continues {
		began = from.began
	}
	m.trying[t] = began
	m.count.Add(1)
	if t.to != nil {
		m.targets[*t.to] = target{m.targets[*t.to].movers + 1, began}
	}
}

// stop notes that a ticket has reported back.
func (m *moves) stop(t *ticket) {
	if _, ok := m.trying[t]; !ok {
		return
	}
	delete(m.trying, t)
	m.count.Add(-1)
	if t.to == nil {
		return
	}
	if to := m.targets[*t.to]; to.movers > 1 {
		m.targets[*t.to] = target{to.movers - 1, to.began}
	} else {
		delete(m.targets, *t.to)
	}
}

// Moving reports whether an element is on its way through blocked clients.
func (d *Dispatcher) Moving() bool { return d.moves.count.Load() > 0 }

// WaitMoved returns once the elements that are on their way now have arrived, or ctx ends.
func (d *Dispatcher) WaitMoved(ctx context.Context) {
	d.mu.Lock()
	last := d.wakeups
	d.mu.Unlock()
	for d.moving(last) && task.Sleep(ctx, takenPoll) == nil {
	}
}

// moving reports whether a chain is unfinished that began with a wakeup up to the last.
func (d *Dispatcher) moving(last uint64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, began := range d.moves.trying {
		if began <= last {
			return true
		}
	}
	return false
}
