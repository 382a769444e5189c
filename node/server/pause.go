package server

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

var pauseCode = code{
	"CLIENT|PAUSE":   everywhere(clientPause, first),
	"CLIENT|UNPAUSE": everywhere(clientUnpause, first),
}

// A pause (CLIENT PAUSE) holds back the commands of this node's clients, except for CLIENT
// UNPAUSE. The command begins one on each node. The log goes on. All methods may be called
// from many goroutines. On is there to be read without the lock, by every command.
type pause struct {
	on    atomic.Bool
	mu    sync.Mutex
	all   bool              // commands, not only writes
	until time.Time         // its end; in the past for no pause
	held  map[*blocked]bool // sessions that end wakes

	begun   int  // how often begin was called
	watched bool // watch is running
}

// begin starts a pause, or extends the one that is on. It never shortens it, nor limits it
// to writes.
func (p *pause) begin(until time.Time, all bool) {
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
	p.on.Store(true)
}

// watchEvery is how often a paused node asks whether the others still are.
const watchEvery = time.Second

// watch ends the pause once it has ended on all other nodes, since a node that stalls or is cut off misses
// CLIENT UNPAUSE. It returns with the pause, or at once if it is running already.
func (p *pause) watch(ctx context.Context, endedElsewhere func() bool) {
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

func (p *pause) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endLocked()
}

func (p *pause) endLocked() {
	p.on.Store(false)
	if p.all = false; time.Now().Before(p.until) {
		p.until = time.Now()
	}
	for b := range p.held {
		b.notify(turn)
	}
}

// hold makes b wait for the end of the pause, and reports whether there is one for such a
// command.
func (p *pause) hold(b *blocked, writes bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !time.Now().Before(p.until) {
		p.on.Store(false)
		return false
	}
	if !p.all && !writes {
		return false
	}
	if p.held == nil {
		p.held = map[*blocked]bool{}
	}
	b.until = p.until
	p.held[b] = true
	return true
}

// admits reports whether a blocked client may take what it waits for. Writes that were under way
// when the pause began, and jobs that return, still wake clients.
func (p *pause) admits(b *blocked) bool {
	b.writing.Store(true) // first, so that a pause that begins now sees it
	if p.on.Load() {
		_, rest := p.left()
		b.writing.Store(rest == 0)
	}
	return b.writing.Load()
}

// missed reports whether a blocked client was admitted just before the pause. It does not show as
// blocked, so that a cutover expects it to get a job.
func (p *pause) missed(b *blocked) bool { return p.on.Load() && b.writing.Load() }

// evicts reports whether a client that connected at some time is disconnected instead of getting an error reply: if
// that is READONLY, and the client has been through a pause. A cutover disconnects all clients before it ends its
// pause, but a node that stalls misses that. The error would cost workers their jobs, and keep them at this node.
func (p *pause) evicts(connected time.Time, reply string) bool {
	if !strings.Contains(reply, fsm.ErrReadOnly.Str) {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return connected.Before(p.until)
}

// left returns what is paused, as INFO names it, and for how long.
func (p *pause) left() (actions string, rest time.Duration) {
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

// release forgets a session whose wait is over, however it ended.
func (p *pause) release(b *blocked) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.held, b)
}

// holdBack blocks a command during a pause. It returns the arguments, which are copies
// after a wait. CLIENT UNBLOCK does not end such a wait.
func (s *session) holdBack(r *command.Row, args [][]byte) ([][]byte, error) {
	p := &s.srv.pause
	if !p.on.Load() || r.Name == "CLIENT|UNPAUSE" {
		return args, nil
	}
	writes := s.mayReplicate(r, args) || r.Name == "EXEC" && s.tx.spooled.commands > 0
	for _, q := range s.tx.queue {
		writes = writes || r.Name == "EXEC" && s.mayReplicate(q.row, q.args)
	}
	for waited := false; ; waited = true {
		b := newBlocked(s)
		b.firm = true
		if !p.hold(b, writes) {
			return args, nil
		}
		if !waited {
			args = s.call.keep(args)
		}
		err := s.submit()
		if err == nil {
			_, err = s.waitFor(b)
		}
		p.release(b)
		if err != nil {
			return args, err
		}
	}
}

var scriptReads = fsm.Lookup("SCRIPT|READS")

// mayReplicate reports whether a pause of writes applies to a command: those that Redis may
// send to its replicas. A script counts as a write unless it declares that it does not
// write.
func (s *session) mayReplicate(r *command.Row, args [][]byte) bool {
	switch {
	case r.RunsLua() && r.Flags&spec.Logged != 0:
		req := fsm.Request{Command: scriptReads, Args: [][]byte{nil, []byte(r.Name), args[1]}}
		v, err := s.srv.opts.Backend.Read(s.ctx, req, false)
		return err != nil || v.Int == 0
	case r.Flags&spec.MayReplicate != 0:
		return true
	}
	return r.Flags&spec.Write != 0
}

func clientPause(s *session, args [][]byte) resp.Value {
	all := true
	switch {
	case len(args) > 4:
		return reply.SubcommandSyntax(args)
	case len(args) == 4 && resp.Is(args[3], "WRITE"):
		all = false
	case len(args) == 4 && !resp.Is(args[3], "ALL"):
		return errPauseMode
	}
	timeout, fail := parseTimeout(args[2])
	if fail.IsError() {
		return fail
	}
	s.srv.pause.begin(time.Now().Add(min(time.Duration(timeout), time.Duration(forever.Milliseconds()))*time.Millisecond), all)
	srv := s.srv
	go srv.pause.watch(srv.ctx, func() bool {
		others, silent := srv.otherCounts()
		return silent == 0 && len(others) > 0 && unpausedIn(others) == len(others)
	})
	return resp.OK
}

func clientUnpause(s *session, _ [][]byte) resp.Value {
	s.srv.pause.end()
	return resp.OK
}

var (
	errPauseMode       = resp.Err("ERR CLIENT PAUSE mode must be WRITE or ALL")
	errTimeoutInteger  = resp.Err("ERR timeout is not an integer or out of range")
	errTimeoutNegative = resp.Err("ERR timeout is negative")
)

// parseTimeout reads a timeout in milliseconds.
func parseTimeout(arg []byte) (int64, resp.Value) {
	n, ok := num.Parse(arg)
	switch {
	case !ok:
		return 0, errTimeoutInteger
	case n < 0:
		return 0, errTimeoutNegative
	}
	return n, resp.Nil
}
