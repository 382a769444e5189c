package report

import (
	"fmt"
	"slices"

	"github.com/trivetdb/trivet/test/bench/load"
)

// A Goal is a bound and what was measured against it.
type Goal struct {
	Name     string  `json:"name"`
	Against  string  `json:"against"`
	Bound    float64 `json:"bound"`
	AtLeast  bool    `json:"at_least"` // the bound is the least that is good; else the most
	Unit     string  `json:"unit"`     // of bound and measured; × for a ratio
	Measured float64 `json:"measured"`
	Note     string  `json:"note"` // how it came about, with its spread
}

// Met reports whether the goal is met.
func (g Goal) Met() bool {
	if g.AtLeast {
		return g.Measured >= g.Bound
	}
	return g.Measured <= g.Bound
}

// String returns the goal and its result on one line.
func (g Goal) String() string {
	verdict := "MISSED"
	if g.Met() {
		verdict = "met"
	}
	return fmt.Sprintf("%s: %.2f %s (goal %s: %s); %s", g.Name, g.Measured, g.Unit, g.bound(), verdict, g.Note)
}

// An aim is a goal that follows from two cells of the table, with the same work.
type aim struct {
	name    string
	peer    string
	work    load.Work
	against string // another peer
	times   float64
}

func aims() []aim {
	var all []aim
	add := func(name, peer, work string, size, clients, pipeline int, against string, times float64) {
		name = fmt.Sprintf("%s, %d clients, pipeline %d", name, clients, pipeline)
		all = append(all, aim{name, peer, load.Work{Name: work, Size: size, Clients: clients, Pipeline: pipeline}, against, times})
	}
	few := func(name, work string, against string, bounds ...float64) {
		for i, bound := range bounds {
			add(name, "trivet", work, 64, 50, []int{1, 16, 64}[i], against, bound)
		}
	}
	few("SET", "SET", "redis+2", 0.9, 1.1, 1.1)
	few("LPUSH", "LPUSH", "redis+2", 0.9, 1.1, 1.1)
	few("RPOP", "RPOP", "redis+2", 0.9, 1.1, 1.1)
	few("INCR", "INCR", "redis+2", 0.9, 1.1, 1.1)
	add("SET of 1 KiB", "trivet", "SET", 1024, 50, 16, "redis+2", 0.9)
	add("LPUSH of 1 KiB", "trivet", "LPUSH", 1024, 50, 16, "redis+2", 0.9)
	add("jobs, from the push to the blocked pop", "trivet", "JOBS", 64, 50, 1, "redis+2", 0.85)
	add("jobs, from the push to the blocked pop", "trivet", "JOBS", 64, 500, 1, "redis+2", 0.85)
	add("jobs at a follower", "trivet-follower", "JOBS", 64, 50, 1, "redis+2", 0.7)
	few("script of 20 calls", "SCRIPT", "redis+2", 1, 1)
	few("SET", "SET", "etcd", 4, 4, 4)
	few("SET", "SET", "nats", 4, 4, 4)
	few("GET, one node", "GET", "redis", 0.95, 0.6, 0.6)
	add("linearizable GET", "trivet-linear", "GET", 64, 50, 16, "trivet", 0.8)
	add("SET, one at a time", "trivet", "SET", 64, 1, 1, "redis+2", 0.7)
	add("GET, one at a time", "trivet-follower", "GET", 64, 1, 1, "redis", 0.5) // two round trips against one
	return all
}

// Ratios returns the goals that follow from the cells. A ratio is the median of
// those of the rounds, since servers of one round ran one after the other.
func (r *Run) Ratios() (goals []Goal) {
	for _, a := range aims() {
		mine, theirs := r.Find(a.peer, a.work), r.Find(a.against, a.work)
		if mine != nil && theirs != nil && len(roundRatios(mine, theirs)) > 0 {
			goals = append(goals, Ratio(a.name, a.times, mine, theirs))
		}
	}
	return append(goals, r.processor()...)
}

// Ratio returns the goal that one cell's rate is at least so many times another's. They must
// have a round in common.
func Ratio(name string, times float64, mine, theirs *Cell) Goal {
	ratios := roundRatios(mine, theirs)
	return Goal{
		Name: name, Against: theirs.Peer, Bound: times, AtLeast: true, Unit: "×", Measured: Median(ratios),
		Note: fmt.Sprintf("%s against %s a second; rounds %.2f to %.2f", Count(mine.Median().Rate), Count(theirs.Median().Rate),
			slices.Min(ratios), slices.Max(ratios)),
	}
}

// processor returns goals for what an operation costs.
func (r *Run) processor() (goals []Goal) {
	for _, name := range []string{"SET", "LPUSH", "INCR"} {
		if c := r.Find("trivet", load.Work{Name: name, Size: 64, Clients: 50, Pipeline: 1}); c != nil {
			goals = append(goals, Goal{
				Name: "processor of all nodes for 100,000 " + name + ", 50 clients, pipeline 1", Bound: 2.6, Unit: "s", Measured: c.Median().CPU,
				Note: "user and system",
			})
		}
	}
	return goals
}

func roundRatios(mine, theirs *Cell) (ratios []float64) {
	for _, a := range mine.Samples {
		for _, b := range theirs.Samples {
			if a.Round == b.Round && b.Rate > 0 {
				ratios = append(ratios, a.Rate/b.Rate)
			}
		}
	}
	return ratios
}
