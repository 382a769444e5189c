package node

import (
	"runtime"
	"time"
)

// A log entry costs the cluster as much as twenty small requests do. So a batch waits for the
// sessions that were just answered, which would otherwise fall into two halves that alternate,
// and for the pops of the clients that its pushes have woken.

const (
	// companyPause ends the wait if no write comes in it.
	companyPause = 600 * time.Microsecond
	// companyPauses is how many of them a batch waits at most.
	companyPauses = 4
	// maxDoubt is how many batches go without a wait at most, after waits that were in vain.
	maxDoubt = 64
)

// company is whose writes a batch can expect. The proposer's lock guards it.
type company struct {
	away   int // sessions that were answered, less the writes since
	called int // queue length with the pops of all that were woken for pushes in it
	// Clients that think between their writes are not worth a wait. So after one that was in
	// vain some batches go without, twice as many each time.
	doubt, skip int
}

// expect notes writes that are about to be answered.
func (p *proposer) expect(writes []*write) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.skip > 0 {
		p.skip--
		return
	}
	for _, w := range writes {
		if !w.group.Rides {
			p.away++
		}
	}
}

// complete reports whether the queue has what a batch waits for. The caller holds mu.
func (p *proposer) complete() bool {
	return p.away <= len(p.queue)/16 && len(p.queue) >= p.called || p.bytes >= maxEntry
}

// awaitCompany waits for the writes that are about to come.
func (p *proposer) awaitCompany() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.queue)+p.away <= 1 && p.called == 0 {
		return // a lone client
	}
	expected := p.away > 0
	for pauses := 0; !p.complete() && pauses < companyPauses; pauses++ {
		before := len(p.queue)
		select {
		case <-p.arrived: // left over from an earlier wait
		default:
		}
		p.mu.Unlock()
		runtime.Gosched() // the sessions send their replies first
		select {
		case <-p.arrived:
		case <-time.After(companyPause):
		}
		p.mu.Lock()
		// A timer of an idle process is late, by more than a pause.
		if n := len(p.queue); n <= before || time.Since(p.queue[n-1].queued) >= companyPause {
			break
		}
	}
	switch {
	case !expected:
	case p.complete():
		p.doubt /= 2
	default:
		p.away, p.skip, p.doubt = 0, p.doubt, min(2*p.doubt+1, maxDoubt)
	}
}
