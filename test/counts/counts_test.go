//go:build counts && linux

package counts

import (
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

// With one client each pipeline is one log entry, and with two nodes each entry is one message, so these counts
// repeat. Deliveries are reported by the clock, and BullMQ's worker batches as it can, so those rows have more
// tolerance. Lower a count when it falls. Zero is not checked.
//
// The client's node tries each script as a read by the clock, too, and a try that comes to a write costs a new Lua
// thread. Its bytes per job therefore grow on a slow machine, so BullMQ's bytes are checked at the other node.
func TestCountsDoNotGrow(t *testing.T) {
	const passes, failures = 2, 20
	c := cluster.Steady(t, 2, "--on-follower", "forward")
	leader, follower := c.Nodes[0], c.Nodes[1]
	for _, row := range []struct {
		name string
		workload
		client, counted *cluster.Node
		tolerance       float64
		want            limits
	}{
		{"SET", alone(1, set), leader, leader, 1.05, limits{70, 5800, 11.2, 8}},
		{"LPUSH-x16", alone(16, push), leader, leader, 1.05, limits{5.3, 1530, 0.72, 0.51}},
		{"RPOP-x16", alone(16, pop), leader, leader, 1.1, limits{5.5, 730, 0.78, 0.58}},
		{"BRPOP", alone(1, wait), leader, leader, 1.1, limits{78, 6500, 11.6, 9.1}},
		{"BullMQ", bullmq{}, leader, leader, 1.15, limits{122, 0, 0, 0}},
		{"forwarded-BullMQ/leader", bullmq{}, follower, leader, 1.15, limits{112, 13500, 0, 0}},
		{"forwarded-SET/leader", alone(1, set), follower, leader, 1.05, limits{73, 5800, 13.9, 8.2}},
		{"forwarded-SET/follower", alone(1, set), follower, follower, 1.05, limits{63, 5300, 9.7, 11}}, // it commits and applies the entry before it answers
		{"GET-at-follower", alone(1, get), follower, follower, 1.1, limits{7.5, 0, 3, 6}},
	} {
		t.Run(row.name, func(t *testing.T) {
			for within, beyond := 0, 0; within < passes; {
				run, operations := row.prepare(t, row.client, 1000)
				got := count(t, row.counted, run, operations)
				if t.Logf("%.2f", got); got.within(row.want, row.tolerance) {
					within++
				} else if beyond++; beyond == failures {
					t.Fatalf("got %+v, want %+v", got, row.want)
				}
			}
		})
	}
}

// limits are the counts that repeat.
type limits struct{ allocs, bytes, wakeups, io float64 }

func (c counts) within(want limits, tolerance float64) bool {
	ok := func(got, want float64) bool { return want == 0 || got <= tolerance*want }
	return ok(c.allocs, want.allocs) && ok(c.bytes, want.bytes) && ok(c.wakeups, want.wakeups) && ok(c.io, want.io)
}

// BenchmarkLeader takes b.N as the number of requests or pipelines.
func BenchmarkLeader(b *testing.B) {
	for _, row := range []struct {
		name string
		workload
	}{
		{"BullMQ", bullmq{}},
		{"job-25+25", load{25, 1, [][]string{push, wait}}},
		{"SET-1", alone(1, set)},
		{"SET-50", load{50, 1, [][]string{set}}},
		{"LPUSH-50x16", load{50, 16, [][]string{push}}},
		{"RPOP-50x16", load{50, 16, [][]string{pop}}},
	} {
		b.Run(row.name, func(b *testing.B) {
			b.ReportAllocs()
			leader := cluster.Steady(b, 3).Leader()
			run, operations := row.prepare(b, leader, b.N)
			c := count(b, leader, run, operations)
			for unit, n := range map[string]float64{"ns": 0, "allocs": c.allocs, "B": c.bytes, "wakeups": c.wakeups, "syscalls": c.calls, "io": c.io, "switches": c.switches} {
				b.ReportMetric(n, unit+"/op")
			}
		})
	}
}
