package server

import (
	"bytes"
	"context"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/task"
)

const (
	// workerRefresh is how old the cluster's record of a connected worker's host may get.
	workerRefresh = 10 * time.Minute
	// workerCheck is how often that is looked at.
	workerCheck = 10 * time.Second
)

var noteWorkers = fsm.Lookup("SETTINGS|WORKERS")

// workerHosts knows the IP addresses that workers connect from. A worker's other connections may reach any member,
// and so may its retry after a failover, so it records them in the settings. Its methods may be called concurrently.
type workerHosts struct {
	settings func() *fsm.Settings
	backend  Backend
	entered  chan struct{}

	mu   sync.Mutex
	open map[string]int       // workers' connections to this node; 0 from their end until the next check
	left map[string]time.Time // when hosts were taken out of open; their record may still be on its way
}

func newWorkerHosts(backend Backend, settings func() *fsm.Settings) *workerHosts {
	return &workerHosts{backend: backend, settings: settings, entered: make(chan struct{}, 1), open: map[string]int{}, left: map[string]time.Time{}}
}

func hostOfConn(conn net.Conn) string {
	host, _, _ := net.SplitHostPort(conn.RemoteAddr().String()) // a Unix socket has none
	return host
}

func (w *workerHosts) enter(host string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.open[host]++; w.age(host) >= workerRefresh {
		task.Signal(w.entered)
	}
}

func (w *workerHosts) leave(host string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open[host]--
}

// touch records the name of a worker's process as if it were a host, for a library whose requests carry one,
// or a sender.producerName.
func (w *workerHosts) touch(process string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, here := w.open[process]; !here && w.age(process) >= workerRefresh {
		w.open[process] = 0
		task.Signal(w.entered)
	}
}

func (w *workerHosts) age(host string) time.Duration {
	return time.Since(time.UnixMilli(fsm.WorkerSeen(w.settings(), host)))
}

// has reports whether any member has a worker from a host, or had one lately.
func (w *workerHosts) has(host string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, here := w.open[host]
	return here || !w.left[host].IsZero() || w.age(host) < fsm.WorkerMemory*time.Millisecond
}

// run keeps the record up to date until ctx ends.
func (w *workerHosts) run(ctx context.Context) {
	ticker := time.NewTicker(workerCheck)
	defer ticker.Stop()
	for {
		select {
		case <-w.entered:
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		if hosts := w.due(); hosts != nil && fsm.FeatureWaitingPushes.On(w.backend.Level()) {
			var g fsm.Group
			g.Add(noteWorkers, append([][]byte{nil}, hosts...), nil)
			_, _, _ = w.backend.Write(ctx, 0, &g) // the next check repeats it
		}
	}
}

// due returns all hosts of this node's workers if the record of any is old, and else nil.
func (w *workerHosts) due() (hosts [][]byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.left, func(_ string, at time.Time) bool { return time.Since(at) > time.Minute })
	old := false
	for host, n := range w.open {
		if n == 0 {
			delete(w.open, host)
			w.left[host] = time.Now()
		}
		hosts, old = append(hosts, []byte(host)), old || w.age(host) >= workerRefresh
	}
	if !old {
		return nil
	}
	slices.SortFunc(hosts, bytes.Compare)
	return hosts
}
