//go:build faults

package load

import (
	"flag"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/random"
)

var kills = flag.Int("kills", 20, "how often TestResent kills a node, if there is time")

// TestResent has producers send jobs while one node after the other is killed. Each is in the
// stream once, though many were sent again.
func TestResent(t *testing.T) {
	c := cluster.Start(t, 3, "--on-follower", "forward", "--snapshot-bytes", "256kb")
	l, err := Start(Config{Addresses: addresses(c), Seed: random.New(t).Uint64(), Log: t.Logf, Pause: 10 * time.Millisecond, Only: []string{"resent"}})
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second)
	end, limited := t.Deadline()
	killed := 0
	for ; killed < *kills && !(limited && time.Until(end) < 2*time.Minute); killed++ {
		n := c.Nodes[killed%len(c.Nodes)]
		n.Kill()
		time.Sleep(100 * time.Millisecond)
		n.Start()
		c.Settled()
	}
	r, err := finish(t, c, l)
	t.Logf("killed %d times", killed)
	if err != nil {
		t.Error(err)
	}
	if r.Errors["connection closed"] < killed/3 {
		t.Errorf("too little happened: %+v", r)
	}
	c.SameState()
}
