package node

import (
	"fmt"
	"strings"
	"testing"
)

func TestResetStatResetsExpiredKeys(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		m := startCluster(t, 1, nil).settled()
		shows := func(line string) bool { return strings.Contains(fmt.Sprint(m.must("INFO", "stats")), line) }
		for range 2 {
			m.must("SET", "k", "1", "PX", "1")
			until(t, "the key has expired", func() bool { return shows("expired_keys:1") })
			if m.must("CONFIG", "RESETSTAT"); !shows("expired_keys:0") {
				t.Fatal("expired_keys is not reset")
			}
		}
	})
}
