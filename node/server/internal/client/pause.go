package client

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// A Pause (CLIENT PAUSE) holds back the commands of this node's clients, except for CLIENT
// UNPAUSE. The command begins one on each node. The log goes on. All methods may be called
// from many goroutines. On is there to be read without the lock, by every command.
type Pause struct {
	On    atomic.Bool
	mu    sync.Mutex
	all   bool           // commands, not only writes
	until time.Time      // its end; in the past for no pause
	held  map[*Wait]bool // sessions that end wakes

	begun   int  // how often begin was called
	watched bool // watch is running
}

// begin starts a pause, or extends the one that is on. It never shortens it, nor limits it
// to writes.
func (p *Pause) begin(until time.Time, all bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Now().After(p.until) {
		p.all = false
	}
	if until.After(p.until) {
		p.until = until
	}
	p.all = p.all || all
	p.begun++
	p.On.Store(true)
}

// watchEvery is how often a paused node asks whether the others still are.
const watchEvery = time.Second

// watch ends the pause once it has ended on all other nodes, since a node that stalls or is cut off misses
// CLIENT UNPAUSE. It returns with the pause, or at once if it is running already.
func (p *Pause) watch(ctx context.Context, endedElsewhere func() bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.watched {
		return
	}
	for p.watched = true; ctx.Err() == nil && time.Now().Before(p.until); {
		begun := p.begun
		p.mu.Unlock()
		ended := task.Sleep(ctx, watchEvery) == nil && endedElsewhere()
		p.mu.Lock()
		if ended && p.begun == begun { // a new pause may not have reached the others yet
			p.endLocked()
		}
	}
	p.watched = false
}

// End ends the pause, and wakes those that it holds back.
func (p *Pause) End() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endLocked()
}

func (p *Pause) endLocked() {
	p.On.Store(false)
	if p.all = false; time.Now().Before(p.until) {
		p.until = time.Now()
	}
	for b := range p.held {
		b.Notify(Turn)
	}
}

// Hold makes b wait for the end of the pause, and reports whether there is one for such a
// command.
func (p *Pause) Hold(b *Wait, writes bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !time.Now().Before(p.until) {
		p.On.Store(false)
		return false
	}
	if !p.all && !writes {
		return false
	}
	if p.held == nil {
		p.held = map[*Wait]bool{}
	}
	b.Until = p.until
	p.held[b] = true
	return true
}

// Admits reports whether a blocked client may take what it waits for. Writes that were under way
// when the pause began, and jobs that return, still wake clients.
func (p *Pause) Admits(b *Wait) bool {
	b.Writing.Store(true) // first, so that a pause that begins now sees it
	admits := !p.Lasts()
	b.Writing.Store(admits)
	return admits
}

// Lasts reports whether there is a pause.
func (p *Pause) Lasts() bool {
	if !p.On.Load() {
		return false
	}
	_, rest := p.Left()
	return rest > 0
}

// missed reports whether a blocked client was admitted just before the pause. It does not show as
// blocked, so that a cutover expects it to get a job.
func (p *Pause) missed(b *Wait) bool { return p.On.Load() && b.Writing.Load() }

// Evicts reports whether a client that connected at some time is disconnected instead of getting an error reply: if
// that is READONLY, and the client has been through a pause. A cutover disconnects all clients before it ends its
// pause, but a node that stalls misses that. The error would cost workers their jobs, and keep them at this node.
func (p *Pause) Evicts(connected time.Time, reply string) bool {
	if !strings.Contains(reply, fsm.ErrReadOnly.Str) {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return connected.Before(p.until)
}

// Left returns what is paused, as INFO names it, and for how long.
func (p *Pause) Left() (actions string, rest time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch rest = time.Until(p.until); {
	case rest <= 0:
		return "none", 0
	case p.all:
		return "all", rest
	}
	return "write", rest
}

// Release forgets a session whose wait is over, however it ended.
func (p *Pause) Release(b *Wait) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.held, b)
}

func clientPause(c *Conn, args [][]byte) resp.Value {
	all := true
	switch {
	case len(args) > 4:
		return reply.SubcommandSyntax(args)
	case len(args) == 4 && resp.Is(args[3], "WRITE"):
		all = false
	case len(args) == 4 && !resp.Is(args[3], "ALL"):
		return errPauseMode
	}
	timeout, fail := ParseTimeout(args[2])
	if fail.IsError() {
		return fail
	}
	c.all.Pause.begin(time.Now().Add(min(time.Duration(timeout), time.Duration(Forever.Milliseconds()))*time.Millisecond), all)
	c.all.recallWaiters()
	go c.all.Pause.watch(c.all.Ctx, func() bool {
		others, silent := c.all.elsewhere(c.all.Ctx, askCounts)
		return silent == 0 && len(others) > 0 && unpausedIn(others) == len(others)
	})
	return resp.OK
}

// recallWaiters has the blocked clients end their waits in the state, where a push would serve them in spite of the pause.
// It waits a moment for that. Those that take longer do not show as blocked; see Pause.missed.
func (r *Registry) recallWaiters() {
	const patience, poll = 200 * time.Millisecond, time.Millisecond
	var recalled []*Conn
	for _, c := range r.List() {
		if b := c.Blocked.Load(); b != nil && b.Row != nil {
			b.Notify(Turn)
			recalled = append(recalled, c)
		}
	}
	left := func(c *Conn) bool {
		b := c.Blocked.Load()
		return b == nil || !b.Writing.Load()
	}
	for began := time.Now(); time.Since(began) < patience; time.Sleep(poll) {
		if recalled = slices.DeleteFunc(recalled, left); len(recalled) == 0 {
			return
		}
	}
}

func clientUnpause(c *Conn, _ [][]byte) resp.Value {
	c.all.Pause.End()
	return resp.OK
}

var (
	errPauseMode       = resp.Err("ERR CLIENT PAUSE mode must be WRITE or ALL")
	errTimeoutInteger  = resp.Err("ERR timeout is not an integer or out of range")
	errTimeoutNegative = resp.Err("ERR timeout is negative")
)

// ParseTimeout reads a timeout in milliseconds.
func ParseTimeout(arg []byte) (int64, resp.Value) {
	n, ok := num.Parse(arg)
	switch {
	case !ok:
		return 0, errTimeoutInteger
	case n < 0:
		return 0, errTimeoutNegative
	}
	return n, resp.Nil
}
