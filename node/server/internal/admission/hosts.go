package admission

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/task"
)

// workerRefresh is how old the cluster's record of a connected worker's host may get.
const workerRefresh = 10 * time.Minute

var noteWorkers = fsm.Lookup("SETTINGS|WORKERS")

// hosts knows the IP addresses that workers connect from. A worker's other connections may reach any member,
// and so may its retry after a failover, so it records them in the settings. Its methods may be called concurrently.
type hosts struct {
	settings func() *fsm.Settings
	backend  backend.Backend
	entered  chan struct{}

	mu   sync.Mutex
	open map[string]int       // workers' connections to this node; 0 from their end until the next check
	left map[string]time.Time // when hosts were taken out of open; their record may still be on its way
}

func newHosts(backend backend.Backend, settings func() *fsm.Settings) *hosts {
	return &hosts{backend: backend, settings: settings, entered: make(chan struct{}, 1), open: map[string]int{}, left: map[string]time.Time{}}
}

// enter counts a connection that has taken a job, and reports whether the cluster may not know of its host.
func (h *hosts) enter(host string) (unrecorded bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.open[host]++
	if h.age(host) < workerRefresh {
		return false
	}
	task.Signal(h.entered)
	return true
}

func (h *hosts) leave(host string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.open[host]--
}

func (h *hosts) age(host string) time.Duration {
	return time.Since(time.UnixMilli(h.settings().WorkerSeen(host)))
}

// has reports whether any member has a worker from a host, or had one lately.
func (h *hosts) has(host string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, here := h.open[host]
	return here || !h.left[host].IsZero() || h.age(host) < fsm.WorkerMemory*time.Millisecond
}

// record brings the cluster's record up to date. If that fails, the next call repeats it.
func (h *hosts) record(ctx context.Context) {
	if due := h.due(); due != nil && fsm.FeatureWaitingPushes.On(h.backend.Level()) {
		var g fsm.Group
		g.Add(noteWorkers, append([][]byte{nil}, due...), nil)
		_, _, _ = h.backend.Write(ctx, 0, &g)
	}
}

// due returns all hosts of this node's workers if the record of any is old, and else nil.
func (h *hosts) due() (hosts [][]byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.left, func(_ string, at time.Time) bool { return time.Since(at) > time.Minute })
	old := false
	for host, n := range h.open {
		if n == 0 {
			delete(h.open, host)
			h.left[host] = time.Now()
		}
		hosts, old = append(hosts, []byte(host)), old || h.age(host) >= workerRefresh
	}
	if !old {
		return nil
	}
	slices.SortFunc(hosts, bytes.Compare)
	return hosts
}
