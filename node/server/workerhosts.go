package server

import (
	"context"
	"maps"
	"net"
	"sync"
	"time"

	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/resp"
)

// workerMemory is how long a host counts as a worker's after it was last seen as one. It covers a reconnect.
const workerMemory = 10 * time.Second

// askWorkers asks another member for workerHosts.list. It is not a command.
const askWorkers = "WORKERS"

// workerHosts knows the IP addresses that workers connect from. A worker's other connections may reach any
// member, so it asks the others when it needs to. Its methods may be called concurrently.
type workerHosts struct {
	mu     sync.Mutex
	open   map[string]int       // workers' connections to this node
	closed map[string]time.Time // when one of them last ended
	others map[string]time.Time // when another member last named the host

	asking task.Mutex
	asked  time.Time // when the last question began; guarded by asking
}

func newWorkerHosts() *workerHosts {
	return &workerHosts{open: map[string]int{}, closed: map[string]time.Time{}, others: map[string]time.Time{}, asking: task.NewMutex()}
}

func hostOfConn(conn net.Conn) string {
	host, _, _ := net.SplitHostPort(conn.RemoteAddr().String()) // a Unix socket has none
	return host
}

func (w *workerHosts) enter(host string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.open[host]++; w.open[host] == 1 {
		forgetHosts(w.closed)
	}
}

func (w *workerHosts) leave(host string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.open[host]--; w.open[host] == 0 {
		delete(w.open, host)
		w.closed[host] = time.Now()
	}
}

func forgetHosts(seen map[string]time.Time) {
	maps.DeleteFunc(seen, func(_ string, at time.Time) bool { return time.Since(at) >= workerMemory })
}

// list returns the hosts of this node's workers.
func (w *workerHosts) list() resp.Value {
	w.mu.Lock()
	defer w.mu.Unlock()
	forgetHosts(w.closed)
	hosts := resp.List()
	for host := range w.open {
		hosts.Elems = append(hosts.Elems, resp.Str(host))
	}
	for host := range w.closed {
		hosts.Elems = append(hosts.Elems, resp.Str(host))
	}
	return hosts
}

func (w *workerHosts) knows(host string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.open[host] > 0 || time.Since(w.closed[host]) < workerMemory || time.Since(w.others[host]) < workerMemory
}

// has reports whether any member has a worker from a host. It denies that only after a question that began
// during the call, since the worker may have just started. Concurrent calls share one.
func (w *workerHosts) has(ctx context.Context, host string, ask func(context.Context, [][]byte) []resp.Value) bool {
	if w.knows(host) {
		return true
	}
	called := time.Now()
	w.asking.Lock()
	defer w.asking.Unlock()
	if !w.asked.After(called) {
		w.asked = time.Now()
		w.learn(ask(ctx, [][]byte{[]byte(askWorkers)}))
	}
	return w.knows(host)
}

func (w *workerHosts) learn(lists []resp.Value) {
	w.mu.Lock()
	defer w.mu.Unlock()
	forgetHosts(w.others)
	for _, list := range lists {
		for _, host := range list.Elems {
			w.others[host.Str] = time.Now()
		}
	}
}
