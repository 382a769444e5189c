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

// A write that is refused for lack of space may be a job's only copy. It has had no effect, so the session
// holds it, and sends it again with flags that say who sent it; see sender.go and fsm/internal/limits/loan.go.

const (
	// loanWait is how long a push waits for workers to free space before it borrows. A client that timed out would send it twice.
	loanWait = time.Second
	// maxSpaceWait is how long others than workers wait for the disks, and the longest pause between two attempts.
	maxSpaceWait = 20 * time.Second
	// A push whose worker has left goes on waiting for orphanWait, unless more than maxOrphans writes wait. A client that
	// keeps trying leaves one behind each time.
	orphanWait = 10 * time.Minute
	maxOrphans = 256
	// spacePoll is how often a held write looks at this node's state. That costs no log entry.
	spacePoll = 50 * time.Millisecond
	// maxJobWrite is the bytes of a write with one job of the largest size.
	maxJobWrite = 65 << 20
	// reclaimPause is the first pause between attempts. It doubles, since each refusal costs a rollback.
	reclaimPause = 250 * time.Millisecond
)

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
// pipelines. A neighbour's long one is a producer's.
func (s *session) endsWithHeldPush() bool {
	w, b := &s.writes, &s.writes.burst
	if w.group == nil {
		return false
	}
	if len(w.rows) == 1 { // the answer holds for the rest of the group
		b.scarce = s.srv.scarce()
	}
	if !b.scarce || b.alone >= maxGroupBytes && !s.sender.signed || !mayPush(w.rows[len(w.rows)-1]) || !s.sender.besideWorker() {
		return false
	}
	b.alone += w.group.Size()
	return true
}

// lackOf reports whether a reply is the refusal of a full cluster, or one that may pass by itself.
func lackOf(v resp.Value) (full, behind bool) {
	if !v.IsError() {
		return false, false
	}
	v.Str = strings.TrimPrefix(v.Str, fsm.ExecAbort)
	return spec.ErrorID("disk-full").Matches(v) || spec.ErrorID("pinned-memory").Matches(v), spec.ErrorID("disk-behind").Matches(v) || tooLargeNow(v)
}

// tooLargeNow reports whether a reply refuses a large write for the memory that the data take.
func tooLargeNow(v resp.Value) bool {
	v.Str = strings.TrimPrefix(v.Str, fsm.ExecAbort)
	return spec.ErrorID("large-memory").Matches(v)
}

// noSpaceFor returns what the state would reply to a group that is too large for the disks, so that a worker's waits likewise.
func noSpaceFor(g *fsm.Group) []resp.Value {
	v := errFull
	if g.Atomic {
		v.Str = fsm.ExecAbort + v.Str
	}
	return slices.Repeat([]resp.Value{v}, g.Len())
}

// remindOfWait logs now and then that a worker has waited long.
func (s *session) remindOfWait(bytes int, waited time.Duration) {
	if waited >= maxSpaceWait && s.srv.heldWrites.remind() {
		s.srv.log.Warn("a worker's write waits for space; delete data, or add memory or disk space", "client", s.Address(), "bytes", bytes, "waited", waited)
	}
}

func lacksRoom(v resp.Value) bool {
	full, behind := lackOf(v)
	return full || behind
}

// A heldWrite is a command or transaction whose reply lacksRoom.
type heldWrite struct {
	reply   resp.Value
	bytes   int
	pushes  bool // it may add a job
	patient bool // it waits for as long as its client does
}

// A spaceWait is that of one heldWrite. The zero value has not begun.
type spaceWait struct {
	waited          time.Duration
	borrows, starts bool // see fsm.Group
}

// mark sets the flags of a group that is sent again.
func (w *spaceWait) mark(g *fsm.Group) { g.Borrows, g.Starts = w.borrows, w.starts }

// await holds a write, and reports whether to send it again. A full cluster that has refused it with the flags is not
// asked again, unless the write is patient. The error ends the session: libraries repeat a write that got no reply.
func (w *spaceWait) await(s *session, h heldWrite) (again bool, err error) {
	full, _ := lackOf(h.reply)
	first := !w.borrows && !w.starts
	if first && s.sender.canBorrow() {
		w.borrows = s.sender.besideWorker()
		w.starts = (h.pushes || h.patient || !w.borrows) && s.sender.advance(h.bytes)
	}
	if tooLargeNow(h.reply) { // the data have grown since largeJob.await
		if h.bytes > maxJobWrite {
			return false, nil
		}
		h.patient = true
	}
	h.patient = h.patient && w.borrows
	if !w.borrows && !w.starts || !h.patient && (full && !first || w.waited >= maxSpaceWait) {
		return false, nil
	}
	due := w.nextAttempt(s, h, full && first)
	s.srv.awaitingSpace.Add(1)
	defer s.srv.awaitingSpace.Add(-1)
	for began := time.Now().Add(-w.waited); ; w.waited = time.Since(began) {
		paused, _ := s.srv.conns.Pause.Left() // a cutover must find no write behind its pause
		late := w.waited >= maxSpaceWait
		if h.patient {
			s.remindOfWait(h.bytes, w.waited)
			late = late && (w.waited >= orphanWait || s.srv.awaitingSpace.Load() > maxOrphans)
		}
		switch {
		case paused == "none" && due():
			return true, nil
		case !h.patient && late:
			return false, nil
		case h.patient && !first && (s.Ending() || s.Out.ClientLeft() && (late || !h.pushes)): // a late result could replace a newer one
			return false, ErrUnknown
		case task.Sleep(s.Ctx, spacePoll) != nil:
			return false, ErrUnknown
		}
	}
}

// nextAttempt returns a function that reports whether it is time. Loan says that the write has not asked for one yet.
func (w *spaceWait) nextAttempt(s *session, h heldWrite, loan bool) func() bool {
	hold := s.srv.opts.Hold
	if loan {
		return func() bool { // it keeps its memory meanwhile, so the waits of those in line would add up
			return !h.pushes || !w.borrows || max(w.waited, s.srv.usage.Blocked()) >= loanWait || !hold().Indebted
		}
	}
	soonest, latest, excess := w.waited+reclaimPause, w.waited+min(w.waited+reclaimPause, maxSpaceWait), hold().Excess
	if !h.patient {
		latest = min(latest, maxSpaceWait)
	}
	return func() bool { return w.waited >= latest || w.waited >= soonest && hold().Excess < excess }
}

// awaitSpace takes back the reply to the last command, if that is to be sent again. Any other would overtake those
// that follow it; see endsWithHeldPush. A group with several refusals is a producer's, who gets them at once.
func (p *pipeline) awaitSpace() error {
	w, last, waited := &p.s.writes, len(p.replies)-1, p.wait.waited
	if slices.IndexFunc(p.replies, lacksRoom) != last {
		return nil
	}
	r, rest := w.rows[len(w.rows)-1], p.whole.From(p.done()-1)
	h := heldWrite{reply: p.replies[last], bytes: rest.Size(), pushes: mayPush(r)}
	h.patient = p.s.sender.works() && (h.pushes || r.Flags&spec.DenyOOM != 0)
	if full, _ := lackOf(h.reply); full && w.caches && !h.patient &&
		!p.s.sender.replaces(p.s.Ctx, p.s.Who.DB, r, rest.First()[w.wrapped[len(w.rows)-1]:]) {
		return nil
	}
	again, err := p.wait.await(p.s, h)
	if again {
		p.replies = append([]resp.Value(nil), p.replies[:last]...) // nil if there are none
		p.rest = rest
		p.wait.mark(p.rest)
	}
	w.began, w.burst.waited = w.began.Add(p.wait.waited-waited), p.wait.waited
	return err
}

// propose has the group of a transaction applied. It may wait for space.
func (tx *transaction) propose(s *session, db int, group *fsm.Group) (replies []resp.Value, index uint64, err error) {
	var wait spaceWait
	pushes := !isListResult(tx.queue) && slices.ContainsFunc(tx.queue, func(q queued) bool { return mayPush(q.row) })
	if group.Size() >= minResult && s.sender.works() {
		s.srv.popGate.results.noteStore(group.Size(), !pushes && !s.sender.beats)
	}
	for again := true; again; wait.mark(group) {
		replies, index, err = tx.proposeOnce(s, db, group)
		if err != nil || !lacksRoom(replies[0]) || !strings.HasPrefix(replies[0].Str, fsm.ExecAbort) {
			break
		}
		again, err = wait.await(s, heldWrite{replies[0], group.Size(), pushes, s.sender.works()})
	}
	s.call.waited += wait.waited
	return replies, index, err
}
