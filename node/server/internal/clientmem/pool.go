package clientmem

import (
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/spool"
	"github.com/trivetdb/trivet/node/internal/tick"
	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/client"
)

// Config is what a Pool needs. server.Options explains the fields.
type Config struct {
	Views        *pressure.Views
	Spool        *spool.Spool            // may be nil
	LargestWrite func() (now, empty int) // may be nil
	Expect       func(bytes int)         // may be nil
	Hold         func() fsm.Hold
	Log          *slog.Logger
}

// A Pool is a node's memory for clients. Its methods may be called concurrently.
type Pool struct {
	*budget.Budget
	cfg         Config
	capacity    capacity
	keeping     keeping
	heldUploads reminder
}

// NewPool returns a pool without a limit.
func NewPool(cfg Config) *Pool {
	p := &Pool{cfg: cfg}
	p.capacity.gauge, p.keeping.gauge = cfg.Views.Gauge, cfg.Views.Gauge
	p.Budget = budget.New(p.capacity.pressure)
	return p
}

// watchPeriod is how often Watch looks at the connections.
const watchPeriod = 200 * time.Millisecond

// Watch ends clients that stall while others wait, and idle ones that the node has no memory for. It returns when
// the registry's context ends.
func (p *Pool) Watch(conns *client.Registry) {
	stalls := stallWatch{pool: p, conns: conns}
	tick.Every(conns.Ctx.Done(), watchPeriod, func() {
		stalls.check()
		p.keeping.shed(conns, p.capacity.used())
		p.capacity.endSurplus(conns)
	})
}

// A reminder paces a line in the log. It may be used concurrently.
type reminder struct{ minute atomic.Int64 }

// due reports true once a minute.
func (r *reminder) due() bool {
	minute := time.Now().Unix() / 60
	return r.minute.Swap(minute) != minute
}
