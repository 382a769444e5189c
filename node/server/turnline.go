package server

import (
	"sync"
	"time"

	"github.com/trivetdb/trivet/node/internal/task"
)

// maxTurnWait is how long a woken client waits for those that were woken before it.
const maxTurnWait = 100 * time.Millisecond

// A turnLine has the node's woken clients queue their pops in the order in which they were woken. Their
// sessions would otherwise race, and a later client could get an earlier element.
type turnLine struct {
	mu   sync.Mutex
	last *turnPlace
}

// A turnPlace is a blocked client's place in a turnLine. Its methods may be called from any goroutine.
type turnPlace struct {
	line  *turnLine
	first chan struct{} // is signalled when nobody is ahead any more

	// guarded by line.mu
	inLine     bool
	ended      bool // a late turn must not put it back
	prev, next *turnPlace
}

// join goes to the end of the line, unless the client is in it.
func (p *turnPlace) join() {
	l := p.line
	l.mu.Lock()
	defer l.mu.Unlock()
	if p.inLine || p.ended {
		return
	}
	if p.inLine, p.prev = true, l.last; p.prev != nil {
		p.prev.next = p
	}
	l.last = p
}

// await returns once nobody is ahead, or after maxTurnWait.
func (p *turnPlace) await() {
	if !p.behind() {
		return
	}
	timeout := time.NewTimer(maxTurnWait)
	defer timeout.Stop()
	for p.behind() {
		select {
		case <-p.first:
		case <-timeout.C:
			p.overtake()
		}
	}
}

func (p *turnPlace) behind() bool {
	p.line.mu.Lock()
	defer p.line.mu.Unlock()
	return p.prev != nil
}

// overtake takes all who are ahead out of the line, so that nobody else waits for them.
func (p *turnPlace) overtake() {
	p.line.mu.Lock()
	defer p.line.mu.Unlock()
	for p.prev != nil {
		p.prev.unlink()
	}
}

// Leave lets the next client go ahead. It does nothing outside the line.
func (p *turnPlace) Leave() {
	p.line.mu.Lock()
	defer p.line.mu.Unlock()
	if p.inLine {
		p.unlink()
	}
}

// end is Leave for good.
func (p *turnPlace) end() {
	p.line.mu.Lock()
	defer p.line.mu.Unlock()
	if p.ended = true; p.inLine {
		p.unlink()
	}
}

// unlink needs the lock.
func (p *turnPlace) unlink() {
	prev, next := p.prev, p.next
	p.inLine, p.prev, p.next = false, nil, nil
	if prev != nil {
		prev.next = next
	}
	if next == nil {
		p.line.last = prev
		return
	}
	if next.prev = prev; prev == nil {
		task.Signal(next.first)
	}
}
