package admission

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// recentHosts are addresses that did something in the last hour, for the node's status.
type recentHosts struct {
	mu   sync.Mutex
	seen map[string]time.Time
}

func (r *recentHosts) add(host string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.seen == nil {
		r.seen = map[string]time.Time{}
	}
	r.seen[host] = time.Now()
}

// forget drops the old ones.
func (r *recentHosts) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.seen, func(_ string, at time.Time) bool { return time.Since(at) > time.Hour })
}

func (r *recentHosts) clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.seen = nil
}

// list returns the first few.
func (r *recentHosts) list() []string {
	const most = 8
	r.mu.Lock()
	defer r.mu.Unlock()
	hosts := slices.Sorted(maps.Keys(r.seen))
	return hosts[:min(len(hosts), most)]
}
