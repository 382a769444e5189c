package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/node"
	"github.com/trivetdb/trivet/node/internal/sim/virtual"
	"github.com/trivetdb/trivet/test/random"
)

// TestLongEntries has long entries as the only fault. They must cause no election, no failed probe,
// no refusal and no closed connection.
func TestLongEntries(t *testing.T) {
	for i := range uint64(random.Size(1, 30)) {
		seed := *random.Seed + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			virtual.Run(t, func(t *testing.T) {
				r := rand.New(rand.NewPCG(seed, 0))
				s := drawScenario(r)
				s.World, s.OnFollower, s.ColdStart = virtual.Calm, node.Forward, false
				s.Faults, s.Harmless, s.Hosts = []string{"long-entry"}, true, nil
				s.Forgetful = false
				var trace strings.Builder
				if result := runScenario(seed, s, r, &trace); len(result.Violations) > 0 {
					t.Errorf("-seed %d: %s\n%s", seed, result.Violations[0], Excerpt(trace.String(), 40))
				}
			})
		})
	}
}
