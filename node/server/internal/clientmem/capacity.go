package clientmem

import (
	"math"
	"slices"
	"sync/atomic"

	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/counters"
)

const (
	// ConnBytes is what a connection takes outside the heap: its goroutine, and the kernel's socket.
	ConnBytes = 12 << 10
	// jointShare is the 32nds of the memory that the heap and the connections may take together.
	jointShare = 26
	// assuredShare is the 32nds that connections get in any case.
	assuredShare = 1
	// usualGaps is the 32nds that the levels of the heap leave for its gaps.
	usualGaps = 2
	// fewIdle connections free next to nothing. Beside thousands that are sending, they are those of workers between two requests.
	fewIdle = 50
)

// A capacity gives connections the memory that the heap leaves, since ten thousand of them take a third of a small node.
// Its methods may be called concurrently.
type capacity struct {
	gauge         pressure.Gauge
	gaps, clients atomic.Int64 // when they were last measured
	admitted      atomic.Int64 // the most clients that have fitted, since some were last closed
	rejected      reminder
}

// fit returns how many connections the node has memory for.
func (c *capacity) fit() int {
	if c.gauge.Heap == nil {
		return math.MaxInt32
	}
	part := c.gauge.Memory / 32
	return int(min(max(part*jointShare-c.gauge.Read().Live-c.gaps.Load(), part*assuredShare)/ConnBytes, math.MaxInt32))
}

// MaxConns returns how many connections there may be, given so many now. A worker may need a new one to put its job back, also
// while the heap is large for a moment. So its host may keep what has fitted before, as far as endSurplus does, and a few more.
func (p *Pool) MaxConns(clients int, ofWorker func() bool) int {
	const few = 128
	c := &p.capacity
	fit := c.fit()
	if clients < fit {
		c.admitted.Store(max(c.admitted.Load(), int64(clients)))
	} else if ofWorker() {
		return min(max(fit, int(c.admitted.Load()))+few, fit+int(c.gauge.Memory/32/ConnBytes))
	}
	return fit
}

// Rejected is called for a connection that was one too many. It logs if memory was the reason, and not maxClients.
func (p *Pool) Rejected(maxClients int) {
	if fit := p.capacity.fit(); fit < maxClients && p.capacity.rejected.due() {
		p.cfg.Log.Warn("rejecting connections, because this node has no memory for more; give it more, or connect fewer clients", "fit", fit)
	}
}

// pressure is the level of the heap, or a higher one if gaps and connections take more than usual.
func (c *capacity) pressure() int { return int(c.gauge.LevelOf(c.used())) }

// used returns the bytes that pressure goes by.
func (c *capacity) used() int64 {
	beside := c.gaps.Load() + c.clients.Load()*ConnBytes - c.gauge.Memory/32*usualGaps
	return c.gauge.Read().Live + max(beside, 0)
}

// endSurplus closes idle connections once the heap has grown into their memory. Blocked clients go first,
// since they hold no job, and the newest of each kind.
func (c *capacity) endSurplus(conns *client.Registry) {
	clients := conns.Total()
	c.clients.Store(int64(clients))
	if c.gauge.Gaps != nil {
		c.gaps.Store(c.gauge.Gaps())
	}
	fit := c.fit()
	if varies := c.gauge.Memory/32 + 2*conns.Budget.Bytes(); int64(clients-fit)*ConnBytes <= varies {
		return
	}
	open := slices.DeleteFunc(conns.List(), func(conn *client.Conn) bool { return conn.Usage.Ended() })
	surplus := len(open) - fit
	idle := slices.DeleteFunc(open, func(conn *client.Conn) bool { return !isIdle(conn) })
	if len(idle) < min(surplus, fewIdle) {
		return
	}
	ended := 0
	for _, blocked := range []bool{true, false} {
		for _, conn := range slices.Backward(idle) {
			if ended < surplus && (conn.Blocked.Load() != nil) == blocked && isIdle(conn) && conn.Usage.End() {
				ended++
				conn.Out.GiveUp()
			}
		}
	}
	if ended > 0 {
		c.admitted.Store(0)
		conns.Counts.Ended[counters.EndedByMemory].Add(uint64(ended))
		conns.Log.Warn("closed idle connections, because this node has no memory for so many; give it more, or connect fewer clients", "closed", ended, "fit", fit)
	}
}

// isIdle reports whether a client is blocked or between two requests, and may be closed.
func isIdle(conn *client.Conn) bool {
	return (conn.Blocked.Load() != nil || conn.Gauges.Idle.Load() != 0) && conn.Usage.Total() == 0 && !conn.Exempt()
}
