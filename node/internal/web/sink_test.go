package web

import (
	"fmt"
	"testing"

	"github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
)

// TestSinkSharesSlots reports more series than the sink has slots, by turns, through slices that it reuses.
func TestSinkSharesSlots(t *testing.T) {
	const names, peers, rounds = 30, 20, 3
	s := &sink[metrics.Label]{}
	key, labels := []string{"raft", ""}, []metrics.Label{{Name: "peer"}}
	for range rounds {
		for i := range names * peers {
			key[1], labels[0].Value = fmt.Sprintf("n%02d", i/peers), fmt.Sprintf("a%02dz", i%peers)
			s.IncrCounterWithLabels(key, float32(i), labels)
		}
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(s)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, f := range families {
		for _, m := range f.Metric {
			got[f.GetName()+" "+m.Label[0].GetValue()] = m.GetCounter().GetValue()
		}
	}
	for i := range names * peers {
		if id := fmt.Sprintf("trivet_raft_n%02d_total a%02dz", i/peers, i%peers); got[id] != float64(rounds*i) {
			t.Fatalf("%s is %v, want %d", id, got[id], rounds*i)
		}
	}
}
