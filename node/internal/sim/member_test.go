package sim

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/node"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/sim/virtual"
	"github.com/trivetdb/trivet/node/internal/store"
)

// A member is a machine that keeps a node running, as a service manager does.
type member struct {
	*virtual.Machine
	cluster *cluster
	number  int // in the order in which the members were added, from 0
	config  node.Config
	size    hostSize
	quit    context.CancelFunc // ends the member for good
	spoiled atomic.Bool        // a fault has damaged its data

	mu        sync.Mutex
	process   *process
	downUntil time.Time
	id        string // of the data on its disk; "" for none
	forfeit   string // the ID of data that the node has a reason to give up
}

const (
	restartAfter = 50 * time.Millisecond
	stopWithin   = 10 * time.Second
)

// supervise starts one process after the other until ctx ends.
func (m *member) supervise(ctx context.Context) {
	for life := 1; sleep(ctx, restartAfter); {
		m.mu.Lock()
		if time.Now().Before(m.downUntil) {
			m.mu.Unlock()
			continue
		}
		p := m.newProcess(life)
		m.process = p
		m.mu.Unlock()
		life++

		m.cluster.tasks.Go(func() { m.run(p) })
		select {
		case <-p.Ended():
		case <-ctx.Done():
			p.Kill()
		}
	}
}

// run does for a process what trivet serve does.
func (m *member) run(p *process) {
	defer p.Kill()
	config := m.config
	config.Host, config.Network, config.Clock, config.Log = p.Host, p.Network, p.Clock, slog.New(logHandler{process: p})
	p.Host.DataMemory, p.Host.ColdSegmentSize = m.size.DataMemory, m.size.ColdSegmentSize
	p.note(kindRun, "starts")
	n, err := node.Open(config)
	if err != nil {
		m.failed(p, err, errors.Is(err, syscall.ENOSPC))
		m.keepDown(time.Second)
		return
	}
	p.node.Store(n)
	select {
	case <-p.Ended():
		n.Kill()
	case err := <-n.Fatal():
		m.failed(p, err, errors.Is(err, node.ErrRenew) || errors.Is(err, syscall.ENOSPC))
		n.Kill()
	case <-p.stop:
		ctx, cancel := context.WithTimeout(context.Background(), stopWithin)
		defer cancel()
		go func() { // a node that is stopping still answers its leader, and may find that it has outgrown its disk
			select {
			case err := <-n.Fatal():
				if errors.Is(err, consensus.ErrOutgrown) {
					p.note(kindRun, "while stopping: %v", err)
					m.allowForfeit()
				}
			case <-ctx.Done():
			}
		}()
		p.note(kindRun, "has stopped: %v", n.Close(ctx))
	}
}

// failed judges the error with which a process ends. It may find damage only where a fault has made some.
func (m *member) failed(p *process, err error, expected bool) {
	if p.alive() && errors.Is(err, consensus.ErrOutgrown) {
		m.allowForfeit()
	}
	switch {
	case !p.alive():
	case expected && (!errors.Is(err, store.ErrDamaged) || m.spoiled.Load()):
		p.note(kindRun, "exits: %v", err)
	default:
		m.cluster.trace.violate("a node fails: %s: %v", p.name, err)
	}
}

// allowForfeit lets the node give up the data that it has now.
func (m *member) allowForfeit() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.forfeit = m.id
}

// identified checks that a node keeps its data. One that sets them aside gets a new ID.
func (m *member) identified(id string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.id != "" && m.id != id && m.id != m.forfeit {
		m.cluster.trace.violate("a node gives up its data: %s has become %s", m.id, id)
	}
	m.id = id
}

// running returns the node, or nil if it is down or still starting.
func (m *member) running() *node.Node {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.process == nil || !m.process.alive() {
		return nil
	}
	return m.process.node.Load()
}

// keepDown has the next process start no sooner than after a time.
func (m *member) keepDown(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.downUntil = time.Now().Add(d)
}

// end ends the current process in some way, and keeps the member down for a time. It does not block.
func (m *member) end(how func(*process), down time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.downUntil = time.Now().Add(down)
	if m.process != nil {
		how(m.process)
	}
}

func kill(p *process)      { p.Kill() }
func losePower(p *process) { p.LosePower() }

func stop(p *process) {
	select {
	case p.stop <- struct{}{}:
	default:
	}
}

// replaceDisk kills the process and loses all its data.
func (m *member) replaceDisk(down time.Duration) {
	m.end(func(*process) {
		m.ReplaceDisk()
		m.id = ""
	}, down)
}

// sleep reports whether the time has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

// isRemoved reports whether the node knows that an operator has removed it.
func (m *member) isRemoved() bool {
	n := m.running()
	return n != nil && n.Status().Removed
}
