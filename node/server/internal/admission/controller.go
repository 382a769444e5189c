package admission

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
)

// The parts of the reserve at which the node holds clients back.
const (
	sharedData = 0.25 // of other data than jobs: all that an Unknown client adds waits
	sharedJobs = 0.4  // of jobs: those of Unknown clients wait until workers have freed space, so they never stop the pops
	slowPops   = 0.5  // the node hands out a job each popInterval
	stopPops   = 0.75 // the rest is for the jobs that are running
)

// Config is what a Controller needs. All fields are required.
type Config struct {
	Backend    backend.Backend
	Settings   func() *fsm.Settings
	Hold       func() fsm.Hold
	NearlyFull func() bool // the next writes may be refused
	Paused     func() bool // no write may go into the log
	Log        *slog.Logger
}

// A Controller is the part of the decision that a node's clients share. Its methods may be called concurrently.
type Controller struct {
	Config
	hosts    *hosts
	orphans  orphans
	shared   recentHosts // see SharedHosts
	unlisted recentHosts // see UnlistedHosts
	diskFull atomic.Bool
	users    atomic.Pointer[workerUsers]

	mu     sync.Mutex
	pools  map[int]*pool        // by database
	logged map[string]time.Time // by message
}

// New returns a controller. Call Run.
func New(cfg Config) *Controller {
	return &Controller{Config: cfg, hosts: newHosts(cfg.Backend, cfg.Settings), pools: map[int]*pool{}, logged: map[string]time.Time{}}
}

// Run keeps the cluster's record of workers' hosts up to date, and forgets what is old, until ctx ends.
func (c *Controller) Run(ctx context.Context) {
	const check = 10 * time.Second
	ticker := time.NewTicker(check)
	defer ticker.Stop()
	for {
		select {
		case <-c.hosts.entered:
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		c.hosts.record(ctx)
		c.shared.forget()
		c.unlisted.forget()
		c.resetGrants()
	}
}

// SetDiskFull says whether too few nodes have disk space for the log.
func (c *Controller) SetDiskFull(full bool) { c.diskFull.Store(full) }

// Scarce reports whether the cluster is full, or nearly.
func (c *Controller) Scarce() bool { return c.diskFull.Load() || c.NearlyFull() }

// limits reports whether a producer's next job might be refused.
func (c *Controller) limits() bool {
	settings := c.Settings()
	return settings.QueueLimits() != nil || settings.Quotas() != nil || c.Scarce()
}

// HasWorker reports whether an IP address has taken a job lately, at any node.
func (c *Controller) HasWorker(host string) bool { return c.hosts.has(host) }

// SharedHosts returns some addresses whose jobs have lately had to wait, because they could be a producer's or a worker's.
func (c *Controller) SharedHosts() []string {
	if len(c.workerUsers()) > 0 {
		return nil
	}
	return c.shared.list()
}

// UnlistedHosts returns some addresses that have lately taken jobs as a user who is not in worker-users.
func (c *Controller) UnlistedHosts() []string {
	if len(c.workerUsers()) == 0 {
		return nil
	}
	return c.unlisted.list()
}

// workerUsers is the parsed form of the setting.
type workerUsers struct {
	of    *fsm.Settings
	names []string
}

func (c *Controller) workerUsers() []string {
	settings := c.Settings()
	if u := c.users.Load(); u != nil && u.of == settings {
		return u.names
	}
	text, _ := settings.Get(fsm.WorkerUsers)
	names := strings.Fields(text)
	if old := c.users.Swap(&workerUsers{settings, names}); old != nil && !slices.Equal(old.names, names) {
		c.unlisted.clear()
	}
	return names
}

// HoldsJobs reports whether pops have to wait in all databases.
func (c *Controller) HoldsJobs() bool { return HoldsJobs(c.Hold().Reserve) }

// warn logs a message at most once a minute.
func (c *Controller) warn(message string, attrs ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.logged[message]) >= time.Minute {
		c.logged[message] = time.Now()
		c.Log.Warn(message, attrs...)
	}
}
