package stats

import (
	"slices"
	"sync"
	"time"
)

const rateSamples = 16 // as many as Redis keeps

// Rates are what INFO calls instantaneous: means over the last samples.
type Rates struct {
	mu      sync.Mutex
	samples []Sample
}

// A Sample has the totals at a time: commands, and bytes in and out.
type Sample struct {
	At                time.Time
	Commands, In, Out uint64
}

// Add takes a sample.
func (r *Rates) Add(s Sample) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := len(r.samples); n > 0 && r.samples[n-1].Commands > s.Commands { // CONFIG RESETSTAT
		r.samples = nil
	}
	if len(r.samples) > rateSamples {
		r.samples = slices.Delete(r.samples, 0, 1)
	}
	r.samples = append(r.samples, s)
}

// PerSecond returns commands and bytes per second.
func (r *Rates) PerSecond() (commands, in, out float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.samples) < 2 {
		return 0, 0, 0
	}
	from, to := r.samples[0], r.samples[len(r.samples)-1]
	seconds := to.At.Sub(from.At).Seconds()
	rate := func(a, b uint64) float64 {
		if b < a || seconds <= 0 {
			return 0
		}
		return float64(b-a) / seconds
	}
	return rate(from.Commands, to.Commands), rate(from.In, to.In), rate(from.Out, to.Out)
}
