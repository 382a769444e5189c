package report

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/test/bench/load"
)

// Parts is what a request of some work costs trivet's leader and a follower, by part.
type Parts struct {
	Work  load.Work `json:"work"`
	Nodes []Node    `json:"nodes"` // the leader, a follower
}

// A Node is what a request costs one node.
type Node struct {
	Micros map[string]float64 `json:"micros"` // of processor time, by part
	Sleeps float64            `json:"sleeps"` // of threads
}

// PartsTable returns the costs by part as a table in Markdown, the dearest first.
func (r *Run) PartsTable() string {
	if len(r.Parts) == 0 {
		return ""
	}
	var b strings.Builder
	b.WriteString("| µs of processor time a request |")
	sums := map[string]float64{}
	for _, p := range r.Parts {
		fmt.Fprintf(&b, " %s, leader | follower |", p.Work.Name)
		for _, n := range p.Nodes {
			for part, micros := range n.Micros {
				sums[part] += micros
			}
		}
	}
	b.WriteString("\n|---|" + strings.Repeat("--:|", 2*len(r.Parts)) + "\n")
	row := func(name string, of func(n Node) float64) {
		fmt.Fprintf(&b, "| %s |", name)
		for _, p := range r.Parts {
			for _, n := range p.Nodes {
				fmt.Fprintf(&b, " %.1f |", of(n))
			}
		}
		b.WriteString("\n")
	}
	for _, part := range slices.SortedFunc(maps.Keys(sums), func(a, b string) int { return int(1000 * (sums[b] - sums[a])) }) {
		row(part, func(n Node) float64 { return n.Micros[part] })
	}
	row("**all**", func(n Node) (sum float64) {
		for _, micros := range n.Micros {
			sum += micros
		}
		return sum
	})
	row("times that a thread slept", func(n Node) float64 { return n.Sleeps })
	return b.String()
}
