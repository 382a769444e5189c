package counters

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// secondsBounds are the upper bounds of the buckets of trivet_command_seconds.
var secondsBounds = [...]time.Duration{
	100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond,
	100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond, time.Second, 2500 * time.Millisecond,
}

var secondsDesc = prometheus.NewDesc("trivet_command_seconds",
	"Time from reading a command to its reply. Pipelined writes each count the time of their whole group.", []string{"command"}, nil)

// A secondsHistogram is that of one command. Prometheus's own cannot count a whole pipeline at once.
type secondsHistogram struct {
	counts [len(secondsBounds) + 1]atomic.Uint64
	micros atomic.Uint64 // nanoseconds would overflow within weeks under deep pipelines
}

// add counts n commands that took d each.
func (h *secondsHistogram) add(d time.Duration, n uint64) {
	i := 0
	for i < len(secondsBounds) && d > secondsBounds[i] {
		i++
	}
	h.counts[i].Add(n)
	h.micros.Add(n * uint64((d + time.Microsecond/2).Microseconds()))
}

// Seconds collects the histograms of the commands that have run.
type Seconds struct{ byName sync.Map }

func (s *Seconds) of(c *Command) *secondsHistogram {
	h := c.seconds.Load()
	if h == nil {
		shared, _ := s.byName.LoadOrStore(c.Name, new(secondsHistogram))
		h = shared.(*secondsHistogram)
		c.seconds.Store(h)
	}
	return h
}

// Describe implements prometheus.Collector.
func (s *Seconds) Describe(ch chan<- *prometheus.Desc) { ch <- secondsDesc }

// Collect implements prometheus.Collector.
func (s *Seconds) Collect(ch chan<- prometheus.Metric) {
	for name, value := range s.byName.Range {
		h, buckets, total := value.(*secondsHistogram), map[float64]uint64{}, uint64(0)
		for i := range h.counts {
			if total += h.counts[i].Load(); i < len(secondsBounds) {
				buckets[secondsBounds[i].Seconds()] = total
			}
		}
		ch <- prometheus.MustNewConstHistogram(secondsDesc, total, float64(h.micros.Load())/1e6, buckets, name.(string))
	}
}
