//go:build servers && linux

package counts

import (
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

// With one client, each pipeline is one log entry. On a slow machine the third node gets more messages, and the
// limits allow for that.
func TestAllocationsDoNotGrow(t *testing.T) {
	const passes, failures, tolerance = 3, 20, 1.1
	leader := cluster.Steady(t, 3).Leader()
	for _, row := range []struct {
		load
		allocs, bytes float64
	}{
		{load{"SET", 1, 1, [][]string{set}, false}, 135, 9000},
		{load{"LPUSH", 1, 16, [][]string{push}, false}, 9.5, 1700},
		{load{"RPOP", 1, 16, [][]string{pop}, true}, 10.5, 1150},
		{load{"BRPOP", 1, 1, [][]string{wait}, true}, 148, 10000},
	} {
		for within, beyond := 0, 0; within < passes; {
			run, operations := row.prepare(t, leader, 300)
			n := inRuntime(t, leader, run)
			allocs, bytes := n.allocs/operations, n.bytes/operations
			t.Logf("%s: %.1f allocations, %.0f bytes", row.name, allocs, bytes)
			if allocs <= tolerance*row.allocs && bytes <= tolerance*row.bytes {
				within++
			} else if beyond++; beyond == failures {
				t.Fatalf("%s takes more than %v allocations or %v bytes", row.name, row.allocs, row.bytes)
			}
		}
	}
}

// BenchmarkLeader takes b.N as the number of operations.
func BenchmarkLeader(b *testing.B) {
	leader := cluster.Steady(b, 3).Leader()
	for _, l := range []load{
		{"SET-1", 1, 1, [][]string{set}, false},
		{"SET-50", 50, 1, [][]string{set}, false},
		{"job-25+25", 25, 1, [][]string{push, wait}, false},
		{"RPOP-50x16", 50, 16, [][]string{pop}, true},
		{"LPUSH-50x16", 50, 16, [][]string{push}, false},
	} {
		b.Run(l.name, func(b *testing.B) {
			b.ReportAllocs()
			run, operations := l.prepare(b, leader, 1+b.N/l.clients/l.depth)
			var calls, switches float64
			n := inRuntime(b, leader, func() { calls, switches = inKernel(b, leader, run) })
			for unit, sum := range map[string]float64{"ns": 0, "allocs": n.allocs, "B": n.bytes, "wakeups": n.wakeups, "syscalls": calls, "switches": switches} {
				b.ReportMetric(sum/operations, unit+"/op")
			}
		})
	}
}
