//go:build faults

package faults

import (
	"slices"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// BenchmarkLostMachine drops all packets to and from the leader's machine, and reports how long a write
// at a follower then takes.
func BenchmarkLostMachine(b *testing.B) {
	l := newLab(b, 1, cluster.Binary(b))
	var took []float64
	for b.Loop() {
		leader, err := l.leader()
		if err != nil {
			b.Fatal(err)
		}
		follower := l.nodes[(slices.Index(l.nodes, leader)+1)%voters].Client()
		for _, h := range l.net.Hosts {
			l.net.Set(h, leader.host, cut)
			l.net.Set(leader.host, h, cut)
		}
		began := time.Now()
		if err := follower.Incr(b.Context(), "failovers").Err(); err != nil {
			b.Fatal(err)
		}
		took = append(took, time.Since(began).Seconds())
		follower.Close()
		l.net.Heal()
		if err := l.whole(wholeTime); err != nil {
			b.Fatal(err)
		}
		time.Sleep(5 * time.Second) // nodes that have just lost a leader behave differently
	}
	slices.Sort(took)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(took[len(took)/2], "median-s")
	b.ReportMetric(took[len(took)-1], "longest-s")
}
