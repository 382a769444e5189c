package replica

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/resp"
)

const (
	// MaxWhole is the size in bytes up to which a group goes into a batch whole, and up to which the
	// leader sends replies back. Larger messages would hold up all others on the connection.
	MaxWhole = 512 << 10
	// partBytes is how many bytes of a large group go into one batch, beside other writes.
	partBytes = 128 << 10
	// hurriedPart takes its place while other large groups wait. Each part costs a round trip and a sync, and
	// a client that times out in that line may drop its job.
	hurriedPart = MaxWhole - 1<<10
	// largeTries is how often a group is sent. The state drops its parts if the log stands still for long.
	largeTries = 3
	// reservePause is how often the state is asked whether it has space for a large group.
	reservePause = 20 * time.Millisecond
)

var largePart = fsm.Lookup("LARGE|PART")

// Expect has resident data give back the memory that they have borrowed, if a request of so many bytes needs it.
func (r *Replica) Expect(bytes int) {
	if m := r.machine; m.cold != nil && bytes > cost.LargestWrite(int(m.memory), int(m.footprint().Resident)) {
		m.evictor.yield()
	}
}

// writeLarge applies a group that is too large for a log entry. Its bytes go first, in parts that
// have no effect, and one more write applies them; see fsm/large.go. A node sends one at a time,
// since the parts take memory on every node until they are run.
func (p *proposer) writeLarge(ctx context.Context, db int, g *fsm.Group) ([]resp.Value, uint64, error) {
	began := time.Now()
	p.largeWrites.Add(1)
	defer p.largeWrites.Add(-1)
	if p.large.Acquire(ctx, 1) != nil {
		return nil, 0, backend.ErrNoLeader
	}
	defer p.large.Release(1)
	if p.hopeless(began) {
		return nil, 0, backend.ErrNoLeader
	}
	if p.takes != nil && !p.takes(g.Size()) {
		return nil, 0, backend.ErrFull
	}
	w := largeWrite{db: db, group: g}
	for try := 1; ; try++ {
		refused, err := p.tryLarge(ctx, &w)
		switch {
		case err != nil && len(w.replies) > 0:
			return nil, 0, backend.ErrUnknown
		case err != nil:
			return nil, 0, err
		case !refused.IsError():
			return w.replies, w.index, nil
		case try == largeTries || !spec.ErrorID("large-gone").Matches(refused):
			return refuseAll(w.replies, g, refused), w.index, nil
		}
	}
}

// A largeWrite is a group, with the replies of the commands that have run.
type largeWrite struct {
	db      int
	group   *fsm.Group
	replies []resp.Value
	index   uint64
}

// tryLarge sends all bytes, and runs the commands that have no reply yet.
func (p *proposer) tryLarge(ctx context.Context, w *largeWrite) (refused resp.Value, err error) {
	p.largeID++
	id := strconv.FormatUint(p.largeID, 10)
	refused, err = p.sendParts(ctx, id, w.group.Bytes())
	if ctx.Err() != nil || refused.IsError() || err == backend.ErrFull {
		p.step(0, "LARGE|BEGIN", id, "0") // frees the space at once
	}
	switch {
	case err == backend.ErrUnknown: // parts have no effect, whatever became of them
		return refused, backend.ErrNoLeader
	case err != nil || refused.IsError():
		return refused, err
	}
	return p.runLarge(backend.ActorOf(ctx), w, id)
}

// sendParts brings all bytes into the state. Refused says why the state does not take them.
// LARGE|BEGIN answers 1 once the state has reserved the space, and 0 while other nodes' large
// writes occupy it.
func (p *proposer) sendParts(ctx context.Context, id string, b []byte) (refused resp.Value, err error) {
	for size := strconv.Itoa(len(b)); ; {
		v, _, err := p.step(0, "LARGE|BEGIN", id, size)
		if err != nil || v.IsError() {
			return v, err
		}
		if v.Int == 1 {
			break
		}
		if task.Sleep(ctx, reservePause) != nil {
			return v, backend.ErrNoLeader
		}
	}
	var part fsm.Group
	for at, size := 0, 0; at < len(b); at += size {
		if ctx.Err() != nil {
			return resp.Nil, backend.ErrNoLeader
		}
		if size = partBytes; p.largeWrites.Load() > 1 {
			size = hurriedPart
		}
		part.Reset()
		part.Add(largePart, [][]byte{nil, []byte(id), []byte(strconv.Itoa(at)), b[at:min(at+size, len(b))]}, nil)
		v, _, err := p.submitOne(new(backend.Actor), 0, &part)
		if err != nil || v.IsError() {
			return v, err
		}
	}
	return resp.Nil, nil
}

// runLarge applies the commands whose bytes the state has, in several entries if one has no room
// for all. Each step says how many commands have replies, and the state goes on from there.
func (p *proposer) runLarge(actor *backend.Actor, w *largeWrite, id string) (refused resp.Value, _ error) {
	g, how := w.group, ""
	if g.Atomic {
		how = fsm.LargeAtomic
	}
	for len(w.replies) < g.Len() {
		run := internalCommand("LARGE|RUN", []string{id, strconv.Itoa(len(w.replies)), how})
		run.WorkLimit, run.Waits, run.Brief, run.NoPops = g.WorkLimit, g.Waits, g.Brief, g.NoPops
		run.Worker, run.Reserve, run.Holds = g.Worker, g.Reserve, g.Holds
		v, at, err := p.submitOne(actor, w.db, run)
		switch w.index = at; {
		case err != nil || v.IsError():
			return v, err
		case len(v.Elems) == 0:
			return v, backend.ErrUnknown
		}
		w.replies = append(w.replies, v.Elems...)
		if g.Yields && len(w.replies) < g.Len() && (weight(v.Elems) > largeReplies || slices.ContainsFunc(v.Elems, fsm.AtLimit)) {
			p.step(0, "LARGE|BEGIN", id, "0") // frees the space at once
			break
		}
	}
	return resp.Nil, nil
}

// refuseAll answers all commands of a group that have no reply yet with an error.
func refuseAll(replies []resp.Value, g *fsm.Group, why resp.Value) []resp.Value {
	if g.Atomic {
		why.Str = fsm.ExecAbort + why.Str
	}
	return append(replies, slices.Repeat([]resp.Value{why}, g.Len()-len(replies))...)
}

// step applies one of the nodes' internal commands.
func (p *proposer) step(db int, name string, words ...string) (resp.Value, uint64, error) {
	return p.submitOne(new(backend.Actor), db, internalCommand(name, words))
}

// submitOne applies a group of one command.
func (p *proposer) submitOne(actor *backend.Actor, db int, g *fsm.Group) (resp.Value, uint64, error) {
	replies, index, err := p.submit(actor, db, g)
	if err != nil {
		return resp.Nil, 0, err
	}
	return replies[0], index, nil
}
