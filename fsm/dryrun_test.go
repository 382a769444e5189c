package fsm_test

import (
	"bytes"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// TestDryRuns tries generated writes and scripts. A dry run never changes the state, and if it has replies, the log gives the
// same ones and changes no key.
func TestDryRuns(t *testing.T) {
	g, m := fsmtest.NewGenerator(t), fsmtest.New(t)
	m.Checks = false
	g.Fill(m, 300)
	answered := map[string]bool{}
	for range random.Size(6000, 100_000) {
		c := g.Row(spec.Write | spec.Logged)
		if c.Flags&spec.Internal != 0 {
			continue
		}
		args, typed := g.Args(c)
		group := new(fsm.Group)
		if fsm.Delivers(c) && typed == nil && g.IntN(2) == 0 {
			group.AddPop(m.Seq+1, c, args, nil)
		} else {
			group.Add(c, args, typed)
		}
		before, now := fsmtest.Encoded(t, m.State), m.State.Now()
		dry := m.State.DryRun(group, fsm.Request{Now: now, Light: 1 << 20})
		if !bytes.Equal(fsmtest.Encoded(t, m.State), before) {
			t.Fatalf("the dry run of %s %.100q has changed the state", c.Name, args)
		}
		m.State.TakeMessages()
		changes := m.State.Changes()
		logged := applyGroup(m, now, group)
		if dry == nil {
			continue
		}
		answered[c.Name] = true
		if m.State.Changes() != changes || m.State.TakeMessages() != nil {
			t.Fatalf("%s %.100q has an effect that its dry run has missed", c.Name, args)
		}
		if got, want := dry[0].Append(nil, resp.Canonical), logged[0].Append(nil, resp.Canonical); !bytes.Equal(got, want) && !c.RunsScript() {
			t.Fatalf("%s %.100q: the dry run replies %q, and the log %q", c.Name, args, got, want)
		}
	}
	if len(answered) < 20 {
		t.Errorf("only these were answered: %v", answered)
	}
}
