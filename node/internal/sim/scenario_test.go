package sim

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/trivetdb/trivet/node"
	"github.com/trivetdb/trivet/node/internal/sim/virtual"
)

// A scenario is what a seed fixes for a whole run. Each run has only some kinds of faults, so that
// those get the time to interact.
type scenario struct {
	Nodes         int
	OnFollower    string
	Open          bool // the nodes have no secret, so that their votes can be read off the network
	Heartbeat     time.Duration
	DeadAfter     time.Duration
	SnapshotBytes int
	World         virtual.Options
	Hosts         []hostSize // of the machines, in turn; none for a run without a backlog

	Think       time.Duration // a client's mean pause between commands
	LargeWrites int           // how many writes are so large that they go through the log in parts

	Faults      []string
	FaultEvery  time.Duration // the mean time from one fault to the next
	FaultsFor   time.Duration
	WrongClocks int  // how many machines the fault "clocks" concerns
	ColdStart   bool // faults begin before the cluster has formed
	Forgetful   bool // nodes start on older copies of their directories, and there are no other faults
	Harmless    bool // the faults may make clients wait, and must have no other effect
}

// A hostSize has the fields of host.Host that decide what is cold. 0 means the default.
type hostSize struct{ DataMemory, ColdSegmentSize int64 }

func drawScenario(r *rand.Rand) scenario {
	latency := func(least, most time.Duration) virtual.Latency {
		return virtual.Latency{
			Usual: between(r, least, most), Rare: pick(r, 0.001, 0.01, 0.03, 0.1),
			Worst: pick(r, 50*time.Millisecond, 300*time.Millisecond, time.Second),
		}
	}
	s := scenario{
		Nodes:         pick(r, 1, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 5, 5, 5),
		OnFollower:    pick(r, node.Auto, node.Auto, node.Forward, node.Redirect),
		Heartbeat:     pick(r, 0, 0, 150*time.Millisecond, 500*time.Millisecond),
		DeadAfter:     pick(r, 0, 4*time.Second),
		SnapshotBytes: pick(r, 4<<10, 32<<10, 1<<20),
		World: virtual.Options{
			Message:     latency(50*time.Microsecond, 5*time.Millisecond),
			Sync:        latency(100*time.Microsecond, 20*time.Millisecond),
			SegmentSize: pick[int64](r, 16<<10, 64<<10, 256<<10),
		},
		Think:       between(r, 20*time.Millisecond, 300*time.Millisecond),
		LargeWrites: pick(r, 0, 0, 0, 0, 0, 0, 0, 2),
		FaultEvery:  between(r, 200*time.Millisecond, 2*time.Second),
		FaultsFor:   between(r, 25*time.Second, 50*time.Second),
		ColdStart:   r.IntN(5) == 0,
	}
	s.WrongClocks = pick(r, max(s.Nodes/2, 1), s.Nodes/2+1, s.Nodes)
	share := pick(r, 0.2, 0.5, 1)
	for len(s.Faults) == 0 {
		for _, f := range faults {
			if r.Float64() < share {
				s.Faults = append(s.Faults, f.name)
			}
		}
	}
	if r.IntN(3) > 0 {
		for range s.Nodes + 1 {
			s.Hosts = append(s.Hosts, hostSize{pick[int64](r, 64<<10, 128<<10, 256<<10, 512<<10, 0), pick[int64](r, 8<<10, 32<<10, 256<<10)})
		}
		s.Hosts[0].DataMemory = 128 << 10 // at least one is small
		// Damage needs a whole cluster, which is rare among all other faults.
		if r.IntN(3) == 0 {
			s.Faults = []string{"read-error", "flipped-bit", "bad-sector", "damage-and-new-disk", pick(r, "power", "crash-at-disk", "blackout"), pick(r, s.Faults...)}
			s.FaultEvery = max(s.FaultEvery, time.Second)
		}
	}
	s.Open = r.IntN(2) == 0 && !slices.Contains(s.Faults, "copies")
	switch r.IntN(10) {
	case 0:
		s.onlyCopies()
	case 1:
		s.onlyOlderCopies()
	}
	return s
}

// onlyCopies leaves copies of the directories as the only fault, which the cluster must not even notice.
func (s *scenario) onlyCopies() {
	s.World, s.OnFollower, s.Open, s.ColdStart, s.Hosts = virtual.Calm, node.Auto, false, false, nil
	s.Faults, s.Harmless = []string{"copies"}, true
}

// onlyOlderCopies has nodes start on older copies of their directories. That breaks Raft's assumptions, and with them
// most promises, so such a run has its own checks.
func (s *scenario) onlyOlderCopies() {
	s.Nodes, s.OnFollower, s.Open, s.ColdStart, s.Hosts = 3, node.Auto, false, false, nil
	s.Faults, s.Forgetful = nil, true
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// between draws a duration, with each order of magnitude equally likely.
func between(r *rand.Rand, least, most time.Duration) time.Duration {
	return time.Duration(float64(least) * math.Pow(float64(most)/float64(least), r.Float64())).Round(time.Microsecond)
}

// around draws the time to the next of independent events.
func around(r *rand.Rand, mean time.Duration) time.Duration {
	return time.Duration(r.ExpFloat64() * float64(mean))
}

// fork returns a generator for another goroutine.
func fork(r *rand.Rand) *rand.Rand { return rand.New(rand.NewPCG(r.Uint64(), r.Uint64())) }
