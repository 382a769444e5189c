package stats

import (
	"fmt"
	"math/bits"
	"sync/atomic"
	"time"
)

// A Histogram counts durations from a microsecond to half a minute, in eight buckets
// per octave (a factor of two).
type Histogram struct {
	buckets [octaves * perOctave]atomic.Uint64
}

const (
	perOctave = 8
	octaves   = 25
	unit      = 10 // the first octave begins at 2^10 ns, as in Redis
)

// bucketOf returns the bucket of a duration. The first and the last bucket also take
// what is shorter or longer.
func bucketOf(d time.Duration) int {
	n := uint64(max(d, 1<<unit))
	octave := bits.Len64(n) - 1
	return min((octave-unit)*perOctave+int(n>>(octave-3))&(perOctave-1), octaves*perOctave-1)
}

// upTo returns the longest duration of a bucket.
func upTo(bucket int) time.Duration {
	octave, part := bucket/perOctave, bucket%perOctave
	return time.Duration((perOctave+part+1)<<(octave+unit-3)) - 1
}

// Add counts a duration.
func (h *Histogram) Add(d time.Duration) { h.AddMany(d, 1) }

// AddMany counts a duration n times.
func (h *Histogram) AddMany(d time.Duration, n uint64) { h.buckets[bucketOf(d)].Add(n) }

// Total returns how many durations were counted.
func (h *Histogram) Total() uint64 {
	c := new(Counts)
	c.Add(h)
	return c.total()
}

// Counts are the buckets of a Histogram at some time, or the sum of several.
type Counts [octaves * perOctave]uint64

// Add adds a histogram.
func (c *Counts) Add(h *Histogram) {
	for i := range h.buckets {
		c[i] += h.buckets[i].Load()
	}
}

// Since returns what was counted after before. If that has more, a histogram was reset: all
// counts are new then.
func (c *Counts) Since(before *Counts) *Counts {
	diff := *c
	for i := range diff {
		if diff[i] < before[i] {
			return c
		}
		diff[i] -= before[i]
	}
	return &diff
}

func (c *Counts) total() (n uint64) {
	for _, count := range c {
		n += count
	}
	return n
}

// Percentile returns the upper end of the bucket that it falls into, so it is up to an eighth
// too long, and 0 without any durations.
func (c *Counts) Percentile(percent float64) time.Duration {
	need := percent / 100 * float64(c.total())
	var n uint64
	for i, count := range c {
		if n += count; n > 0 && float64(n) >= need {
			return upTo(i)
		}
	}
	return 0
}

// Percentiles writes the percentiles as INFO latencystats has them, in microseconds.
func (h *Histogram) Percentiles() string {
	counts := new(Counts)
	counts.Add(h)
	usec := func(percent float64) float64 { return float64(counts.Percentile(percent).Nanoseconds()) / 1000 }
	return fmt.Sprintf("p50=%.3f,p99=%.3f,p99.9=%.3f", usec(50), usec(99), usec(99.9))
}

// An Octave says how many durations were shorter than a number of microseconds.
type Octave struct{ Usec, Count uint64 }

// Cumulative returns the octaves that hold any duration, for LATENCY HISTOGRAM.
func (h *Histogram) Cumulative() []Octave {
	var list []Octave
	var n uint64
	for i := range octaves {
		before := n
		for j := range perOctave {
			n += h.buckets[i*perOctave+j].Load()
		}
		if n > before {
			list = append(list, Octave{uint64(upTo(i*perOctave+perOctave-1)+1) / 1000, n})
		}
	}
	return list
}
