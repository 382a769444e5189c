package node

import (
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/memory"
)

// leastMemory is the least memory that a node should have.
const leastMemory = 512 << 20

// gauge returns the gauge of the node's heap. GOMEMLIMIT is a soft limit, and usually 80 % of the real one. A tiny
// one decides what is evicted, and is no reason to cancel anything.
func (c *Config) gauge() pressure.Gauge {
	switch {
	case c.Host.Gauge != nil:
		return *c.Host.Gauge
	case c.Host.Shared:
		return pressure.Gauge{}
	}
	return pressure.Gauge{Heap: pressure.Process(), Memory: min(max(c.memory/4*5, leastMemory), memory.Allowed("/"), memory.Machine("/"))}
}
