package server

import (
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/resp"
)

// A write from a worker's host that is refused for lack of space may be a job's only copy. It has had no effect,
// so the session holds it, and sends it again with fsm.Group.Borrows; see fsm/internal/limits/loan.go.

const (
	// maxSpaceWait is how long a write is held at most. The state asks for no more.
	maxSpaceWait = 20 * time.Second
	// spacePoll is how often a held push looks at this node's state. That costs no log entry.
	spacePoll = 50 * time.Millisecond
	// reclaimPause is the first pause after the disks were behind. It doubles, since each refusal costs a rollback.
	reclaimPause = 250 * time.Millisecond
	// maxAdvance is how many bytes of requests a connection may send again with fsm.Group.Starts.
	maxAdvance = 16 << 10
)

var txDelay = fsm.Lookup("TX|DELAY")

// becomeWorker notes that the client pops jobs.
func (s *session) becomeWorker() {
	if !s.worker {
		s.worker = true
		s.srv.workers.enter(hostOfConn(s.conn))
	}
}

// besideWorker reports whether the client is a worker, or on the same host as one.
func (s *session) besideWorker() bool {
	return s.canBorrow() && (s.worker || s.srv.workers.has(hostOfConn(s.conn)))
}

func (s *session) canBorrow() bool {
	return !s.visitor && !s.simple && fsm.FeatureWaitingPushes.On(s.srv.opts.Backend.Level())
}

// advance reports whether a request of so many bytes is sent again as that of a worker which is starting.
func (s *session) advance(bytes int) bool {
	if !s.canBorrow() || s.writes.advanced+bytes > maxAdvance {
		return false
	}
	s.writes.advanced += bytes
	return true
}

// mayPush reports whether a command could add a job.
func mayPush(r *row) bool {
	return r.command != nil && (fsm.Enqueues(r.command) || r.Role == spec.AddsScored || runsLua(r))
}

// caches reports whether a command, sent alone, looks like an entry of a cache and not like a result or a lock.
// It must not borrow, or an application on a worker's host would take the space and stop the worker.
func caches(r *row, args [][]byte) bool {
	return r.Group == spec.String && (r.Role != spec.SetsString || !slices.ContainsFunc(args[3:], func(arg []byte) bool { return resp.Is(arg, "NX") }))
}

// A burst is what a client has sent without a pause.
type burst struct {
	scarce bool          // the cluster is full, or nearly
	alone  int           // bytes of the groups that have ended with a push, so that it could wait
	waited time.Duration // for space, by the pushes of the last read
}

// read notes a read from the client, which may have left more to read.
func (b *burst) read(more bool) {
	if b.waited = 0; !more {
		b.alone = 0
	}
}

// endsWithHeldPush reports whether the last write that was read may have to wait for space. Nothing may follow it in its
// group then, or it could not be sent again in its place. BullMQ's jobs share one connection, so their pushes form short
// pipelines. A long one is a producer's.
func (s *session) endsWithHeldPush() bool {
	w, b, full := &s.writes, &s.writes.burst, s.srv.opts.NearlyFull
	if w.group == nil {
		return false
	}
	if len(w.rows) == 1 { // the answer holds for the rest of the group
		b.scarce = s.srv.short.Load() || full != nil && full()
	}
	if !b.scarce || b.alone >= maxGroupBytes || !mayPush(w.rows[len(w.rows)-1]) || !s.besideWorker() {
		return false
	}
	b.alone += w.group.Size()
	return true
}

// pushDelay returns how long a push must have waited before it borrows. It is negative if the state cannot be read.
func (s *session) pushDelay() time.Duration {
	v, err := s.srv.opts.Backend.Read(s.ctx, fsm.Request{Command: txDelay, Args: [][]byte{nil}}, false)
	if err != nil || v.IsError() {
		return -1
	}
	return time.Duration(v.Int) * time.Millisecond
}

// lackOf reports whether a reply is the refusal of a full cluster, or of disks that are behind.
func lackOf(v resp.Value) (full, behind bool) {
	if !v.IsError() {
		return false, false
	}
	v.Str = strings.TrimPrefix(v.Str, fsm.ExecAbort)
	return v.Str == errFull.Str || spec.ErrorID("pinned-memory").Matches(v), spec.ErrorID("disk-behind").Matches(v)
}

func lacksRoom(v resp.Value) bool {
	full, behind := lackOf(v)
	return full || behind
}

// A spaceWait is that of one command or transaction. The zero value has not begun.
type spaceWait struct {
	waited time.Duration
	resent bool
	starts bool // the client is not known as a worker
}

// mark sets the flag of a group that is sent again.
func (w *spaceWait) mark(g *fsm.Group) { g.Borrows, g.Starts = !w.starts, w.starts }

// awaitResult holds a result that even a worker has no space for, and reports whether to send it again. It waits for as
// long as the client does, which then runs no further job. Celery's workers may hold any number that are not due yet.
func (w *spaceWait) awaitResult(s *session) bool {
	began := time.Now().Add(-w.waited)
	closed := s.srv.popGate.closed()
	for next := w.waited + min(w.waited+reclaimPause, maxSpaceWait); ; {
		if task.Sleep(s.ctx, reclaimPause) != nil || s.ending() || s.out.ClientLeft() {
			return false
		}
		w.waited = time.Since(began)
		if paused, _ := s.srv.pause.left(); paused == "none" && (w.waited >= next || closed && !s.srv.popGate.closed()) {
			return true
		}
	}
}

// await holds a request that got a reply which lacksRoom, and reports whether to send it again. A full cluster
// is asked only once more, since it has then refused the request for something else than its sender. Only pushes wait for that.
func (w *spaceWait) await(s *session, refusal resp.Value, pushes bool, bytes int) bool {
	full, _ := lackOf(refusal)
	if w.starts = !s.besideWorker(); full && w.resent || w.waited >= maxSpaceWait || w.starts && !s.advance(bytes) {
		return false
	}
	pushes = pushes && !w.starts
	began, least := time.Now().Add(-w.waited), time.Duration(0)
	if !full {
		least = min(2*w.waited+reclaimPause, maxSpaceWait)
	}
	for {
		var delay time.Duration
		if pushes {
			delay = s.pushDelay()
		}
		paused, _ := s.srv.pause.left() // a cutover must find no write behind its pause
		switch w.waited = time.Since(began); {
		case full && delay < 0:
			return false
		case paused == "none" && (w.waited >= max(delay, least) || s.end.leaving.Load()):
			w.resent = true
			return true
		case w.waited >= maxSpaceWait, task.Sleep(s.ctx, spacePoll) != nil:
			return false
		}
	}
}
