package stats

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

const start = int64(1_766_000_000_000)

// A queue is a list in which every job waits for a while. It feeds what it does to Flows.
type queue struct {
	f      Flows
	now    int64
	length int
}

func (q *queue) change(n int) {
	q.length += n
	q.f.Add(q.now, []fsm.Flow{{Key: "q", Change: n, Length: q.length}})
}

// The oldest job's age is right within a sixth, and a second, however long jobs wait.
func TestOldest(t *testing.T) {
	for _, waits := range []time.Duration{time.Second, 30 * time.Second, time.Hour, 50 * time.Hour} {
		t.Run(waits.String(), func(t *testing.T) {
			q := queue{now: start}
			var came []int64
			step := max(waits.Milliseconds()/500, 1)
			for range 5000 {
				q.now += step
				q.change(1)
				came = append(came, q.now)
				for len(came) > 0 && came[0] < q.now-waits.Milliseconds() {
					q.change(-1)
					came = came[1:]
				}
				flow, ok := q.f.Of(q.now, 0, "q")
				age := time.Duration(q.now-came[0]) * time.Millisecond
				if off := (flow.Oldest - age).Abs(); !ok || off > age/6+time.Second {
					t.Fatalf("%v, not %v", flow.Oldest, age)
				}
			}
		})
	}
}

func TestFlowRates(t *testing.T) {
	q := queue{now: start}
	for range 1200 { // two minutes
		q.now += 100
		q.change(3)
		q.change(-2)
	}
	flow, _ := q.f.Of(q.now, 0, "q")
	if math.Abs(flow.In-30) > 2 || math.Abs(flow.Out-20) > 2 || flow.Added != 3600 || flow.Removed != 2400 {
		t.Errorf("%+v", flow)
	}
	q.change(-q.length)
	if flow, _ = q.f.Of(q.now+2*rateWindow.Milliseconds(), 0, "q"); flow.In != 0 || flow.Out != 0 || flow.Oldest != 0 {
		t.Errorf("an empty queue at rest: %+v", flow)
	}
}

// What clients do cannot make it grow without bounds, and it forgets queues at rest first.
func TestManyQueues(t *testing.T) {
	var f Flows
	for i := range 5 * maxQueues {
		f.Add(start, []fsm.Flow{{Key: "busy", Change: 1, Length: 1}, {Key: fmt.Sprint(i), Change: 1, Length: 1}})
	}
	if n := len(f.new) + len(f.old); n > 2*maxQueues {
		t.Errorf("%d queues are kept", n)
	}
	if flow, ok := f.Of(start, 0, "busy"); !ok || flow.Added != 5*maxQueues {
		t.Errorf("%+v, %v", flow, ok)
	}
	long := strings.Repeat("k", maxKey+1)
	f.Add(start, []fsm.Flow{{Key: long, Change: 1, Length: 1}})
	if _, ok := f.Of(start, 0, long); ok {
		t.Error("a long key is kept")
	}
	if _, ok := f.Of(start, 0, "0"); ok {
		t.Error("the first queue is still known")
	}
}

func TestHistory(t *testing.T) {
	var r Recorder
	var h Histogram
	now := time.Unix(1_766_000_000, 0)
	for i := range 2 * historySamples {
		for range 98 {
			h.Add(time.Millisecond)
		}
		h.Add(time.Second)
		h.Add(time.Second)
		times := new(Counts)
		times.Add(&h)
		r.Add(now, uint64(100*i), times, int64(i), 7)
		now = now.Add(HistoryStep)
	}
	got := r.History("n")
	if n := historySamples; len(got.Commands) != n || len(got.P50) != n || len(got.P99) != n || len(got.Clients) != n || len(got.Memory) != n {
		t.Fatalf("%+v", got)
	}
	last := historySamples - 1
	if got.Commands[last] != 10 || got.P50[last] < 1000 || got.P50[last] > 1200 || got.P99[last] < 1_000_000 || got.Clients[last] != int64(2*historySamples-1) || got.End != now.Add(-HistoryStep).Unix() {
		t.Errorf("%+v", got)
	}
}

// The coarse marks of a long backlog must not make later jobs look old.
func TestOldestAfterBacklog(t *testing.T) {
	var f Flows
	now := start
	for length := 1; length <= 3000; length++ {
		now += 60_000
		f.Add(now, []fsm.Flow{{Key: "q", Change: 1, Length: length}})
	}
	f.Add(now, []fsm.Flow{{Key: "q", Change: -2999, Length: 1}})
	for i := range 10_000 {
		now += 1000
		f.Add(now, []fsm.Flow{{Key: "q", Change: 1, Length: 2}, {Key: "q", Change: -1, Length: 1}})
		if got, _ := f.Of(now, 0, "q"); i > 2 && got.Oldest > 2*time.Second {
			t.Fatalf("after %d s, a new job has waited for %v", i, got.Oldest)
		}
	}
}
