package node

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/trivetdb/trivet/node/internal/audit"
	"github.com/trivetdb/trivet/node/internal/clock"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/health"
	"github.com/trivetdb/trivet/node/internal/membership"
	"github.com/trivetdb/trivet/node/internal/peerauth"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/telemetry"
	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/node/server"
)

// A Node is one member of a cluster, or a node that is about to become one. Get it from Open. Its
// methods may be called concurrently.
type Node struct {
	lifecycle
	cfg       Config
	addresses addresses
	bound     []slog.Attr // see listeners
	metrics   *metrics
	site      *site // probes, metrics and the console

	dir   *store.Dir
	disk  *health.Disk
	views *pressure.Views // has the gauge of the heap, too
	links *links
	front *server.Server // serves clients

	queueHistory queues.Recorder
	catalog      *queues.Catalog

	clock      *clock.Clock
	replica    *replica.Replica
	group      *consensus.Group // the replica's
	gossip     *peerauth.Gossip
	keyring    *peerauth.Keyring // nil unless the password protects the peer port
	membership *membership.Membership
	health     *health.Monitor
	attendance *health.Attendance
	auditor    *audit.Auditor
	audited    *audited

	backups    *backups
	external   *external
	firstVoter *firstVoter
	users      *userSync
	actions    *actionLog
	passwords  *passwordMonitor
	status     *reporter
	telemetry  *telemetry.Exporter // nil if no collector is configured
}

// Open starts a node. It accepts clients at once, but they wait until the node is in a cluster with
// a leader. Errors say what to fix. They wrap store.ErrDamaged if the data directory cannot be
// trusted.
func Open(cfg Config) (*Node, error) {
	if cfg.files == nil { // the caller has not validated it
		if err := cfg.Validate(); err != nil {
			return nil, err
		}
	}
	const attempts = 3
	n, err := openNode(cfg)
	for i := 1; i < attempts && errors.Is(err, replica.ErrColdLoad); i++ {
		cfg.Log.Error("cannot load the cold data; opening the data directory again to check its files", "err", err)
		n, err = openNode(cfg)
	}
	return n, err
}

func openNode(cfg Config) (_ *Node, err error) {
	n := &Node{lifecycle: newLifecycle(cfg.Log), cfg: cfg, views: &pressure.Views{Gauge: cfg.gauge(), Log: cfg.Log}}
	if n.metrics, err = newMetrics(); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			n.unwind()
		}
	}()
	// Ports come first, since one that is taken is the most common mistake. Probes are answered
	// while the log is checked. The front exists before Raft does, since Raft applies entries as it
	// starts. Clients are served last.
	listeners, err := listen(&cfg, n.onClose)
	if err != nil {
		return nil, err
	}
	n.addresses, n.bound = listeners.advertised, listeners.bound
	n.site = openSite(&cfg, listeners, n.metrics.registry, &n.lifecycle)
	if err := n.openStore(); err != nil {
		return nil, err
	}
	if err := n.openLinks(); err != nil {
		return nil, err
	}
	n.external = newExternal(&n.cfg)
	n.openFront(listeners)
	if err := n.openAudit(); err != nil {
		return nil, err
	}
	if err := n.openReplica(); err != nil {
		return nil, err
	}
	if err := n.openMembership(); err != nil {
		return nil, err
	}
	n.openServices()
	if err := n.start(listeners); err != nil {
		return nil, err
	}
	return n, nil
}

// Addr returns where Redis clients reach the node.
func (n *Node) Addr() string { return n.addresses.redis }

// Listening returns the address that each open port is bound to, by the name of its flag. Others may be told different ones.
func (n *Node) Listening() []slog.Attr {
	return slices.Concat(n.bound, []slog.Attr{slog.String("peer", n.links.mux.Addr().String())})
}

// Serves reports whether the node can serve clients, as /readyz does.
func (n *Node) Serves() bool { return n.site.ready() }

// flushTimeout is how long a node that closes waits for an OpenTelemetry collector.
const flushTimeout = time.Second

const (
	// drainTime is how long a node that closes waits for schedulers to put their jobs back.
	drainTime = 15 * time.Second
	// finishTime is how long it may then take to finish the requests in flight.
	finishTime = 10 * time.Second
	// CloseTime is how long Close may need.
	CloseTime = drainTime + finishTime
)

// Close stops the node gracefully. It transfers the leadership, drains, finishes what clients have asked
// for, and stops. The node stays a member of the cluster. When ctx ends Close no longer waits for
// clients.
func (n *Node) Close(ctx context.Context) error {
	if n.stopping.Swap(true) {
		return errors.New("closed twice")
	}
	if n.group.StepDown(ctx) && n.cfg.Labels != nil {
		task.Sleep(ctx, rerouteTime) // clients that are still routed here are served
	}
	draining, stop := context.WithTimeout(ctx, drainTime)
	defer stop()
	n.front.Drain(draining)
	ctx, stop = context.WithTimeout(ctx, finishTime)
	defer stop()
	err := n.front.Shutdown(ctx)
	flush, cancel := context.WithTimeout(ctx, flushTimeout)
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
