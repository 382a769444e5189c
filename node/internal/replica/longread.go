package replica

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// A read that takes longer than this, or more steps, starts again on a fork of the state. A fork costs each
// part of the data a copy at its next write, so short reads are better off under the lock.
const (
	longRead      = 5 * time.Millisecond
	longReadSteps = 1 << 20
)

// read answers a request from the state as it is. Seen runs before the lock is released, so CLIENT
// TRACKING knows of the read before an entry can change the keys. That is why such a read never forks.
func (m *machine) read(r *fsm.Request) (v resp.Value, err error) {
	defer onStorageFault(func(error) { err = errBroken }) // the store has asked for a restart
	r.Faulty, r.Allocating, r.Yields = m.panicked, m.allocating, true
	if r.Command.RunsScript() {
		r.Interpreter = interpreters.Get().(*fsm.Interpreter)
		defer interpreters.Put(r.Interpreter)
	}
	if v, err = m.readLong(r); !same(v, fsm.Crowded) {
		return v, err
	}
	m.evictor.yield()
	r.Yields = false
	return m.readLong(r)
}

// interpreters are shared by the reads and dry runs of all clients.
var interpreters = sync.Pool{New: func() any { return new(fsm.Interpreter) }}

func (m *machine) readLong(r *fsm.Request) (v resp.Value, err error) {
	if r.Command.Flags&spec.Fast != 0 || r.Seen != nil {
		return m.readLocked(r)
	}
	r.Interrupter = new(impatient)
	if v, err = m.readLocked(r); !interrupted(v) {
		return v, err
	}
	if v, err = m.readForked(r); !interrupted(v) {
		return v, err
	}
	if m.stopping() {
		return resp.Nil, errStopping
	}
	r.Interrupter = nil // the node has no memory or disk space for a fork
	return m.readLocked(r)
}

func same(v, failure resp.Value) bool { return v.Kind == resp.Error && v.Str == failure.Str }

func interrupted(v resp.Value) bool { return same(v, fsm.Interrupted) }

// readLocked holds entries back while it reads.
func (m *machine) readLocked(r *fsm.Request) (resp.Value, error) {
	if r.Command.Flags&spec.Fast != 0 {
		m.mu.RLock()
		defer m.mu.RUnlock()
	} else {
		m.mu.RLockLong()
		defer m.mu.RUnlockLong()
		if m.compute != nil && len(r.Args) > 1 {
			m.compute(r.Args[1], m.reported)
		}
	}
	if m.broken {
		return resp.Nil, errBroken
	}
	if r.Progress = m.reported; r.Seen != nil {
		defer r.Seen()
	}
	if r.Notices != nil || !m.state.Settings().Misses() {
		return m.state.Read(*r), nil
	}
	return m.readNoticed(m.state.Read, *r), nil
}

// readForked reads from a fork, until that is cancelled or the node stops.
func (m *machine) readForked(r *fsm.Request) (resp.Value, error) {
	fork, err := m.fork()
	if err != nil {
		return resp.Nil, err
	}
	end := &cancellable{m: m}
	defer m.views.Read(func() { end.cancelled.Store(true) })()
	defer fork.Release()
	r.Interrupter, r.Progress = end, func(int) { m.governor.relief.PaceWork() }
	if r.Notices != nil {
		return fork.Read(*r), nil
	}
	return m.readNoticed(fork.Read, *r), nil
}

func (m *machine) fork() (*fsm.Fork, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.broken {
		return nil, errBroken
	}
	return m.state.Fork(), nil
}

// readNoticed tells subscribers of the keys that a read has missed.
func (m *machine) readNoticed(read func(fsm.Request) resp.Value, r fsm.Request) resp.Value {
	var missed []fsm.Message
	r.Notices = &missed
	v := read(r)
	if len(missed) > 0 {
		m.events.Deliver(missed)
	}
	return v
}

// An impatient interrupts a read that turns out to be long. Most end before it is first asked, and read no clock.
type impatient struct{ since time.Time }

// Interrupts implements fsm.Interrupter.
func (p *impatient) Interrupts(steps int) bool {
	if p.since.IsZero() {
		p.since = time.Now()
	}
	return steps > longReadSteps || time.Since(p.since) > longRead
}

// A cancellable interrupts a read whose fork has to go.
type cancellable struct {
	m         *machine
	cancelled atomic.Bool
}

// Interrupts implements fsm.Interrupter.
func (c *cancellable) Interrupts(int) bool { return c.cancelled.Load() || c.m.stopping() }
