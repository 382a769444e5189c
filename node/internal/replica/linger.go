package replica

import (
	"runtime"
	"time"
)

// A log entry costs the cluster as much as twenty small requests do. So a batch lingers for the
// sessions that were just answered, which would otherwise fall into two halves that alternate.

const (
	// lingerStep ends the wait if no write arrives within it.
	lingerStep = 600 * time.Microsecond
	// lingerSteps is how many steps a batch waits at most.
	lingerSteps = 4
	// maxBackoff is the most batches that go without lingering, after waits that were in vain.
	maxBackoff = 64
)

// An expectation is what the next batch lingers for. The queue's lock guards it.
type expectation struct {
	writers int // sessions that were answered, less the writes since
	// Clients that think between their writes are not worth a wait. So after one in vain, skip
	// batches go without, twice as many each time.
	backoff, skip int
}

// expect counts writes that are about to be answered.
func (q *writeQueue) expect(writes []*write) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.expected.skip > 0 {
		q.expected.skip--
		return
	}
	for _, w := range writes {
		if !w.group.Rides {
			q.expected.writers++
		}
	}
}

// isComplete reports whether the queue has what a batch lingers for. The caller holds mu.
func (q *writeQueue) isComplete() bool {
	return q.expected.writers <= len(q.writes)/16 || q.bytes >= maxEntry
}

// linger waits for the writes that are about to arrive.
func (q *writeQueue) linger() {
	q.mu.Lock()
	defer q.mu.Unlock()
	e := &q.expected
	if len(q.writes)+e.writers <= 1 && (!q.due || e.writers == 0) {
		return // a lone client, whose next write no piggyback would get ahead of
	}
	expectedWriters := e.writers > 0
	for steps := 0; !q.isComplete() && steps < lingerSteps; steps++ {
		before := len(q.writes)
		select {
		case <-q.complete: // left over from an earlier wait
		default:
		}
		q.mu.Unlock()
		runtime.Gosched() // the sessions send their replies first
		select {
		case <-q.complete:
		case <-time.After(lingerStep):
		}
		q.mu.Lock()
		// In an idle process a timer fires late, by more than a step.
		if n := len(q.writes); n <= before || time.Since(q.writes[n-1].queued) >= lingerStep {
			break
		}
	}
	switch {
	case !expectedWriters:
	case q.isComplete():
		e.backoff /= 2
	default:
		e.writers, e.skip, e.backoff = 0, e.backoff, min(2*e.backoff+1, maxBackoff)
	}
}
