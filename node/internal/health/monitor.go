package health

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
)

const (
	// checkPeriod is how often the node checks its health.
	checkPeriod = time.Second
	// transferTimeout is how long a leadership transfer may take.
	transferTimeout = 8 * time.Second
)

// A Group is a consensus.Group.
type Group interface {
	Leads() bool
	Members() []peer.Member
	Self() (peer.Member, bool)
	OtherLeader() (peer.Member, bool)
	Successor(ctx context.Context, id string) (consensus.Successor, error)
	Transfer(ctx context.Context, id string) error
	Resign(ctx context.Context, why string) error
}

// A Replica is a replica.Replica.
type Replica interface {
	Applied() uint64
	Applying() bool
	Delayed() bool
	Restoring() bool
	Refused() bool
	Lag(context.Context) (uint64, error)
	PublishDiskFull(ctx context.Context, full bool)
}

// A Store is a store.Dir.
type Store interface {
	Fault() error
	Busy() time.Duration
	Snapshotting() bool
	LogBytes() int64
	Reserved() int64
	Full() bool
	DropSnapshots() error
	Aside() []string
	DropAside() error
	StateDamage() error
	Dropped() []string
	FindDropped()
}

// Peers is a peer.Directory.
type Peers interface {
	Status(context.Context, peer.Member) (peer.Status, error)
	Survey(context.Context, []peer.Member) map[string]peer.Status
}

// Config is what a Monitor needs. All fields but SharedProcess are required.
type Config struct {
	Group   Group
	Replica Replica
	Store   Store
	Peers   Peers
	Disk    *Disk
	Log     *slog.Logger

	SharedProcess bool // other nodes run in it, so its memory is not measured

	Restart      func(why error)   // asks for a new process, and does not block
	RefuseGrowth func(refuse bool) // turns the refusal of producers on or off
}

// A Monitor watches over one node. Its exported methods may be called concurrently.
type Monitor struct {
	cfg      Config
	lag      atomic.Pointer[lag]
	inStep   atomic.Pointer[time.Time] // when CaughtUp last was true
	watchdog watchdog
	short    atomic.Bool // see ShortOfSpace

	// Only check uses these.
	nextHandover time.Time // the earliest, for a slow disk
	rejoined     bool      // damaged data need not be kept any more
}

// NewMonitor returns a Monitor that does nothing until Start.
func NewMonitor(cfg Config) *Monitor { return &Monitor{cfg: cfg} }

// Start begins the checks. Each has its own goroutine, since a disk that hangs blocks some of them.
func (m *Monitor) Start(tasks *task.Group) {
	tasks.Every(lagPeriod, m.measureLag)
	tasks.Every(checkPeriod, m.check)
	tasks.Every(checkPeriod, m.checkSpace)
	if len(m.cfg.Store.Dropped()) > 0 { // only a start adds one
		tasks.Every(checkPeriod, func(context.Context) { m.cfg.Store.FindDropped() })
	}
	tasks.Every(checkPeriod, func(context.Context) { m.cfg.Disk.measureUsage(m.cfg.Store, !m.cfg.SharedProcess) })
}

func (m *Monitor) check(ctx context.Context) {
	m.dropDamaged()
	m.observeProgress()
	if m.cfg.Group.Leads() {
		m.checkLeader(ctx)
	}
	m.restartIfStuck()
}

// dropDamaged deletes the damaged data that this node has set aside, once it has a vote again and
// holds everything that the leader has.
func (m *Monitor) dropDamaged() {
	if m.rejoined {
		return
	}
	entries, known := m.Lag()
	if self, _ := m.cfg.Group.Self(); entries > 0 || !known || !self.Voter {
		return
	}
	m.rejoined = true
	paths := m.cfg.Store.Aside()
	if len(paths) == 0 {
		return
	}
	if err := m.cfg.Store.DropAside(); err != nil {
		m.cfg.Log.Error("cannot delete the damaged data; delete damaged-* from the data directory yourself", "err", err)
		return
	}
	m.cfg.Log.Info("this node has recovered; deleted the damaged data", "paths", paths)
}
