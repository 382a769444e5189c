//go:build pressure && linux

package pressure

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/test/random"
)

var (
	scenarios = flag.Int("scenarios", 1, "how many scenarios to run, from -seed on")
	effort    = flag.Duration("effort", 9*time.Second, "CPU time of a node after which a scenario starts no further step; one step gets a third")
	steps     = flag.Int("steps", 0, "run so many steps, whatever their effort")
	describe  = flag.Bool("describe", false, "print the scenarios without running them")
)

// A scenario is drawn from a seed: data that lie near one of a node's thresholds, and steps that work on them.
type scenario struct {
	machine
	threshold string
	shapes    []*shape // the last has most of the data
	steps     []step
	snapshot  bool // before the restart
	restore   bool
}

func drawScenario(seed uint64) *scenario {
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	sc := &scenario{snapshot: d.percent(50), restore: d.percent(15)}
	size, percent := d.size(), 0
	switch n := d.IntN(100); {
	case n < 25:
		sc.threshold, percent = "a quarter of the memory", d.between(22, 33)
	case size < 400: // of such elements, what is pinned reaches its limit first
		sc.threshold, percent = "the pinned limit", d.between(45, 110)
		sc.restore = d.percent(50)
	case n < 78:
		sc.threshold, percent = "more than the memory", d.between(105, 140)
	default:
		sc.threshold, percent = "a full volume", pick(d, d.between(150, 220), 400, 400)
		sc.volume, sc.restore = scaled(1536)+256, false
	}
	if percent > 100 && d.percent(35) {
		sc.readRate = d.between(60, 250) * 1e6
	}
	if d.percent(10) {
		sc.flags = []string{"--log-store", "bolt"}
	}
	if d.percent(40) {
		sc.shapes = append(sc.shapes, d.shape("b", d.size(), memory()/16))
	}
	sc.shapes = append(sc.shapes, d.shape("a", size, memory()/100*percent))
	var removing []step // they wait, so that the data are seldom filled again
	for len(sc.steps) < 100 {
		data := len(sc.shapes) - 1
		if d.percent(15) {
			data = 0
		}
		if st := d.step(data, sc.shapes[data]); st.removes() {
			removing = append(removing, st)
		} else if sc.steps = append(sc.steps, st); d.percent(20) {
			sc.steps, removing = append(sc.steps, removing...), nil
		}
	}
	return sc
}

func (sc *scenario) String() string {
	text := fmt.Sprintf("near %s: %v", sc.threshold, sc.shapes)
	if sc.readRate > 0 {
		text += fmt.Sprintf(", disk reads at %d MB/s", sc.readRate/1e6)
	}
	return strings.Join(append([]string{text}, sc.flags...), " ")
}

func TestScenarios(t *testing.T) {
	for seed := *random.Seed; seed < *random.Seed+uint64(*scenarios); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			p := &play{scenario: drawScenario(seed)}
			t.Logf("seed %d: %v", seed, p.scenario)
			if *describe {
				for i, st := range p.scenario.steps {
					t.Logf("step %d: %v", i+1, st)
				}
				return
			}
			trial{machine: p.machine, load: p.load, verify: p.verify, restore: p.restore}.run(t)
			if t.Failed() {
				t.Logf("to repeat it: go test -v -timeout 1h -tags pressure ./test/pressure -run TestScenarios -args -seed %d -steps %d%s", seed, max(1, p.steps), otherFlags())
			}
		})
	}
}

// otherFlags returns the flags that were given, except those that choose what runs.
func otherFlags() (text string) {
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") && f.Name != "seed" && f.Name != "steps" && f.Name != "scenarios" {
			text += fmt.Sprintf(" -%s=%s", f.Name, f.Value)
		}
	})
	return text
}

// TestDrawsEveryCommand needs no nodes. It fails on a command whose syntax the generator does not understand.
func TestDrawsEveryCommand(t *testing.T) {
	drawn := map[*spec.Row]bool{}
	for seed := range uint64(2000) {
		for _, st := range drawScenario(seed).steps {
			for _, c := range st.commands {
				if drawn[c.Row] = true; !c.ArityOK(len(c.words)) {
					t.Fatalf("seed %d: %v has the wrong number of arguments", seed, c)
				}
			}
		}
	}
	families := []spec.Group{spec.Generic}
	for _, k := range kinds {
		families = append(families, k.families...)
	}
	for _, family := range families {
		for _, r := range rowsOf()[family] {
			if !drawn[r] {
				t.Errorf("%s is never drawn", r.Name)
			}
		}
	}
}
