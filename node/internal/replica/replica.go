package replica

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/clock"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/waiting"
	"github.com/trivetdb/trivet/resp"
)

// Config is what a Replica needs. All fields but Observer, Compute, Closed and SkipEntries are required.
type Config struct {
	// Consensus also has the replica's directory, log and way to other nodes.
	Consensus consensus.Config
	Tasks     *task.Group // runs the background work; stop it before Close
	Clock     *clock.Clock
	Events    Events
	Observer  Observer
	Views     *pressure.Views
	Compute   func(input []byte, progress func(steps int)) // see host.Host

	Timing        Timing
	SkipEntries   []uint                    // indexes of log entries that an operator has all nodes leave out
	SnapshotBytes int64                     // of log, after which a snapshot is due at the earliest
	Settings      fsm.Configured            // that this node proposes as leader
	Agreed        func(setting string) bool // whether a majority is configured as this node is; may be nil if there are no Settings
	KeyLayouts    string                    // likewise; see layout.Set
	Memory        int64                     // of this node, in bytes; what does not fit into a share of it is evicted

	KeyFilter fsm.KeyFilter // chooses the keys for Search
	Closed    func() bool   // whether this node, as the leader, refuses the writes of other nodes
	DiskFull  func() bool   // whether the disk counts as full; see store.Dir.Full
}

// Timing says how long clients are held while the cluster cannot answer them; see node.Timing.
type Timing struct{ Hold, HoldBehind, HoldSent time.Duration }

// overdue reports whether to refuse what has waited since then: for Hold if nobody leads, or for
// HoldBehind if there is a leader that does not help.
func (t Timing) overdue(l *lead.Tracker, since time.Time) bool {
	now, _ := l.Current()
	waited := time.Since(since)
	return now == (lead.Leader{}) && waited >= t.Hold || waited >= t.HoldBehind
}

// A Replica is this node's copy of one replicated group. Its methods may be called concurrently.
type Replica struct {
	cfg     Config
	dir     *store.Dir
	log     *slog.Logger
	origin  fsm.Origin // identifies this process in batches
	group   *consensus.Group
	leaders *lead.Tracker
	sync    *clock.Sync

	machine   *machine
	proposer  *proposer
	forwarder *forwarder
	sequencer *sequencer
	reader    *reader
	dryRuns   dryRuns
	snapshots *snapshotter

	delay         delay
	inFlight      inFlight
	leaderApplied atomic.Uint64 // what the leader had applied when it was last asked
}

// Open loads the newest snapshot and starts Raft, which begins to apply entries at once. The
// Replica answers other nodes once the router is served, and clients after Start.
func Open(cfg Config) (*Replica, error) {
	c := cfg.Consensus
	r := &Replica{cfg: cfg, dir: c.Dir, log: c.Log, origin: fsm.Origin{ID: c.Dir.Identity().ID, Life: c.Dir.Life()}}
	replayed, err := c.Dir.Log().LastIndex()
	if err != nil {
		return nil, err
	}
	r.machine = newMachine(machineConfig{
		self: r.origin, clock: cfg.Clock, events: cfg.Events, observer: cfg.Observer, stop: cfg.Tasks.Context().Done(),
		replayed: replayed, skip: cfg.SkipEntries, inProgress: c.Dir.Applying(),
		saveLevel: c.Dir.SetLevel, log: c.Log, compute: cfg.Compute,
		committed: r.inFlight.committed, cold: c.Dir.Cold(), memory: cfg.Memory, views: cfg.Views, filter: cfg.KeyFilter,
	})
	r.machine.broken = c.Dir.StateDamage() != nil // nothing is applied to it, so nothing may be read
	budget := newDiskBudget(r.machine, c.Dir, cfg.SnapshotBytes)
	r.machine.reclaimer = newReclaimer(r.machine, budget, cfg.Views, cfg.DiskFull)
	c.Dir.Cold().OnFull(r.machine.reclaimer.awaitWrite)
	c.Dir.OnColdFailure(func(err error) { c.Restart(err, nil) })
	if r.group, err = consensus.Open(c, r.machine); err != nil {
		if why := r.machine.abandoned.Load(); why != nil { // Raft's error does not say why a snapshot was not loaded
			err = *why
		} else if why := c.Dir.Cold().Err(); why != nil {
			err = fmt.Errorf("%w: %w", ErrColdLoad, why)
		}
		return nil, err
	}
	r.machine.reclaimer.stragglers.Store(&stragglers{needed: r.group.OldestNeeded, stop: r.machine.stop})
	r.leaders = r.group.Leaders()
	r.sync = clock.NewSync(clock.SyncConfig{Clock: cfg.Clock, Group: r.group, Call: c.Call, Router: c.Router, State: r.machine.time.Load})
	r.sequencer = newSequencer(sequencerConfig{
		log: r.group, clock: r.sync, room: c.Dir.Room, cutting: c.Dir.Ballast().Lent,
		proposed: cfg.Events.Proposed, inFlight: &r.inFlight, vouch: r.vouch,
	})
	c.Dir.OnDeferredSync(r.sequencer.synced)
	r.reader = newReader(r.group, r.machine, r.sync, c.Call, c.Router, cfg.Timing, &r.delay)
	r.forwarder = &forwarder{closed: cfg.Closed, group: r.group, machine: r.machine, sequencer: r.sequencer, await: r.reader.awaitApplied, call: c.Call, log: c.Log}
	r.forwarder.register(c.Router)
	r.proposer = newProposer(proposerConfig{
		origin: r.origin, leaders: r.leaders, timing: cfg.Timing, delay: &r.delay,
		send: r.forwarder.send, works: r.leaderWorks, level: r.machine.Level, sending: r.machine.actors.remember, views: cfg.Views,
		takes: func(bytes int) bool { return budget.takes(bytes, r.Summary().allowance) },
		superseded: func() {
			c.Restart(errors.New("another process has written to the cluster as this node; it may run on a copy of the data directory"), nil)
		},
	})
	r.sequencer.ownFrame = &r.proposer.frame
	c.Router.Handle(peer.CallReport, waiting.AnswerReport)
	r.snapshots = &snapshotter{
		take: r.group.Snapshot, needed: r.group.OldestNeeded, machine: r.machine, dir: c.Dir, log: c.Log, events: cfg.Events,
		budget: budget, reclaimer: r.machine.reclaimer, diskFull: cfg.DiskFull, turn: task.NewMutex(),
	}
	r.failpoint()
	return r, nil
}

// Recover makes this node the only voter, with everything that its log holds. It runs before Open.
func Recover(cfg Config) error {
	var broken error
	scratch := newScratch(cfg, func(err error) { broken = err })
	err := consensus.Recover(cfg.Consensus, scratch)
	if broken != nil {
		return broken
	}
	return err
}

// Start begins the background work.
func (r *Replica) Start() {
	tasks := r.cfg.Tasks
	r.group.Start(tasks)
	r.sync.Start(tasks)
	tasks.Go(r.sequencer.run)
	tasks.Go(r.proposer.run)
	tasks.Go(func(ctx context.Context) { r.group.WhileLeading(ctx, r.lead) })
	tasks.Go(func(ctx context.Context) { r.group.WhileLeading(ctx, (&grantor{Replica: r}).run) })
	r.dir.Cold().Start(tasks)
	tasks.Go(r.machine.evictor.run)
	tasks.Every(time.Second, r.machine.governor.tend)
	tasks.Every(200*time.Millisecond, r.snapshots.takeIfDue)
	tasks.Every(time.Second, r.machine.reclaimer.tend)
	tasks.Every(time.Minute, func(context.Context) { r.machine.cold.ExpireCache() })
	tasks.Every(delayPeriod, (&delayWatcher{Replica: r}).check)
	tasks.Every(500*time.Millisecond, newLostPops(r).giveBack)
	tasks.Every(lagPeriod, (&lagWatch{Replica: r}).check)
	tasks.Every(time.Second, r.proposeSettings)
	tasks.Every(time.Second, r.compareSkipped)
}

// Close stops Raft.
func (r *Replica) Close() { r.group.Close() }

// Group returns the replica's Raft group.
func (r *Replica) Group() *consensus.Group { return r.group }

// Write applies a group of commands exactly once; see backend.Data. A later local read on any
// connection to this node sees the write.
func (r *Replica) Write(ctx context.Context, db int, g *fsm.Group) ([]resp.Value, uint64, error) {
	if replies := r.tryAsRead(ctx, db, g); replies != nil {
		return replies, r.Applied(), nil
	}
	replies, index, err := r.proposer.write(ctx, db, g)
	r.reader.acknowledge(index)
	return replies, index, err
}

// Do applies one of the nodes' internal commands, and returns its reply.
func (r *Replica) Do(ctx context.Context, name string, words ...string) (resp.Value, error) {
	replies, _, err := r.Write(ctx, 0, internalCommand(name, words))
	if err != nil {
		return resp.Nil, err
	}
	return replies[0], nil
}

func internalCommand(name string, words []string) *fsm.Group {
	args := [][]byte{nil}
	for _, w := range words {
		args = append(args, []byte(w))
	}
	var g fsm.Group
	g.Add(fsm.Lookup(name), args, nil)
	return &g
}

// leaderWorks reports whether the leader answers, and is applying an entry or has applied one
// since it was last asked.
func (r *Replica) leaderWorks(ctx context.Context, to lead.Leader) bool {
	s := peer.Status{Applying: r.Applying()}
	s.Applied = r.Applied()
	if string(to.ID) != r.group.ID() {
		var err error
		if s, err = r.cfg.Consensus.Peers.Status(ctx, consensus.MemberOf(to)); err != nil {
			return false
		}
	}
	was := r.leaderApplied.Swap(s.Applied)
	return s.Applying || s.Applied != was
}
