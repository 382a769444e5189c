package input

import (
	"math"
	"testing"
)

func TestSize(t *testing.T) {
	for text, want := range map[string]uint64{
		"0": 0, "010": 10, "7b": 7, "1k": 1000, "1kb": 1024, "100m": 1e8, "100MB": 100 << 20, "2g": 2e9, "2gb": 2 << 30,
		"2Gi": 2 << 30, "2GiB": 2 << 30, " 2 GiB\r": 2 << 30, "2\u00a0GB": 2 << 30, "512Mi": 512 << 20, "1.5gb": 3 << 29,
		"1tb": 1 << 40, "0.0001k": 1, "18446744073709551615": math.MaxUint64,
	} {
		if got, ok := Size(text); !ok || got != want {
			t.Errorf("%q: got %d, %v; want %d", text, got, ok, want)
		}
	}
	for _, text := range []string{"", "gb", "-1", "1.5", "1.000", "1,5gb", "1 000", "1e9", "50%", "2gigs", "17179869184gb"} {
		if got, ok := Size(text); ok {
			t.Errorf("%q is read as %d", text, got)
		}
	}
}
