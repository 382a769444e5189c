package server

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/spool"
	"github.com/trivetdb/trivet/node/internal/stats"
	"github.com/trivetdb/trivet/node/internal/tick"
	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/node/server/internal/access"
	"github.com/trivetdb/trivet/node/server/internal/admission"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/clientmem"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/config"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/node/server/internal/delivery"
	"github.com/trivetdb/trivet/node/server/internal/feed"
	"github.com/trivetdb/trivet/node/server/internal/info"
	"github.com/trivetdb/trivet/node/server/internal/latency"
	"github.com/trivetdb/trivet/node/server/internal/operator"
	"github.com/trivetdb/trivet/node/server/internal/throttle"
	"github.com/trivetdb/trivet/resp"
)

// Options are what a Server needs. The zero value of a field means its default.
// CONFIG SET overrides some of them.
type Options struct {
	Backend      Backend               // the node; required
	Passwords    []string              // of the default user; none: it needs none; see access.Control
	Redirect     bool                  // a follower answers MOVED to what it cannot serve, instead of forwarding it
	Linearizable bool                  // new connections read linearizably, instead of locally
	SimpleDB     bool                  // the classic listeners speak simpledb's dialect, instead of classic
	WriteTimeout time.Duration         // how long a client may stall while others wait for it; default 30 s
	GuestTime    time.Duration         // how long a client may take to authenticate and to send its first command; default 60 s
	ClientMemory int64                 // bytes for all clients together, beyond which they wait in turn; default: no limit; CONFIG SET maxmemory-clients
	Name         string                // of the node, for CLIENT LIST
	FirstID      int64                 // client IDs begin after it: they must be unique in the cluster
	Version      string                // of trivet, for INFO
	RedisVersion string                // that HELLO and INFO report; default: the one whose commands trivet has
	RunID        string                // of this process, 40 hexadecimal digits
	RedisAddr    string                // host:port that Redis clients connect to, for INFO
	TLS          bool                  // that port speaks TLS
	ClassicAddr  string                // host:port that classic clients connect to; "" for none
	Log          *slog.Logger          // default: none
	Registerer   prometheus.Registerer // where metrics go; default: nowhere
	Catalog      *queues.Catalog       // answers QUEUE LIST; default: that replies null
	Queues       *queues.Recorder      // answers QUEUE HISTORY; default: one without samples
	Feeder       Feeder                // serves PSYNC; default: replication is refused
	// Settings are the node's own values for those that CONFIG SET has not set.
	Settings fsm.Configured
	// RedirectAware is Redirect for leader-aware connections alone: those that CLUSTER has told the topology.
	RedirectAware bool
	// Views has the gauge of the heap, and may cancel backups. Default: nothing is measured.
	Views *pressure.Views
	// Spool keeps large requests while they arrive, if memory is short. Default: they wait unread.
	Spool *spool.Spool
	// Probe answers RAFT FOLLOW with DRYRUN. Default: that is refused.
	Probe func(context.Context, fsm.Link) (string, error)
	// LargestWrite returns the bytes of the largest request or transaction that the node has memory for, now and
	// if it were empty. Default: no limit.
	LargestWrite func() (now, empty int)
	// Expect is called before a large one is read, and may block while it frees memory. Default: nothing.
	Expect func(bytes int)
	// NearlyFull reports whether the next writes may be refused for lack of memory or disk space. Default: never.
	NearlyFull func() bool
	// Hold is fsm.State.Hold. Default: none.
	Hold func() fsm.Hold
	// AwaitAcknowledged waits until the node has applied all writes that it, or any node, has answered. If it has
	// learned those of any node, it returns the time of a linearizable read, and otherwise 0. It may be nil.
	AwaitAcknowledged func(ctx context.Context, anyNode bool) (now int64)
	// Peers lets PUBLISH count the subscribers of other nodes. The node must then call RefreshCounts and ReceiveCounts.
	// Default: only this node's count.
	Peers *Peers
	// OnSlow gets what SLOWLOG gets. It must not block.
	OnSlow func(stats.SlowCommand)
}

const (
	defaultWriteTimeout = 30 * time.Second
	defaultGuestTime    = 60 * time.Second
)

// A Server serves clients on any number of listeners. Its methods that the node calls while
// it applies the log (Deliver, Changed, Configure, SetUsers and others) must not block.
type Server struct {
	*access.Control // users and permissions
	*feed.Service   // subscribers, tracked keys and monitors

	opts       Options
	settings   atomic.Pointer[fsm.Settings] // of the cluster; never nil
	config     *config.Parameters
	maxReplies atomic.Int64 // client-output-buffer-limit normal: bytes; 0 is no limit
	table      *command.Table
	funcs      []localFunc // see bind
	sentinel   *sentinel
	log        *slog.Logger
	ctx        context.Context // ends when the remaining connections are cut off
	cancel     context.CancelFunc
	chores     sync.Once // starts what runs beside the sessions

	conns       *client.Registry
	reads       slots
	longReads   slots // one, see session.read
	lua         luaRuns
	throttle    throttle.Throttle
	admission   *admission.Controller
	admin       *operator.Service
	pops        *delivery.Tracker
	readOnly    atomic.Bool // see SetReadOnly
	removed     atomic.Bool // see Dismiss
	quarantined atomic.Bool // see Quarantine

	usage  *clientmem.Pool
	parked parkedPops
	drain  drain
	counts counters.Totals
	info   *info.Reporter
	flows  stats.Flows

	latency *latency.Monitor
	aclLog  stats.ACLLog
}

// New returns a server. It serves nothing before Serve is called.
func New(opts Options) *Server {
	if opts.WriteTimeout <= 0 {
		opts.WriteTimeout = defaultWriteTimeout
	}
	if opts.GuestTime <= 0 {
		opts.GuestTime = defaultGuestTime
	}
	opts.RedisVersion = cmp.Or(opts.RedisVersion, command.NewestRedis)
	if opts.Queues == nil {
		opts.Queues = new(queues.Recorder)
	}
	if opts.Views == nil {
		opts.Views = new(pressure.Views)
	}
	if opts.Hold == nil {
		opts.Hold = func() fsm.Hold { return fsm.Hold{} }
	}
	if opts.Log == nil {
		opts.Log = slog.New(slog.DiscardHandler)
	}
	s := &Server{
		opts:      opts,
		table:     command.NewTable(),
		log:       opts.Log,
		usage:     clientmem.NewPool(clientmem.Config{Views: opts.Views, Spool: opts.Spool, LargestWrite: opts.LargestWrite, Expect: opts.Expect, Hold: opts.Hold, Log: opts.Log}),
		reads:     newSlots(),
		longReads: make(slots, 1),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.conns = client.NewRegistry(client.Config{
		Ctx: s.ctx, Node: opts.Name, FirstID: opts.FirstID, Linearizable: opts.Linearizable, WriteTimeout: opts.WriteTimeout, GuestTime: opts.GuestTime,
		SessionBytes: int64(unsafe.Sizeof(session{})), Memory: opts.ClientMemory, Budget: s.usage.Budget, Counts: &s.counts, Log: s.log, Backend: opts.Backend,
		HasUser: func(name string) bool { return s.KnownUsers().Get(name) != nil },
		Members: func() int { return s.opts.Backend.Size() }, Serving: s.serving,
	})
	s.pops = delivery.NewTracker(delivery.Config{Level: func() uint64 { return s.opts.Backend.Level() }, Log: s.log, Write: func(ctx context.Context, g *fsm.Group) ([]resp.Value, error) {
		replies, _, err := opts.Backend.Write(ctx, 0, g)
		return replies, err
	}})
	s.admission = s.newAdmission()
	users := func() *acl.Users { return s.KnownUsers() } // the Control is made below
	if opts.Peers != nil {
		s.Service = feed.NewInCluster(s.conns, opts.Views, users, *opts.Peers)
	} else {
		s.Service = feed.New(s.conns, opts.Views, users)
	}
	s.Control = access.New(access.Config{
		Passwords: opts.Passwords, Table: s.table, Backend: opts.Backend, Clients: s.conns, Hub: &s.Hub, Log: &s.aclLog, Settings: &s.settings,
		Protected: func() bool { return s.config.Value("protected-mode") == "yes" },
	})
	s.latency = latency.New(s.table, opts.OnSlow)
	s.config = &config.Parameters{
		Settings: &s.settings, Backend: opts.Backend, ClientMemory: opts.ClientMemory, RedisAddr: opts.RedisAddr,
		Users: s.KnownUsers,
	}
	s.admin = s.newOperatorService()
	s.Configure(&fsm.Settings{})
	s.counts.Started = time.Now()
	for _, r := range s.table.All {
		s.counts.ByCommand = append(s.counts.ByCommand, &r.Stats)
	}
	s.info = s.newReporter()
	s.funcs = s.bind()
	s.sentinel = s.newSentinel()
	if opts.Registerer != nil {
		s.info.Register(opts.Registerer)
	}
	return s
}

// Serve accepts the connections of a port until Shutdown, and returns nil then. It closes l.
func (s *Server) Serve(l net.Listener, port Port) error {
	s.chores.Do(func() {
		go s.info.SampleRates(s.ctx)
		go s.info.KeepHistory(s.ctx)
		go tick.Every(s.ctx.Done(), idleCheck, func() { s.conns.EndIdle(time.Duration(s.settings.Load().Int("timeout", 0)) * time.Second) })
		go tick.Every(s.ctx.Done(), throttleSweep, s.throttle.Expire)
		go s.usage.Watch(s.conns)
		go s.conns.EndFlooded()
		go s.pops.Run(s.ctx)
		go s.admission.Run(s.ctx)
	})
	return s.conns.Serve(l, func(conn net.Conn) { s.accept(conn, port) })
}

// accept starts a session, or refuses the connection if there are too many.
func (s *Server) accept(conn net.Conn, port Port) {
	se := newSession(s, conn, port)
	room := s.usage.MaxConns(s.conns.Total(), func() bool { return s.admission.HasWorker(hostOf(conn)) })
	if full := s.conns.Start(&se.Conn, min(s.maxClients(), room), se); full {
		s.usage.Rejected(s.maxClients())
	}
}

// Drain comes before Shutdown. From now on a client that asks for a job is disconnected instead. It returns once
// the clients are done with the jobs that they have to put back, or ctx ends.
func (s *Server) Drain(ctx context.Context) { s.drain.run(ctx, s.conns) }

// serving is client.Config.Serving.
func (s *Server) serving() time.Duration {
	if s.drain.on.Load() {
		return 0
	}
	return time.Since(s.counts.Started)
}

// Shutdown stops accepting, and closes each connection once everything that was read from
// it is answered. An idle connection is closed between two commands; a busy one together
// with its next reply, so that a client that checks the connection before it sends never
// loses a command. If ctx ends first, the rest is cut off and its error returned.
func (s *Server) Shutdown(ctx context.Context) error {
	graceful := ctx.Err() == nil
	if s.conns.Stop(ctx) {
		s.pops.Settle(ctx)
		s.AwaitCounts() // or subscribers that move to another node would count twice
		s.cancel()
		return nil
	}
	s.cancel()
	for _, se := range s.conns.List() {
		se.Kill()
	}
	if graceful {
		s.settleKilled()
	}
	return ctx.Err()
}

// Dismiss is called when the node was removed from the cluster, so that its state is out
// of date. Each connection is closed once what was read from it is answered. New ones are
// accepted, for operators; a command that needs the cluster is refused and ends them.
func (s *Server) Dismiss() {
	s.removed.Store(true)
	s.sendAway()
}

// Quarantine is like Dismiss, for a node whose state has diverged from the cluster's. With
// false, the server answers all commands again.
func (s *Server) Quarantine(on bool) {
	if s.quarantined.Store(on); on {
		s.sendAway()
	}
}

func (s *Server) sendAway() {
	s.conns.Pause.End()
	for _, se := range s.conns.List() {
		se.Leave()
	}
}

// Rediscover closes each connection once what was read from it is answered, so that
// clients look for the leader again.
func (s *Server) Rediscover() { s.conns.EndReads(0) }

// HasClients reports whether any client is connected.
func (s *Server) HasClients() bool { return s.conns.Total() > 0 }

// Returned takes note of elements that the node had return, since the node of the clients that
// popped them was lost. V is the reply to TX|LOST.
func (s *Server) Returned(v resp.Value) { s.pops.Report(v) }

// SetShort says whether too few nodes have disk space for the log. If so, sessions refuse
// producers' writes.
func (s *Server) SetShort(short bool) { s.admission.SetDiskFull(short) }
