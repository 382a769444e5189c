package admission

import (
	"sync"

	"github.com/trivetdb/trivet/fsm"
)

// A worker writes before it takes its first job: it registers, and takes locks. So a Producer may store a little in a full cluster.
const (
	connectionGrant = 16 << 10
	nodeGrant       = 6 << 20 // while the cluster stays full; those of three nodes are far from slowing the pops
	grantShare      = 10      // of a small reserve, for the same reason
)

// grants counts what a node has granted. An address gets at most half of what the others have left, so a producer
// that reconnects cannot keep the workers of other hosts from starting.
type grants struct {
	mu     sync.Mutex
	total  int64
	byHost map[string]int64
}

func (g *grants) take(host string, bytes int64, reserve fsm.Reserve) bool {
	most := int64(nodeGrant)
	if reserve.Size > 0 {
		most = min(most, reserve.Size/grantShare)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.byHost[host]+2*bytes > most-g.total {
		return false
	}
	if g.byHost == nil {
		g.byHost = map[string]int64{}
	}
	g.total += bytes
	g.byHost[host] += bytes
	return true
}

func (g *grants) reset() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.total, g.byHost = 0, nil
}
