package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/logging"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/transport"
)

// Config is what a Group needs. All fields but Quarantined are required.
type Config struct {
	Addr   string // where other nodes reach this one
	Dir    *store.Dir
	Mux    *transport.Mux // carries Raft's own messages
	Call   peer.Client
	Router *peer.Router
	Peers  *peer.Directory
	Log    *slog.Logger

	// The timeouts grow while the machine is busy; see timeouts.
	HeartbeatTimeout, ElectionTimeout time.Duration
	// ReadIndexTimeout is how long the leader waits for a majority to confirm it.
	ReadIndexTimeout time.Duration
	// A member that has been unreachable for DeadAfter is removed if MinVoters remain.
	DeadAfter time.Duration
	MinVoters int

	// HasClients reports whether anybody would notice that this node is a little behind.
	HasClients func() bool
	// Pace is told the bytes of entries as they arrive, and may hold them up. It may be nil.
	Pace func(bytes int)
	// Quarantined reports whether this node's state is known to be wrong. It may be nil.
	Quarantined func() bool
	// Restart asks for a new process, and must not block. If repair is not nil it has to be
	// called after Close, while Dir is still open.
	Restart func(why error, repair func() error)
}

// A Group is this node's part in one Raft cluster. Its methods may be called concurrently.
type Group struct {
	cfg      Config
	id       string
	raft     *raft.Raft
	shutdown func() raft.Future
	stopped  chan struct{} // closed when the tasks end; see await
	terms    *termStore
	out      *outbound
	in       *inbound
	forks    *forkGuard
	timeouts *timeouts
	leaders  *lead.Tracker
	tenure   tenure
	reads    readIndex
	early    earlyCommits
	members  atomic.Pointer[memberCache]
	watching atomic.Pointer[string] // see Progress.Watching
	refused  atomic.Uint64          // index of the last snapshot that was offered, if the disk has no room for it

	proposing    task.Mutex    // held while an entry is in flight, and during a transfer
	established  atomic.Uint64 // the last term in which an entry of this node was applied here
	spreader     *spreader
	transferring atomic.Bool
	changing     task.Mutex // held while a member is removed or promoted
}

// Open starts Raft, which first restores m from the newest snapshot. Start begins the rest of
// the background work.
func Open(cfg Config, m StateMachine) (*Group, error) {
	g := &Group{
		cfg: cfg, id: string(cfg.Dir.RaftID()), leaders: lead.NewTracker(),
		timeouts:  &timeouts{heartbeat: cfg.HeartbeatTimeout, election: cfg.ElectionTimeout, most: maxRaised},
		proposing: task.NewMutex(), changing: task.NewMutex(),
		reads:    readIndex{limit: cfg.ReadIndexTimeout, hedge: 2 * time.Millisecond},
		early:    earlyCommits{mostVoters: 3},
		spreader: newSpreader(), stopped: make(chan struct{}),
	}
	g.tenure.changed = make(chan struct{})
	if err := checkLeaseField(); err != nil {
		return nil, err
	}
	// Raft's goroutines run before NewRaft returns. Those that need g.raft wait for started.
	started := make(chan struct{})
	replay := newReplayQueue()
	g.shutdown = sync.OnceValue(func() raft.Future {
		defer replay.close()
		return g.raft.Shutdown()
	})
	abort := func(err error) {
		cfg.Restart(err, nil)
		<-started
		g.shutdown() // so that whoever waits for Raft gets an error
		g.in.close()
	}
	var err error
	g.terms, err = openTermStore(cfg.Dir.Stable(), abort)
	if err != nil {
		return nil, fmt.Errorf("read raft's term: %w", err)
	}
	g.in = newInbound(g.header(), g.terms.current.Load, storedLog{cfg.Dir}, g.cutConflict)
	g.in.abort, g.in.admit, g.in.receiving = abort, segments{g}.admit, cfg.Dir.Receiving
	g.forks = &forkGuard{g: g, abort: abort}
	if g.damaged() {
		m, g.in.replace = noState{}, g.replaceState
	}
	g.out = newOutbound(g, started)
	g.failpoint()
	log := replayedLog{&truncationGuard{LogStore: cfg.Dir.Log(), abort: abort}, func(e *raft.Log) {
		select {
		case <-started:
			replay.read(e, g.raft.AppliedIndex(), g.raft.CommitIndex())
		default:
		}
	}}
	machine := newAdapter(m, cfg.Dir, &g.in.backlog, replay)
	machine.committed = cfg.Dir.NoteCommitted
	g.raft, err = raft.NewRaft(raftConfig(cfg), machine, log, g.terms, cfg.Dir.Snapshots(), g.out)
	if err != nil {
		return nil, fmt.Errorf("start raft: %w", errors.Join(err, g.out.Close()))
	}
	setLease(g.raft, leaseOf(cfg.HeartbeatTimeout))
	cfg.Dir.DeferSyncs(g.Leads)
	g.in.check, g.in.sponsor = g.forks.check, g.sponsor
	close(started)
	g.out.serve()
	cfg.Router.HandleInline(peer.CallTerm, peer.Always, g.serveTerm)
	cfg.Router.Handle(peer.CallWatch, serveWatch)
	cfg.Router.Handle(peer.CallTimeline, peer.JSON(g.forks.serve))
	cfg.Router.Handle(peer.CallOffer, peer.JSON(segments{g}.serveOffer))
	cfg.Router.Handle(peer.CallSegment, segments{g}.servePiece)
	return g, nil
}

// raftConfig returns Raft's defaults with trivet's changes.
func raftConfig(c Config) *raft.Config {
	cfg := raft.DefaultConfig()
	cfg.LocalID = c.Dir.RaftID()
	cfg.Logger = logging.HCLog(c.Log)
	cfg.NoLegacyTelemetry = true // metrics with a peer in their name also exist with a label
	cfg.HeartbeatTimeout, cfg.ElectionTimeout = c.HeartbeatTimeout, c.ElectionTimeout
	cfg.LeaderLeaseTimeout = c.HeartbeatTimeout // the most that Raft accepts; see setLease
	// Followers learn of commits sooner; see commits.go. After this time Raft also resends
	// what did not arrive.
	cfg.CommitTimeout = 100 * time.Millisecond
	cfg.MaxAppendEntries = fewEntries // see outbound.fill
	// The caller decides when a snapshot is due.
	cfg.SnapshotThreshold = math.MaxUint64
	cfg.SnapshotInterval = time.Hour
	cfg.ShutdownOnRemove = false
	cfg.NoSnapshotRestoreOnStart = c.Dir.StateDamage() != nil
	return cfg
}

// Start begins the background work. Stop the tasks before Close.
func (g *Group) Start(tasks *task.Group) {
	context.AfterFunc(tasks.Context(), func() { close(g.stopped) })
	tasks.Go(g.followLeader)
	tasks.Go(g.followTenure)
	tasks.Go(g.spreadCommits)
	tasks.Go(g.watchLeader)
	tasks.Go(g.watchPauses)
	tasks.Go(g.excusePauses)
	tasks.Go(g.runAutopilot)
	tasks.Every(time.Second, g.unstickCandidate)
	tasks.Every(time.Second, g.forks.follow)
	tasks.Every(time.Minute, func(context.Context) { g.out.sender.CloseUnused() })
}

// Close stops Raft. The node stays a member.
func (g *Group) Close() {
	if err := g.shutdown().Error(); err != nil {
		g.cfg.Log.Error("Raft did not stop cleanly; continuing the shutdown", "err", err)
	}
	g.out.Close()
}

// header identifies this node in the Raft messages that are made outside the library.
func (g *Group) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(g.id), Addr: []byte(g.cfg.Addr)}
}

// Quarantined reports whether this node's state must not reach other nodes.
func (g *Group) Quarantined() bool {
	return g.damaged() || g.cfg.Quarantined != nil && g.cfg.Quarantined()
}

// ID returns this node's ID.
func (g *Group) ID() string { return g.id }

// Term returns this node's current term.
func (g *Group) Term() uint64 { return g.raft.CurrentTerm() }

// Leads reports whether this node is the leader, as far as it knows.
func (g *Group) Leads() bool { return g.raft.State() == raft.Leader }

// leadsIn reports whether this node is the leader of a term.
func (g *Group) leadsIn(term uint64) bool { return g.Leads() && g.Term() == term }

// CommitIndex returns the last index that this node knows to be committed.
func (g *Group) CommitIndex() uint64 { return g.raft.CommitIndex() }

// LastIndex returns the index at which this node's log ends.
func (g *Group) LastIndex() uint64 { return g.raft.LastIndex() }

// Progress is where a node stands in the log.
type Progress struct {
	Role          string // leader, follower, candidate or shutdown
	Term          uint64
	LastIndex     uint64
	LastTerm      uint64
	SnapshotIndex uint64
	Contact       int64         // milliseconds since it heard from the leader; 0 on the leader, -1 for never
	Timeout       time.Duration // the heartbeat timeout that its own pauses call for
	Watching      string        // ID of the leader that it has an open connection to, if any
}

// Progress describes this node.
func (g *Group) Progress() Progress {
	stats := g.raft.Stats()
	number := func(name string) uint64 {
		n, _ := strconv.ParseUint(stats[name], 10, 64)
		return n
	}
	p := Progress{
		Role: strings.ToLower(g.raft.State().String()), Term: g.Term(), LastIndex: g.LastIndex(),
		// The log may end before the snapshot, whose term is then that of the last entry.
		LastTerm:      max(number("last_log_term"), number("last_snapshot_term")),
		SnapshotIndex: number("last_snapshot_index"), Contact: -1, Timeout: g.timeouts.own(),
	}
	if g.Leads() {
		p.Contact = 0
	} else if at := g.raft.LastContact(); !at.IsZero() {
		p.Contact = time.Since(at).Milliseconds()
	}
	if leader := g.watching.Load(); leader != nil {
		p.Watching = *leader
	}
	return p
}
