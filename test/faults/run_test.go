//go:build faults

package faults

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/random"
)

var (
	seedFlag  = random.Seed // what all faults are drawn from
	forFlag   = flag.Duration("for", 0, "how long faults follow one another; 0: until each was there once")
	pauseFlag = flag.Duration("pause", 40*time.Millisecond, "how long a client waits between requests; longer where several runs share a machine")
	onlyFlag  = flag.String("only", "", "faults whose names match this regular expression; default: all")
)

// TestMain runs TestFaults alone, unless -run names other tests. Without -seed, or with 0, it draws one.
func TestMain(m *testing.M) {
	flag.Parse()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "seed" })
	if !given || *seedFlag == 0 {
		*seedFlag = uint64(time.Now().Unix())
	}
	if run := flag.Lookup("test.run"); run.Value.String() == "" {
		run.Value.Set("^TestFaults$")
	}
	os.Exit(cluster.Main(m, func(testing.TB) {}))
}

// roundTime is how long clients work until what they saw is checked.
const roundTime = 3 * time.Minute

// TestFaults breaks a cluster under load, by one fault after the other and sometimes by two at once. After each the
// cluster has to become whole without help. At the end of each round all that clients saw is checked, and that the nodes'
// states are equal.
func TestFaults(t *testing.T) {
	seed := *seedFlag
	t.Logf("to repeat this run: -seed %d", seed)
	only, err := regexp.Compile(*onlyFlag)
	if err != nil {
		t.Fatal(err)
	}
	s := newSchedule(seed, only, testing.Short())
	if len(s.faults) == 0 {
		t.Fatalf("no fault is named like %q", only)
	}
	l := newLab(t, seed, build(t, s.faults))
	table := newTable()
	defer func() { t.Logf("seed %d\n%s", seed, table) }()
	began := time.Now()
	over := func() bool {
		if *forFlag == 0 {
			return s.steps > 0 && len(s.deck) == 0
		}
		return time.Since(began) > *forFlag
	}
	for !over() {
		l.startLoad(seed + uint64(s.steps))
		for round := time.Now(); !over() && time.Since(round) < roundTime; {
			l.take(s.next())
		}
		l.stopLoad(table)
		t.Logf("after %v: %s", time.Since(began).Round(time.Second), table.sum())
	}
}

// take breaks the cluster and waits until it is whole again.
func (l *lab) take(s step) {
	l.t.Helper()
	h, err := l.hit(s)
	if err != nil {
		l.t.Fatalf("step %d, %s: %v", s.number, s.name(), err)
	}
	l.restart = slices.ContainsFunc(s.faults, func(f fault) bool { return f.of == disks })
	l.load.Mark(s.name())
	l.steps = append(l.steps, h)
	began := time.Now()
	errs := make(chan error, len(s.faults))
	for i, f := range s.faults {
		go func() {
			err := f.do(h.part(i))
			if f.of == wires { // what comes with it may need the network
				l.net.Heal()
			}
			if err != nil {
				errs <- fmt.Errorf("%s: %w", f.name, err)
				return
			}
			errs <- nil
		}()
	}
	for range s.faults {
		if err := <-errs; err != nil {
			l.t.Errorf("step %d, %v", s.number, err)
		}
	}
	l.net.Heal()
	lasted := time.Since(began)
	err = l.whole(wholeTime)
	h.healed = time.Since(began) - lasted
	l.t.Logf("step %d: %s; %v, whole after %v more", s.number, h, lasted.Round(10*time.Millisecond), h.healed.Round(10*time.Millisecond))
	if err != nil {
		l.t.Fatalf("step %d, %s: after %v the cluster is not whole: %v", s.number, s.name(), wholeTime, err)
	}
}
