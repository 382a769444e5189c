package stats

import (
	"testing"
	"time"
)

func TestHistogram(t *testing.T) {
	var h Histogram
	for _, d := range []time.Duration{0, time.Nanosecond, 1023, 1024, 1151, 1152, time.Millisecond, time.Second, 34 * time.Second, time.Hour, 1 << 62} {
		b := bucketOf(d)
		if b < 0 || b >= len(h.buckets) || d > upTo(b) && b < len(h.buckets)-1 || b > 0 && d <= upTo(b-1) && d > 1024 {
			t.Errorf("%v is in bucket %d, up to %v", d, b, upTo(b))
		}
		h.Add(d)
	}
	for i := 1; i < len(h.buckets); i++ {
		if bucketOf(upTo(i-1)+1) != i || bucketOf(upTo(i)) != i {
			t.Errorf("bucket %d ends at %v", i, upTo(i))
		}
	}
	c := new(Counts)
	c.Add(&h)
	if h.Total() != 11 || c.Percentile(100) != upTo(len(h.buckets)-1) || c.Percentile(1) != upTo(0) {
		t.Errorf("%d, %v, %v", h.Total(), c.Percentile(100), c.Percentile(1))
	}
}
