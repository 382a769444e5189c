//go:build faults

package load

import (
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/random"
)

// TestFailpoints has trivet break one promise after the other, and expects the check of that
// promise to notice, and none to where nothing is broken.
func TestFailpoints(t *testing.T) {
	bin := cluster.Build(t, "-tags", "failpoint")
	for _, f := range []struct {
		point string
		kind  string
		text  string // of the violation
	}{
		{"", "", ""},
		{"stale-reads", "registers", "is not linearizable"},
		{"watch", "registers", "is not linearizable"},
		{"forget=SET", "registers", "is not linearizable"},
		{"own-writes", "sessions", "after a write of"},
		{"numbers", "counters", "acknowledged and"},
		{"forget=RPUSH", "lists", "was acknowledged as element"},
		{"repeat=RPUSH", "lists", "has an element twice"},
		{"stale=LRANGE", "lists", "no order of transactions"},
		{"forget=LPUSH", "popped", "jobs are lost"},
		{"forget=BRPOP", "popped", "came out more than once"},
		{"forget=BZPOPMIN", "timed", "came out more than once"},
		{"forget=LREM", "moved", "came out again"},
		{"forget=XACK", "streamed", "came out again"},
		{"forget=QUEUE|DONE", "leased", "came out again"},
		{"forget=QUEUE|ADD", "leased", "is lost"},
		{"delivered", "returned", "jobs are lost"},
		{"forget=TX|UNDELIVERED", "returned", "jobs are lost"},
		{"forget=XADD", "resent", "is lost"},
		{"early-expiry", "expiry", "gone after"},
		{"undone-expiry", "expiry", "there again"},
		{"forget=PUBLISH", "pubsub", "did not come"},
		{"repeat=PUBLISH", "pubsub", "came twice"},
	} {
		t.Run(f.point, func(t *testing.T) {
			t.Setenv("TRIVET_FAILPOINT", f.point)
			c := cluster.Of(t, bin, "--on-follower", "forward")
			for range 3 {
				c.Add("--bootstrap-expect", "3").Start()
			}
			c.Settled()
			config := Config{Addresses: addresses(c), Seed: random.New(t).Uint64(), Log: t.Logf, Pause: 10 * time.Millisecond}
			if f.kind != "" {
				config.Only = []string{f.kind}
				config.Return = 5 * time.Second // lost jobs are expected
			}
			if f.point == "undone-expiry" {
				config.Clocks = 600 * time.Millisecond // else it counts as early
			}
			l, err := Start(config)
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Second)
			switch _, err = finish(t, c, l); {
			case f.point == "" && err != nil:
				t.Errorf("nothing is broken: %v", err)
			case f.point != "" && (err == nil || !strings.Contains(err.Error(), f.text)):
				t.Errorf("nobody noticed: %v", err)
			case err != nil:
				text := err.Error()
				t.Logf("noticed: %s", text[:min(len(text), 500)])
			}
		})
	}
}
