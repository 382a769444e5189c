package node

import (
	"strings"
	"testing"
	"time"
)

// XNACK, and XCLAIM with IDLE, wake a waiting CLAIM at once on every node. The client that has waited
// longest there gets the entry.
func TestReleaseWakesClaim(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		leader.must("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
		leader.must("XADD", "s", "1", "f", "v")
		leader.must("XREADGROUP", "GROUP", "g", "gone", "STREAMS", "s", ">")
		for _, m := range c.members {
			const claim = "XREADGROUP GROUP g c BLOCK 800 CLAIM 60000 COUNT 1 STREAMS s >"
			first := m.pop(claim)
			c.queued(1)
			second := m.pop(claim)
			c.queued(2)
			check := func(name string, value func() string, release ...any) {
				began := time.Now()
				leader.must(release...)
				if entry := value(); !strings.HasPrefix(entry, "s 1-0 f v") || time.Since(began) > 100*time.Millisecond {
					t.Fatalf("the %s client, %s after %v: %q", name, time.Since(began), release, entry)
				}
			}
			check("first", first.value, "XNACK", "s", "g", "FAIL", "IDS", "1", "1")
			check("second", second.value, "XCLAIM", "s", "g", "gone", "0", "1", "IDLE", "60000")
			c.queued(0)
		}
	})
}

// XREAD with + returns the last entry, or waits for the first one.
func TestXReadLastEntryWaits(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		follower := c.others(leader)[0]
		p := follower.pop("XREAD BLOCK 5000 STREAMS s +")
		time.Sleep(time.Second)
		leader.must("XADD", "s", "1", "f", "v")
		if entry := p.value(); entry != "s 1-0 f v" {
			t.Errorf("after waiting: %q", entry)
		}
		leader.must("XADD", "s", "2", "f", "w")
		if entry := follower.pop("XREAD BLOCK 5000 STREAMS s +").value(); entry != "s 2-0 f w" {
			t.Errorf("at once: %q", entry)
		}
	})
}

// TestXReadGroupClaims has clients of all nodes wait for what another has pending. One after
// the other gets it, each time it has been pending for long enough.
func TestXReadGroupClaims(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		leader.must("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
		leader.must("XADD", "s", "1", "f", "v")
		began := time.Now()
		leader.must("XREADGROUP", "GROUP", "g", "gone", "STREAMS", "s", ">")
		got := make(chan string, 3)
		const claim = "XREADGROUP GROUP g c BLOCK 0 CLAIM 700 COUNT 1 STREAMS s >"
		for _, m := range c.members {
			p := m.pop(claim)
			go func() { got <- p.value() }()
		}
		for i := range time.Duration(len(c.members)) {
			entry := <-got
			if took := time.Since(began); !strings.HasPrefix(entry, "s 1-0 f v") || took < (i+1)*650*time.Millisecond {
				t.Errorf("claim %d, after %s: %q", i+1, took, entry)
			}
		}
		// One who waits to claim gets a new entry, too.
		leader.must("XACK", "s", "g", "1")
		p := c.others(leader)[0].pop(claim)
		c.queued(1)
		leader.must("XADD", "s", "2", "f", "w")
		if entry := p.value(); !strings.HasPrefix(entry, "s 2-0 f w") {
			t.Errorf("a new entry: %q", entry)
		}
	})
}
