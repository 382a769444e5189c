package catalog

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Client asks a server's Catalog. If there is none, as in Redis, it scans all keys and remembers the names
// for a while. It may be used by many goroutines, but only for one user.
type Client struct {
	looking sync.Mutex // guards the next four
	scan    scan       // one that has run out of time goes on at the next call
	index   *index
	next    time.Time // when to scan again
	failed  error     // of the last scan

	stale atomic.Bool
}

// How long a Client remembers, and how much longer than it took to find them.
const (
	MinRemembered = 10 * time.Second
	patience      = 50
)

// Forget makes the next call look for queues again.
func (f *Client) Forget() { f.stale.Store(true) }

func (f *Client) Ask(c *wire.Client, q Question) (answer, error) {
	for {
		v, err := c.Call(append([]any{"QUEUE", "LIST"}, q.options()...)...)
		reply, isList := v.([]any)
		if found, ok := decodeAnswer(reply); ok || wire.Fatal(err) {
			return found, err
		}
		if !isList || len(reply) > 0 { // otherwise the node is still scanning
			return f.Scan(c, q)
		}
	}
}

// Scan scans all keys, unless that was done lately.
func (f *Client) Scan(c *wire.Client, q Question) (answer, error) {
	f.looking.Lock()
	defer f.looking.Unlock()
	if began := time.Now(); f.stale.Swap(false) || !began.Before(f.next) {
		if f.index == nil || f.scan.done() || f.failed != nil {
			f.index, f.scan, f.failed = newIndex(), scan{}, nil
		}
		for v := f.index.visit(c); !f.scan.done() && f.failed == nil; {
			f.failed = f.scan.step(v, nil)
		}
		if err := c.Context.Err(); err != nil && f.failed != nil {
			f.failed, f.next = nil, began
			return answer{}, err
		}
		pause := patience * time.Since(began)
		if f.failed == nil {
			pause = max(pause, MinRemembered)
		}
		f.next = time.Now().Add(pause)
	}
	if f.failed != nil {
		return answer{}, f.failed
	}
	v := f.index.visit(c)
	found := v.answer(q)
	return found, v.err
}
