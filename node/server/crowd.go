package server

import (
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/counters"
)

// Connections get the memory that the heap leaves, since ten thousand of them take a third of a small node.

const (
	// clientStack is what a connection takes outside the heap: its goroutine, and the kernel's socket.
	clientStack = 12 << 10
	// crowdShare is the 32nds of the memory that the heap and the connections may take together.
	crowdShare = 26
	// assuredShare is the 32nds that connections get in any case.
	assuredShare = 1
	// usualGaps is the 32nds that the levels of the heap leave for its gaps.
	usualGaps = 2
)

// A crowd knows how much memory is left for clients. Its methods may be called concurrently.
type crowd struct {
	gauge         pressure.Gauge
	gaps, clients atomic.Int64 // when they were last measured
	admitted      atomic.Int64 // the most clients that have fitted, since some were last closed
	reminder
}

// A reminder paces a line in the log. It may be used concurrently.
type reminder struct{ minute atomic.Int64 }

// remind reports true once a minute.
func (r *reminder) remind() bool {
	minute := time.Now().Unix() / 60
	return r.minute.Swap(minute) != minute
}

func (c *crowd) measure(clients int) {
	if c.clients.Store(int64(clients)); c.gauge.Gaps != nil {
		c.gaps.Store(c.gauge.Gaps())
	}
}

// fit returns how many connections the node has memory for.
func (c *crowd) fit() int {
	if c.gauge.Heap == nil {
		return math.MaxInt32
	}
	part := c.gauge.Memory / 32
	return int(min(max(part*crowdShare-c.gauge.Read().Live-c.gaps.Load(), part*assuredShare)/clientStack, math.MaxInt32))
}

// room returns how many connections there may be, given so many now. A worker may need a new one to put its job back, also
// while the heap is large for a moment. So its host may keep what has fitted before, as far as endSurplusClients does, and a few more.
func (c *crowd) room(clients int, ofWorker func() bool) int {
	const few = 128
	fit := c.fit()
	if clients < fit {
		c.admitted.Store(max(c.admitted.Load(), int64(clients)))
	} else if ofWorker() {
		return min(max(fit, int(c.admitted.Load()))+few, fit+int(c.gauge.Memory/32/clientStack))
	}
	return fit
}

// pressure is the level of the heap, or a higher one if gaps and connections take more than usual.
func (c *crowd) pressure() int {
	beside := c.gaps.Load() + c.clients.Load()*clientStack - c.gauge.Memory/32*usualGaps
	return int(c.gauge.LevelOf(c.gauge.Read().Live + max(beside, 0)))
}

// fewIdle connections free next to nothing. Beside a crowd that is sending, they are those of workers between two requests.
const fewIdle = 50

// endSurplusClients closes idle connections once the heap has grown into their memory. Blocked clients go first,
// since they hold no job, and the newest of each kind.
func (s *Server) endSurplusClients() {
	clients := s.conns.Total()
	s.crowd.measure(clients)
	fit := s.crowd.fit()
	if varies := s.crowd.gauge.Memory/32 + 2*s.usage.Bytes(); int64(clients-fit)*clientStack <= varies {
		return
	}
	sessions := slices.DeleteFunc(s.conns.List(), func(se *client.Conn) bool { return se.Usage.Ended() })
	surplus, ended := len(sessions)-fit, 0
	sessions = slices.DeleteFunc(sessions, func(se *client.Conn) bool {
		return se.Blocked.Load() == nil && se.Gauges.Idle.Load() == 0 || se.Usage.Total() > 0 || se.Exempt()
	})
	if len(sessions) < min(surplus, fewIdle) {
		return
	}
	for _, blocked := range []bool{true, false} {
		for _, se := range slices.Backward(sessions) {
			waits := se.Blocked.Load() != nil
			if ended < surplus && waits == blocked && (waits || se.Gauges.Idle.Load() != 0) && se.Usage.Total() == 0 && se.Usage.End() {
				ended++
				se.Out.GiveUp()
			}
		}
	}
	if ended > 0 {
		s.crowd.admitted.Store(0)
		s.counts.Ended[counters.EndedByMemory].Add(uint64(ended))
		s.log.Warn("closed idle connections, because this node has no memory for so many; give it more, or connect fewer clients", "closed", ended, "fit", fit)
	}
}
