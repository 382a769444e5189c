package node

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	autopilot "github.com/hashicorp/raft-autopilot"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/gossip"
	"github.com/trivetdb/trivet/node/lead"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/node/store"
	"github.com/trivetdb/trivet/node/telemetry"
	"github.com/trivetdb/trivet/node/waiting"
	"github.com/trivetdb/trivet/node/web"
	"github.com/trivetdb/trivet/resp"
)

// A Node is one member of a cluster, or one that means to become it. Get it from Open.
// All methods may be called from many goroutines.
type Node struct {
	lifecycle
	*raftGroup
	cfg       Config
	addresses addresses
	files     *files
	dir       *store.Dir
	trans     identified // raft's way to the others
	machine   *machine
	leaders   *lead.Tracker        // who leads, as this node's raft knows
	sequencer *sequencer           // puts batches into the log, where this node leads
	proposer  *proposer            // sends this node's writes to the leader
	waiters   *waiting.Waiters     // the clients of this node in blocking commands
	clock     *timekeeper          // the cluster's time
	gossip    *gossip.Gossip       // finds other nodes
	pilot     *autopilot.Autopilot // nil until this node first leads
	front     *server.Server       // serves clients
	web       *web.Server          // serves probes and metrics
	metrics   *metrics
	telemetry *telemetry.Exporter // nil where no collector is named

	reads      reads
	peers      peers
	membership membership
	health     health
	timeouts   *timeouts // of elections
	snapshots  *snapshotter
	labels     *labeler   // nil where nobody is told who leads
	saving     sync.Mutex // held while a client's file is written; see SaveAs
}

// reads is what reads wait for.
type reads struct {
	index   *readIndex
	barrier *barrier
	told    atomic.Uint64 // index of the newest write that a client of this node was told of
	current atomic.Bool   // this node has held all that the leader had, since the start
}

// peers is what this node knows of the other nodes.
type peers struct {
	known   directory    // what they said of themselves
	unseen  unreachables // how long members have been out of reach
	where   whereabouts  // the addresses by which they mean this node
	telling sync.Map     // members that are being told of a commit
}

// membership is how this node stands in the cluster, and what changes the cluster.
type membership struct {
	joined   atomic.Bool  // the cluster's configuration has held this node
	removed  atomic.Bool  // an operator took it out since; see retire
	unjoined atomic.Value // string: why this node was not let into the cluster, "" once it was
	removals removals     // by operators, of other nodes
	overheld atomic.Bool  // the operator was warned that max-level comes too late

	changing     sync.Mutex // held while a member is taken out or made a voter
	transferring sync.Mutex // held while the leadership is transferred
	leveling     sync.Mutex // held while a member is let in or the level is raised
}

// health says whether this node makes progress.
type health struct {
	lag           lag           // how far it is behind the leader
	pulse         pulse         // whether it applies and proposes
	syncs         syncs         // how long its log's take
	whole         atomic.Bool   // no damaged data are kept any more
	full          atomic.Bool   // the disk has no room for the log
	short         atomic.Bool   // too few nodes have room
	usersApplied  atomic.Bool   // the users are those of the file
	leaderApplied atomic.Uint64 // what the leader had applied when it was last asked
	backedUp      atomic.Int64  // when a client last got a backup from this node, Unix seconds; 0 for never
	usage         atomic.Pointer[server.Usage]
	nextHandover  atomic.Pointer[time.Time] // the earliest for a slow disk; nil before the first
}

// addresses are where others reach this node, as host:port. Other nodes learn them from a
// hello.
type addresses struct{ redis, classic, peer, http string }

// Open starts a node. It serves clients at once, but they wait until the node is in a
// cluster with a leader. Errors say what to mend. They wrap store.ErrDamaged where the data
// directory cannot be trusted. Its steps have an order. Ports come first. Probes are answered
// while the log is checked. The front exists before raft does, since raft replays entries as
// it starts. Clients are served last.
func Open(cfg Config) (_ *Node, err error) {
	if cfg.files == nil { // the caller has not validated it
		if err := cfg.Validate(); err != nil {
			return nil, err
		}
	}
	n := &Node{
		lifecycle: newLifecycle(cfg.Log), raftGroup: &raftGroup{}, cfg: cfg, files: cfg.files,
		leaders: lead.NewTracker(), timeouts: newTimeouts(&cfg),
	}
	n.clock = &timekeeper{newClock(cfg.Clock, cfg.Log), n.raftGroup, func() int64 { return n.machine.time.Load() }}
	if n.metrics, err = newMetrics(); err != nil {
		return nil, err
	}
	if cfg.Labels != nil {
		n.labels = &labeler{Labeler: cfg.Labels, raftGroup: n.raftGroup, name: cfg.Name, log: cfg.Log, failures: n.metrics.labels}
	}
	defer func() {
		if err != nil {
			n.unwind()
		}
	}()
	listeners, err := n.listen()
	if err != nil {
		return nil, err
	}
	n.openWeb(listeners.http)
	if listeners.profiles != nil {
		n.openProfiles(listeners.profiles)
	}
	if err := n.openStore(); err != nil {
		return nil, err
	}
	if err := n.openLinks(); err != nil {
		return nil, err
	}
	n.openFront(listeners)
	if err := n.openRaft(); err != nil {
		return nil, err
	}
	if err := n.openGossip(); err != nil {
		return nil, err
	}
	n.openPaths()
	if err := n.serve(listeners); err != nil {
		return nil, err
	}
	n.follow()
	n.opened.Store(true)
	return n, nil
}

// Addr returns where Redis clients reach the node.
func (n *Node) Addr() string { return n.addresses.redis }

// Serves reports whether the node can serve clients, as /readyz does.
func (n *Node) Serves() bool {
	return !slices.ContainsFunc(n.conditions(), func(c web.Condition) bool { return !c.OK })
}

// Write implements server.Backend. It remembers the index for all clients of this node, so
// that a local read on another connection also sees what was acknowledged here; see catchUp.
func (n *Node) Write(ctx context.Context, db int, g *fsm.Group) ([]resp.Value, uint64, error) {
	replies, index, err := n.proposer.write(ctx, db, g)
	for told := n.reads.told.Load(); index > told && !n.reads.told.CompareAndSwap(told, index); {
		told = n.reads.told.Load()
	}
	return replies, index, err
}

// flushTime is how long a node that closes waits for an OpenTelemetry collector.
const flushTime = time.Second

// Close stops the node in order. It transfers the leadership, finishes what clients have
// asked for, and stops. The node stays a member of the cluster. When ctx ends Close does not
// wait for clients any more.
func (n *Node) Close(ctx context.Context) error {
	if n.stopping.Swap(true) {
		return errors.New("closed twice")
	}
	if n.stepDown(ctx) && n.labels != nil {
		pause(ctx, rerouteTime) // clients that are still sent here are served
	}
	err := n.front.Shutdown(ctx)
	flush, cancel := context.WithTimeout(ctx, flushTime)
	defer cancel()
	n.telemetry.Flush(flush)
	n.unwind()
	return err
}

// Kill stops the node as a crash would, without waiting for anybody.
func (n *Node) Kill() {
	if n.stopping.Swap(true) {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	n.front.Shutdown(ctx)
	n.unwind()
}
