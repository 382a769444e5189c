//go:build long && servers

package faults

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// TestDeadlyEntry has a log entry that ends every process which applies it. Each node
// dies of it twice, then stops before it and says so; with the flag that it names all
// nodes go on, and nothing but the entry's own effect is lost.
func TestDeadlyEntry(t *testing.T) {
	c := cluster.Of(t, cluster.Build(t, "-tags", "deadly"), "--on-follower", "forward")
	for range 3 {
		c.Add("--bootstrap-expect", "3").Start()
	}
	ctx := context.Background()
	leader := c.Settled()
	if err := leader.Client().Set(ctx, "before", "kept", 0).Err(); err != nil {
		t.Fatal(err)
	}
	go leader.Client().Do(ctx, "DEADLY")
	ended := func(what string) {
		t.Helper()
		for _, n := range c.Nodes {
			for end := time.Now().Add(time.Minute); n.Running(); time.Sleep(20 * time.Millisecond) {
				if time.Now().After(end) {
					t.Fatalf("%s: %s is still running", what, n.Name)
				}
			}
		}
	}
	restart := func(flags ...string) {
		for _, n := range c.Nodes {
			n.Start(flags...)
		}
	}
	ended("the first time")
	restart()
	ended("the second time")
	restart()
	// They end so fast now that one may be left that has not heard that the entry is committed.
	// It hears once the others are started again, as Kubernetes does.
	c.Until("all have stopped before the entry", time.Minute, func(context.Context) bool {
		for end := time.Now().Add(5 * time.Second); time.Now().Before(end) && slices.ContainsFunc(c.Nodes, (*cluster.Node).Running); {
			time.Sleep(20 * time.Millisecond)
		}
		var gone []*cluster.Node
		for _, n := range c.Nodes {
			if !n.Running() {
				gone = append(gone, n)
			}
		}
		if len(gone) == len(c.Nodes) {
			return true
		}
		for _, n := range gone {
			n.Start()
		}
		return false
	})
	said := regexp.MustCompile(`DEADLY.*--skip-entry (\d+)`)
	index := ""
	for _, n := range c.Nodes {
		log, err := os.ReadFile(n.Log)
		if err != nil {
			t.Fatal(err)
		}
		found := said.FindSubmatch(log)
		if found == nil {
			t.Fatalf("%s does not say which entry ended it", n.Name)
		}
		if deaths := strings.Count(string(log), "stack overflow"); deaths != 2 {
			t.Errorf("%s died %d times, not twice", n.Name, deaths)
		}
		if index != "" && index != string(found[1]) {
			t.Errorf("%s names entry %s, another one %s", n.Name, found[1], index)
		}
		index = string(found[1])
	}
	restart("--skip-entry", index)
	c.Settled()
	for _, n := range c.Nodes {
		if v, err := n.Client().Get(ctx, "before").Result(); v != "kept" || err != nil {
			t.Errorf("%s: %q, %v", n.Name, v, err)
		}
	}
	if err := c.Leader().Client().Set(ctx, "after", "too", 0).Err(); err != nil {
		t.Error(err)
	}
	c.SameState()
}
