package doctor

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
)

// The states of a Finding.
const (
	OK      = "ok"
	Warning = "warning"
	Wrong   = "wrong"
)

// A Finding is the result of one check.
type Finding struct {
	Node   string `json:"node"`
	Check  string `json:"check"`
	State  string `json:"state"`
	Detail string `json:"says"`
	Advice string `json:"do,omitempty"` // empty if the state is OK
}

// verdict returns a finding in the given state if failed is true, and an OK one otherwise.
func verdict(failed bool, state, detail, advice string) Finding {
	if failed {
		return Finding{State: state, Detail: detail, Advice: advice}
	}
	return Finding{State: OK, Detail: detail}
}

// Print writes the findings. A table is followed by the advice, once for all nodes that share it.
func Print(out io.Writer, f display.Format, findings []Finding) error {
	shown := display.Table{Header: []string{"NODE", "CHECK", "STATE", "FOUND"}}
	for _, found := range findings {
		shown.Add(found.Node, found.Check, found.State, found.Detail)
	}
	if err := f.Print(out, findings, shown); err != nil || f.Encoding != display.AsTable {
		return err
	}
	for i, found := range findings {
		same := func(other Finding) bool { return other.Check == found.Check && other.Advice == found.Advice }
		if found.Advice == "" || slices.ContainsFunc(findings[:i], same) {
			continue
		}
		var nodes []string
		for _, other := range findings[i:] {
			if same(other) {
				nodes = append(nodes, other.Node)
			}
		}
		fmt.Fprintf(out, "\n%s\n", display.Wrap(fmt.Sprintf("%s of %s: %s", found.Check, strings.Join(slices.Compact(nodes), ", "), found.Advice), display.Width()))
	}
	return nil
}
