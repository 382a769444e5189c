package stats

import (
	"testing"
	"time"
)

func TestRates(t *testing.T) {
	var r Rates
	at := time.Unix(1000, 0)
	for i := range uint64(30) {
		r.Add(Sample{at.Add(time.Duration(i) * 100 * time.Millisecond), 10 * i, 100 * i, 1000 * i})
	}
	if c, in, out := r.PerSecond(); c != 100 || in != 1000 || out != 10000 || len(r.samples) != rateSamples+1 {
		t.Errorf("%v, %v, %v of %d samples", c, in, out, len(r.samples))
	}
	r.Add(Sample{At: at.Add(time.Hour)}) // the counts were reset
	if c, _, _ := r.PerSecond(); c != 0 {
		t.Errorf("%v", c)
	}
}
