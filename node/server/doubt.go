package server

import (
	"sync"
	"time"
)

// A task of huey whose connection is new adds other tasks exactly as a producer does, and is dropped if one is refused.
// So a full cluster takes such pushes for a worker's, unless it has seen a producer on that host.

const (
	maxSubtasks = 32 << 20 // bytes from one connection: half of a small node's headroom
	maxDoubt    = 4 << 20  // bytes from all hosts that have producers too
	proofTime   = time.Minute
)

// A doubt counts up to maxDoubt. Workers clear their part with their next pop or result, so only producers use it up.
type doubt struct {
	mu    sync.Mutex
	bytes int
}

func (d *doubt) take(bytes int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.bytes+bytes > maxDoubt {
		return false
	}
	d.bytes += bytes
	return true
}

func (d *doubt) clear(bytes int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.bytes = max(d.bytes-bytes, 0)
}

// hueyPushes describes those of a connection that has not proved to be a worker's.
type hueyPushes struct {
	since   time.Time // the first while there was space, or no worker on the host
	bytes   int       // of the others
	doubted int       // of those, in the server's doubt
}

// producerName is the client's host in workerHosts, if it has a producer.
func (c *sender) producerName() string { return "producer/" + c.host }

// mayBeSubtask learns from a push to a queue of huey's, and reports whether it gets the benefit of the doubt.
func (c *sender) mayBeSubtask(args [][]byte) bool {
	p, scarce := &c.huey, c.srv.scarce()
	if !scarce {
		c.srv.doubt.clear(maxDoubt)
	}
	if !scarce || !c.besideWorker() {
		if p.since.IsZero() {
			p.since = time.Now()
		} else if time.Since(p.since) > proofTime {
			c.srv.workers.touch(c.producerName())
		}
		return false
	}
	bytes := 0
	for _, arg := range args {
		bytes += len(arg)
	}
	if p.bytes += bytes; p.since.IsZero() && p.bytes <= maxSubtasks && !c.srv.workers.has(c.producerName()) {
		return true
	}
	if c.srv.workers.touch(c.producerName()); !c.srv.doubt.take(bytes) {
		return false
	}
	p.doubted += bytes
	return true
}
