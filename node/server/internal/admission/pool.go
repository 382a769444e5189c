package admission

import (
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

const popInterval = time.Second

// A pool is what the clients of a node share while they draw on one reserve. Each database with a quota has its own, so
// that its clients never wait for another's. All others share that of the cluster.
type pool struct {
	grants  grants
	batches batches

	mu     sync.Mutex
	popped time.Time // when the last job was let through beyond slowPops
}

// clusterPool stands for the cluster among the numbers of databases.
const clusterPool = -1

// pool returns the one that applies to the client.
func (c *Client) pool() *pool {
	db := c.conn.DB()
	if c.c.Settings().Quota(db) == nil || c.c.Scarce() {
		db = clusterPool
	}
	c.c.mu.Lock()
	defer c.c.mu.Unlock()
	if c.c.pools[db] == nil {
		c.c.pools[db] = new(pool)
	}
	return c.c.pools[db]
}

// resetGrants renews the grants of the pools whose shortage is over.
func (c *Controller) resetGrants() {
	scarce, full := c.Scarce(), c.Hold().FullDatabases
	c.mu.Lock()
	defer c.mu.Unlock()
	for db, p := range c.pools {
		if _, short := full[db]; !short && !scarce {
			p.grants.reset()
		}
	}
}

// reserve returns the one that applies to the client.
func (c *Client) reserve() fsm.Reserve { return c.c.Hold().ReserveOf(c.conn.DB()) }

// Scarce reports whether the client's database is full, or the cluster is, or nearly.
func (c *Client) Scarce() bool {
	return c.c.Scarce() || c.c.Settings().Quotas() != nil && c.reserve().Size > 0
}

// HoldsJobs reports whether pops have to wait, because little of a reserve is left for what their jobs store.
func HoldsJobs(r fsm.Reserve) bool { return r.Used >= slowPops }

// HoldsJobs reports whether the client's pops have to wait.
func (c *Client) HoldsJobs() bool { return HoldsJobs(c.reserve()) }

// AdmitsPop reports whether the client may take a job now. Ready reports whether it would find one, so that workers of
// empty queues use up no turns.
func (c *Client) AdmitsPop(ready func() bool) bool {
	used := c.reserve().Used
	if used < slowPops {
		return true
	}
	if c.c.HoldsJobs() {
		c.c.warn("workers wait, because the cluster is full and has little space for what their jobs store; delete results or finished jobs, or add memory or disk space")
	} else {
		c.c.warn("workers wait, because their database is beyond its quota and has little space for what their jobs store; delete results or finished jobs, or raise db-maxmemory", "db", c.conn.DB())
	}
	return used < stopPops && ready() && c.pool().takeTurn()
}

func (p *pool) takeTurn() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.popped) < popInterval {
		return false
	}
	p.popped = time.Now()
	return true
}
