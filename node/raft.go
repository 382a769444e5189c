package node

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"runtime"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/appends"
	"github.com/trivetdb/trivet/node/lead"
	"github.com/trivetdb/trivet/node/logging"
	"github.com/trivetdb/trivet/node/store"
	"github.com/trivetdb/trivet/node/tick"
)

// openRaft starts raft on the data directory and the peer port. Raft may fail to save its
// term while NewRaft still runs, so the term store waits for started before it shuts raft
// down.
func (n *Node) openRaft() error {
	replayed, err := n.dir.Log().LastIndex()
	if err != nil {
		return err
	}
	started := make(chan struct{})
	trans := n.raftTransport(started)
	n.machine = newMachine(machineConfig{
		self: n.origin(), clock: n.clock.clock, events: &nodeEvents{Server: n.front, n: n}, stop: n.stop,
		replayed: replayed, skip: n.cfg.SkipEntries, inProgress: n.dir.Applying(),
		durable: n.dir.Durable, keepLevel: n.dir.SetLevel, wake: n.sendWakeups,
		hurry: func() { signal(trans.intake.commits.hurry) },
	})
	cfg := n.raftConfig()
	if err := n.recoverQuorum(cfg, trans); err != nil {
		return errors.Join(err, trans.Close())
	}
	var r *raft.Raft
	shutdown := sync.OnceValue(func() raft.Future { return r.Shutdown() })
	terms := termStore{n.dir.Stable(), func(err error) {
		n.renew(err, nil)
		<-started
		shutdown() // those that wait for raft get an error
		trans.intake.close()
	}}
	if r, err = raft.NewRaft(cfg, n.machine, n.dir.Log(), terms, n.dir.Snapshots(), trans); err != nil {
		return fmt.Errorf("start raft: %w", errors.Join(err, trans.Close()))
	}
	n.raft, n.trans = r, trans
	close(started)
	n.snapshots = &snapshotter{
		raft: r, machine: n.machine, dir: n.dir, timeouts: n.timeouts, log: n.cfg.Log, path: n.cfg.DataDir, least: n.cfg.snapshotBytes(),
		full: &n.health.full, stopping: &n.stopping, taken: n.metrics.snapshots,
	}
	go trans.intake.run()
	go appends.Receiver{Handle: trans.intake.receive, Clients: n.front.HasClients}.Serve(trans.requests)
	n.peers.where.learn(n.servers)
	n.dir.DeferSyncs(func() bool { return r.State() == raft.Leader })
	n.onClose(func() {
		if err := shutdown().Error(); err != nil {
			n.cfg.Log.Error("raft did not stop", "err", err)
		}
		trans.Close()
	})
	return nil
}

// messageTimeout is how long a member may take to answer raft.
const messageTimeout = 10 * time.Second

// raftTransport connects raft with the other nodes, over the peer port. It sends entries once
// started is closed.
func (n *Node) raftTransport(started <-chan struct{}) identified {
	open := func(l net.Listener, pool int) *raft.NetworkTransport {
		return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream:                  streamLayer{l, n.mux, peerAddr(n.addresses.peer)},
			MaxPool:                 pool,
			Timeout:                 messageTimeout,
			Logger:                  logging.HCLog(n.cfg.Log),
			MsgpackUseNewTimeFormat: true,
		})
	}
	network := open(n.mux.Raft(), 3)
	return identified{
		NetworkTransport: network, rare: open(make(noListener), 0), started: started, committable: n.dir.Committable, complete: n.completeEntries, level: n.Level,
		sender: &appends.Sender{Dial: n.dialAppends, Timeout: messageTimeout}, requests: n.mux.Appends(), pacer: &appends.Pacer{Voters: n.otherVoters},
		intake: n.newIntake(network.Consumer()), beats: newBeats(min(n.cfg.HeartbeatTimeout/5, maxBeatRest)),
	}
}

// raftConfig has raft's defaults, save for what is set here.
func (n *Node) raftConfig() *raft.Config {
	cfg := raft.DefaultConfig()
	cfg.LocalID = n.id
	cfg.Logger = logging.HCLog(n.cfg.Log)
	cfg.NoLegacyTelemetry = true // metrics with a peer in their name exist with a label, too
	cfg.HeartbeatTimeout, cfg.ElectionTimeout = n.cfg.HeartbeatTimeout, n.cfg.ElectionTimeout
	cfg.LeaderLeaseTimeout = leaseOf(n.cfg.HeartbeatTimeout)
	// Followers learn of commits earlier, see commits.go. After this time raft also sends
	// again what did not arrive.
	cfg.CommitTimeout = 100 * time.Millisecond
	// Where entries are large a message has no room for more, see bound. Where they are
	// small, moreEntries adds some.
	cfg.MaxAppendEntries = fewEntries
	// Snapshots are due by bytes of log, not by entries: see snapshotter.
	cfg.SnapshotThreshold = math.MaxUint64
	cfg.SnapshotInterval = time.Hour
	cfg.ShutdownOnRemove = false
	return cfg
}

// watchLeadership does what a leader has to do in each term that this node leads.
func (n *Node) watchLeadership() {
	stopLeading := func() {}
	defer func() { stopLeading() }()
	for {
		select {
		case leads := <-n.raft.LeaderCh():
			stopLeading()
			if leads {
				stopLeading = n.startLeading()
			} else if n.cfg.OnFollower == Redirect {
				n.front.Rediscover()
			}
		case <-n.stop:
			return
		}
	}
}

// startLeading starts a leader's duties. The caller ends them with the function returned.
func (n *Node) startLeading() (stopLeading func()) {
	ctx, cancel := context.WithCancel(context.Background())
	n.spawn(func() { n.openTerm(ctx) })
	n.spawn(func() { tick.Every(ctx.Done(), 50*time.Millisecond, n.expire) })
	if n.labels != nil {
		n.spawn(func() { n.labels.run(ctx) })
	}
	n.startPilot(ctx)
	return func() {
		cancel()
		// Otherwise it would consider itself running, and not start in the next term.
		n.pilot.Stop()
	}
}

// openTerm commits the first entry of a term that this node leads. Only then does the node
// know all that was committed before.
func (n *Node) openTerm(ctx context.Context) {
	for ctx.Err() == nil && n.raft.State() == raft.Leader {
		term := n.raft.CurrentTerm()
		_, _, err := n.sequencer.submit(ctx, nil)
		if err == nil && n.raft.CurrentTerm() == term {
			n.reads.index.ready.Store(term)
			n.machine.dispatcher.Open(term)
			context.AfterFunc(ctx, func() { n.machine.dispatcher.Close(term) })
			n.cfg.Log.Info("leading", "term", term)
			return
		}
		if lead.Retry(ctx) != nil {
			return
		}
	}
}

// expire has the leader propose an empty entry where a key is to expire and no other entry
// comes.
func (n *Node) expire() {
	if n.raft.State() != raft.Leader {
		return
	}
	due, now := false, n.machine.clusterTime()
	n.machine.view(func(s *fsm.State) {
		at, ok := s.NextDue()
		due = ok && at <= now
	})
	if due {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		n.sequencer.submit(ctx, nil)
	}
}

// lostAfter is how long a member must have been out of reach before what its clients have
// popped returns. A node that was started again returns it itself.
const lostAfter = 3 * time.Second

// returnLost returns what the clients of lost processes have popped and may not have got: of
// this node's earlier processes, and where it leads, of members that are out of reach.
func (n *Node) returnLost() {
	var waiting []fsm.Origin
	n.machine.view(func(s *fsm.State) { waiting = s.Undelivered() })
	for _, o := range waiting {
		if o.ID == n.origin().ID && o.Life != n.origin().Life || o.ID != n.origin().ID && n.Leads() && n.lost(o.ID) {
			n.returnPops(o)
		}
	}
}

// lost reports whether the node with that ID is out of reach, or no member any more.
func (n *Node) lost(id uint64) bool {
	for _, s := range n.servers() {
		if _, member, ok := store.ParseRaftID(s.ID); ok && member == id {
			return n.peers.unseen.longer(s.ID, lostAfter)
		}
	}
	return true
}

func (n *Node) returnPops(o fsm.Origin) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var g fsm.Group
	g.Add(fsm.Lookup("TX|LOST"), [][]byte{nil, strconv.AppendUint(nil, o.ID, 10), strconv.AppendUint(nil, uint64(o.Life), 10)}, nil)
	replies, _, err := n.Write(ctx, 0, &g)
	if err != nil {
		return // the next look finds them again
	}
	n.front.Returned(replies[0])
}

func seed() uint64 { return rand.Uint64() }

// pause waits, and returns ctx's error where that ends first.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// A termStore is raft's stable store. Where a new term cannot be saved raft would panic.
// Instead this has the node restarted, and ends raft's goroutine.
type termStore struct {
	raft.StableStore
	failed func(error)
}

// currentTerm is raft's key for its term.
const currentTerm = "CurrentTerm"

// SetUint64 implements raft.StableStore. It does not return where a new term cannot
// be saved.
func (s termStore) SetUint64(key []byte, value uint64) error {
	if string(key) != currentTerm {
		return s.StableStore.SetUint64(key, value)
	}
	if saved, _ := s.GetUint64(key); saved == value {
		return nil // raft.NewRaft saves the term that it has read
	}
	if err := s.StableStore.SetUint64(key, value); err != nil {
		s.failed(fmt.Errorf("cannot save raft's term: %w", err))
		runtime.Goexit()
	}
	return nil
}
