package backend

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestSharedMachine tries each placement of up to five members. A member's kind is its machine, or that it has no vote, or does not say.
func TestSharedMachine(t *testing.T) {
	kinds := []Member{{Machine: "a", Voter: true}, {Machine: "b", Voter: true}, {Machine: "c", Voter: true}, {Machine: "a"}, {Voter: true}}
	var try func(members []Member)
	try = func(members []Member) {
		var fatal [][]string
		for _, lost := range []string{"a", "b", "c"} {
			var gone []string
			left := 0
			for _, m := range members {
				if m.Voter && m.Machine == lost {
					gone = append(gone, m.Name)
				} else if m.Voter {
					left++
				}
			}
			if len(gone) > 1 && left <= len(gone) {
				fatal = append(fatal, gone)
			}
		}
		got := SharedMachine(members)
		if (got != nil || fatal != nil) && !slices.ContainsFunc(fatal, func(names []string) bool { return slices.Equal(names, got) }) {
			t.Fatalf("%+v: got %v, want one of %v", members, got, fatal)
		}
		if len(members) == 5 {
			return
		}
		for _, next := range kinds {
			next.Name = fmt.Sprint("n", len(members))
			try(append(members, next))
		}
	}
	try(nil)
}

func TestSharedHostsOfAllMembers(t *testing.T) {
	s := ClusterStatus{Members: []Member{{Name: "a", SharedHosts: "10.0.0.2, 10.0.0.3"}, {Name: "b"}, {Name: "c", SharedHosts: "10.0.0.1, 10.0.0.2"}}}
	found := slices.DeleteFunc(s.Diagnose(), func(p Problem) bool { return p.Check != CheckWorkers })
	if len(found) != 1 || found[0].Failure || !strings.Contains(found[0].What, "from 10.0.0.1, 10.0.0.2, 10.0.0.3 have") || !strings.Contains(found[0].Advice, "worker-users") {
		t.Errorf("%+v", found)
	}
}
