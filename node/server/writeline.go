package server

import (
	"context"
	"sync"
	"time"

	"github.com/trivetdb/trivet/node/internal/task"
)

const (
	lineBytes  = 256 << 10       // from which a write counts in the writeLine
	shortLine  = time.Second     // a wait that no library's timeout minds
	longestGap = 2 * time.Second // between two pops, since a write may be waiting for the space that they free
)

// A writeLine has the large writes of workers that are under way. A full node is slow at those, and a library drops a
// retry that times out. So while the line is long, such workers wait before they take a job, where waiting loses nothing.
type writeLine struct {
	mu     sync.Mutex
	length int
	moved  time.Time     // when the line began, or a write last left it
	each   time.Duration // the moving average of the time between those
	popped time.Time
}

func (l *writeLine) join() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.length++; l.length == 1 {
		l.moved = time.Now()
	}
}

func (l *writeLine) leave() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.length--
	l.each, l.moved = (3*l.each+min(time.Since(l.moved), longestGap))/4, time.Now()
}

// admits spaces pops as the writes are, or all who have waited would join the line at once.
func (l *writeLine) admits() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	gap := time.Since(l.popped)
	idle := l.length == 0 && time.Since(l.moved) > longestGap
	if !idle && gap < longestGap && (gap < l.each || time.Duration(l.length)*l.each > shortLine) {
		return false
	}
	l.popped = time.Now()
	return true
}

// await reports whether a pop may go on before the context ends.
func (l *writeLine) await(ctx context.Context) bool {
	for !l.admits() {
		if task.Sleep(ctx, popGatePoll/4) != nil {
			return false
		}
	}
	return true
}

// A linePlace is a connection's part in the writeLine.
type linePlace struct {
	line *writeLine // nil unless it is in it
	pops int        // since it last was
}

// paced reports whether the next pop follows the line. A pool's connection does not carry the write of each job that it
// takes, and a new one may replace one that has timed out.
func (p *linePlace) paced() bool { return p.pops < 3 }

func (p *linePlace) join(l *writeLine) {
	if p.line == nil {
		p.line, p.pops = l, 0
		l.join()
	}
}

func (p *linePlace) leave() {
	if p.line != nil {
		p.line.leave()
		p.line = nil
	}
}
