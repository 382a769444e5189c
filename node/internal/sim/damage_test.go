package sim

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/internal/sim/virtual"
	"github.com/trivetdb/trivet/test/random"
)

// TestDamageIsFound runs seeds until a node repairs itself. A fault that hit only unused bytes, or never came,
// would pass all other checks.
func TestDamageIsFound(t *testing.T) {
	const most = 20 // seeds
	for seed := *random.Seed; seed < *random.Seed+most && !t.Failed(); seed++ {
		var trace strings.Builder
		virtual.Run(t, func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			s := drawScenario(r)
			s.Nodes, s.World, s.ColdStart, s.LargeWrites, s.Think = 3, virtual.Calm, false, 0, 300*time.Millisecond
			s.Hosts, s.SnapshotBytes = []hostSize{{128 << 10, 8 << 10}}, 32<<10
			s.Faults, s.FaultEvery, s.FaultsFor = []string{"flipped-bit", "bad-sector"}, 200*time.Millisecond, 15*time.Second
			if result := runScenario(seed, s, r, &trace); len(result.Violations) > 0 {
				t.Errorf("-seed %d: %s\n%s", seed, result.Violations[0], Excerpt(trace.String(), 40))
			}
		})
		if strings.Contains(trace.String(), "deleted the damaged data") {
			return
		}
	}
	t.Error("no node has repaired itself")
}
