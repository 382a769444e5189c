package stats

import (
	"slices"
	"sync"
	"time"
)

// HistoryStep is the time between two samples of a History, which keeps an hour of them.
const HistoryStep = 10 * time.Second

const historySamples = int(time.Hour / HistoryStep)

// A History is what a node did in the last hour. Its lists are as long as one another, with
// the newest sample last.
type History struct {
	Node     string    `json:"node"`
	Step     int       `json:"step"`     // seconds between two samples
	End      int64     `json:"end"`      // when the last sample was taken, Unix seconds
	Commands []float64 `json:"commands"` // a second
	P50      []int64   `json:"p50"`      // microseconds that half of them took at most; 0 for none
	P99      []int64   `json:"p99"`
	Clients  []int64   `json:"clients"`
	Memory   []uint64  `json:"memory"` // bytes of the heap
}

// A Recorder takes the samples of a History.
type Recorder struct {
	mu       sync.Mutex
	history  History
	last     time.Time
	commands uint64
	times    Counts
}

// Add takes a sample: the totals of commands and of their times, clients, and bytes of the
// heap. The first call only begins.
func (r *Recorder) Add(now time.Time, commands uint64, times *Counts, clients int64, memory uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first, seconds, fresh := r.last.IsZero(), now.Sub(r.last).Seconds(), times.Since(&r.times)
	done := commands - r.commands
	if commands < r.commands { // CONFIG RESETSTAT
		done = commands
	}
	r.last, r.commands, r.times = now, commands, *times
	if first || seconds <= 0 {
		return
	}
	h := &r.history
	h.End = now.Unix()
	h.Commands = push(h.Commands, float64(done)/seconds)
	h.P50 = push(h.P50, fresh.Percentile(50).Microseconds())
	h.P99 = push(h.P99, fresh.Percentile(99).Microseconds())
	h.Clients = push(h.Clients, clients)
	h.Memory = push(h.Memory, memory)
}

// push adds a sample, and drops the oldest one when there are enough.
func push[T any](list []T, sample T) []T {
	if len(list) == historySamples {
		list = slices.Delete(list, 0, 1)
	}
	return append(list, sample)
}

// History returns what was recorded, copied.
func (r *Recorder) History(node string) History {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.history
	h.Node, h.Step = node, int(HistoryStep/time.Second)
	h.Commands, h.Clients, h.Memory = copyOf(h.Commands), copyOf(h.Clients), copyOf(h.Memory)
	h.P50, h.P99 = copyOf(h.P50), copyOf(h.P99)
	return h
}

// copyOf never returns nil, which would be null in JSON.
func copyOf[T any](list []T) []T { return append([]T{}, list...) }
