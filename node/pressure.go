package node

import (
	"math"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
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
	limit := min(max(c.memory/4*5, leastMemory), memory.Allowed("/"), memory.Machine("/"))
	return pressure.Gauge{Heap: new(memory.Process), Memory: limit, Ceiling: memory.Ceiling("/"), Gaps: heapGaps}
}

func heapGaps() int64 {
	h := memory.ReadHeap()
	return int64(h.Active - h.Used)
}

var (
	heapLiveDesc     = prometheus.NewDesc("trivet_heap_live_bytes", "Heap that survived the last garbage collection.", nil, nil)
	heapLimitDesc    = prometheus.NewDesc("trivet_heap_limit_bytes", "Memory that the live heap is compared with.", nil, nil)
	heapPressureDesc = prometheus.NewDesc("trivet_heap_pressure", "0 normally, 1 if the heap's size forces eviction, 2 if it may cancel digests, and 3 if it may cancel backups.", nil, nil)
	cancelledDesc    = prometheus.NewDesc("trivet_cancelled_views_total", "Digests, backups, full syncs and views of long reads that were cancelled for lack of memory or disk space.", []string{"kind", "short_of"}, nil)
)

// pressureCollector describes the heap, and what was cancelled.
func pressureCollector(views *pressure.Views) collector {
	return newCollector(func(out samples) {
		now := views.Gauge.Read()
		out.gauge(heapLiveDesc, float64(now.Live))
		out.gauge(heapLimitDesc, float64(views.Gauge.Memory))
		out.gauge(heapPressureDesc, float64(now.Level))
		for why, n := range views.Cancellations() {
			out <- prometheus.MustNewConstMetric(cancelledDesc, prometheus.CounterValue, float64(n), why.Kind.String(), string(why.Short))
		}
	}, heapLiveDesc, heapLimitDesc, heapPressureDesc, cancelledDesc)
}

// largestWrite returns the bytes of the largest request that this node has memory for.
func (n *Node) largestWrite() (now, empty int) {
	memory := int(min(n.cfg.memory, math.MaxInt))
	return cost.LargestWrite(memory, int(n.replica.Summary().Footprint.Pinned)), cost.LargestWrite(memory, 0)
}

func (n *Node) hold() fsm.Hold { return n.replica.Summary().Hold }

func (n *Node) nearlyFull() bool { return n.replica.NearlyFull() }
