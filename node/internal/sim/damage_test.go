package sim

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node"
	"github.com/trivetdb/trivet/node/internal/sim/virtual"
	"github.com/trivetdb/trivet/test/random"
)

// runUntil runs calm seeds with some faults until the trace has a text. A fault that never had an effect would pass
// all other checks.
func runUntil(t *testing.T, text string, change func(*scenario)) {
	const most = 20 // seeds
	for seed := *random.Seed; seed < *random.Seed+most && !t.Failed(); seed++ {
		var trace strings.Builder
		virtual.Run(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			s := scenario{
				Nodes: 3, OnFollower: node.Forward, SnapshotBytes: 32 << 10, World: virtual.Calm, Think: 300 * time.Millisecond,
				FaultEvery: 2 * time.Second, FaultsFor: 15 * time.Second,
			}
			change(&s)
			if result := runScenario(seed, s, r, &trace); len(result.Violations) > 0 {
				t.Errorf("-seed %d: %s\n%s", seed, result.Violations[0], Excerpt(trace.String(), 40))
			}
		})
		if strings.Contains(trace.String(), text) {
			return
		}
	}
	t.Errorf("no trace has %q", text)
}

func TestDamageIsFound(t *testing.T) {
	runUntil(t, "deleted the damaged data", func(s *scenario) {
		s.Hosts, s.Faults, s.FaultEvery = []hostSize{{128 << 10, 8 << 10}}, []string{"flipped-bit", "bad-sector"}, 200*time.Millisecond
	})
}

func TestDamageAndNewDisk(t *testing.T) {
	runUntil(t, "over: the bad byte", func(s *scenario) {
		s.Hosts, s.Faults = []hostSize{{128 << 10, 8 << 10}}, []string{"damage-and-new-disk"}
	})
}
