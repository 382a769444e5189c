package replica

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/waiting"
)

// takeTimeout is how long a client waits at most for others to pop what it has pushed.
const takeTimeout = 50 * time.Millisecond

// Blocking connects this node's blocked clients with the leader's dispatcher; see package waiting.
type Blocking struct {
	addr string // this node's
	call peer.Client

	// The dispatcher sends wakeups only after start, so open can set these late.
	group   *consensus.Group
	machine *machine
	waiters *waiting.Waiters

	moving atomic.Bool // the leader's Dispatcher.Moving, when it answered this node's last batch
}

func (b *Blocking) open(origin fsm.Origin, g *consensus.Group, m *machine, router *peer.Router) {
	b.group, b.machine = g, m
	b.waiters = waiting.NewWaiters(waiting.WaitersConfig{Origin: origin, Addr: b.addr, Leaders: g.Leaders(), Send: b.sendReport})
	router.Handle(peer.CallReport, b.serveReport)
	router.Handle(peer.CallWakeups, b.serveWakeups)
	router.Handle(peer.CallTaken, b.serveTaken)
	router.Handle(peer.CallMoved, b.serveMoved)
}

func (b *Blocking) start(tasks *task.Group) {
	tasks.Go(b.waiters.Run)
	tasks.Go(func(ctx context.Context) {
		<-ctx.Done()
		b.machine.dispatcher.Stop()
	})
}

// Ready reports whether a blocking command should be tried at once; see backend.Data. A client that
// reads a stream always queues first, and learns of a wrong type or group that way.
func (b *Blocking) Ready(db int, w fsm.Wait) bool {
	return w.Kind == fsm.WaitStream || w.Kind == fsm.WaitGroup || b.machine.dispatcher.Ready(db, w)
}

// Queue adds a blocked client; see backend.Data. XREAD takes nothing away, so it waits for this
// node's own state. All other commands wait at the leader, which decides who is next.
func (b *Blocking) Queue(db int, w fsm.Wait, wake func(wrongType bool)) backend.Place {
	if w.Kind == fsm.WaitStream {
		return b.machine.streams.Add(db, w, wake)
	}
	place := b.waiters.Add(db, w, wake)
	if !w.Claims {
		return place
	}
	return b.machine.claimers.Add(place)
}

// AwaitTaken waits, for takeTimeout at most, until the clients blocked on a key have popped
// what was pushed. A client that pushes and then reads the key would otherwise still see the
// element. In Redis the blocked client has it before the next command runs.
func (b *Blocking) AwaitTaken(ctx context.Context, db int, key []byte) {
	to, _ := b.group.Leaders().Current()
	leads := string(to.ID) == b.group.ID()
	if to == (lead.Leader{}) || leads && b.machine.dispatcher.Len() == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, takeTimeout)
	defer cancel()
	if leads {
		b.machine.dispatcher.WaitTaken(ctx, db, string(key))
		return
	}
	// Without a reply, the client finds what the others have not taken yet.
	_, _ = b.call(ctx, string(to.Addr), append([]byte{peer.CallTaken, byte(db)}, key...))
}

// AwaitMoved is AwaitTaken for all elements that blocked clients are moving to other lists. It
// asks the leader only if that has said that there are some.
func (b *Blocking) AwaitMoved(ctx context.Context) {
	if !b.moving.Load() && !b.machine.dispatcher.Moving() {
		return
	}
	switch to, _ := b.group.Leaders().Current(); {
	case string(to.ID) == b.group.ID():
		_, _ = b.serveMoved(ctx, nil)
	case to != (lead.Leader{}):
		ctx, cancel := context.WithTimeout(ctx, takeTimeout)
		defer cancel()
		_, _ = b.call(ctx, string(to.Addr), []byte{peer.CallMoved})
	}
}

func (b *Blocking) serveMoved(ctx context.Context, _ []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, takeTimeout)
	defer cancel()
	b.machine.dispatcher.WaitMoved(ctx)
	return nil, nil
}

// Blocked counts blocked clients.
type Blocked struct {
	Dispatching bool // this node is the leader, and wakes clients
	Cluster     int  // of all nodes, as the leader knows them
	Here        int  // of this node that wait at the leader
	Streams     int  // of this node in XREAD
}

// Count returns how many clients are blocked.
func (b *Blocking) Count() Blocked {
	d := b.machine.dispatcher
	return Blocked{d.Leads(), int(d.Len()), int(b.waiters.Len()), int(b.machine.streams.Len())}
}

func (b *Blocking) serveTaken(ctx context.Context, body []byte) ([]byte, error) {
	if len(body) > 0 {
		ctx, cancel := context.WithTimeout(ctx, takeTimeout)
		defer cancel()
		b.machine.dispatcher.WaitTaken(ctx, int(body[0]), string(body[1:]))
	}
	return nil, nil
}

// sendReport tells the leader which clients are blocked here.
func (b *Blocking) sendReport(ctx context.Context, to lead.Leader, r *waiting.Report) (waiting.Answer, error) {
	if string(to.ID) == b.group.ID() {
		return b.machine.dispatcher.Receive(*r), nil
	}
	reply, err := b.call(ctx, string(to.Addr), r.Append([]byte{peer.CallReport}))
	if err != nil {
		return waiting.Answer{}, err
	}
	return waiting.DecodeAnswer(reply)
}

func (b *Blocking) serveReport(_ context.Context, body []byte) ([]byte, error) {
	report, err := waiting.DecodeReport(body)
	if err != nil {
		return nil, err
	}
	answer := b.machine.dispatcher.Receive(report)
	return answer.Append(nil), nil
}

// sendWakeups has a node's clients try their commands again.
func (b *Blocking) sendWakeups(ctx context.Context, addr string, w waiting.Wakeups) error {
	if addr == b.addr {
		b.waiters.Wake(w)
		return nil
	}
	_, err := b.call(ctx, addr, w.Append([]byte{peer.CallWakeups}))
	return err
}

func (b *Blocking) serveWakeups(_ context.Context, body []byte) ([]byte, error) {
	wakeups, err := waiting.DecodeWakeups(body)
	if err != nil {
		return nil, err
	}
	b.waiters.Wake(wakeups)
	return nil, nil
}
