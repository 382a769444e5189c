package helmhook

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/test/cluster"
)

// TestQuorumLoss counts the voters that are left once all surplus pods have stopped.
func TestQuorumLoss(t *testing.T) {
	for _, c := range []struct {
		members  string // one letter each: Voter, Learner, Dead voter, from set-0 on
		replicas int
		want     string // "" for none, "never", or "now": as long as some do not answer
	}{
		{"VVV", 3, ""}, {"VVV", 5, ""}, {"VVV", 2, ""}, {"VVV", 1, "never"},
		{"VVVVV", 3, ""}, {"VVVVV", 2, "never"}, {"VVVVV", 1, "never"}, {"VV", 1, "never"}, {"V", 1, ""},
		{"VVVVVVVVV", 5, ""}, {"VVVVVVVVV", 3, "never"},
		{"DVVVV", 3, "now"}, {"VVVDD", 3, ""}, {"VVVVD", 3, ""}, {"VDVVL", 4, ""},
		{"VLL", 1, ""}, {"VVLLL", 2, ""},
		{"DDV", 3, ""}, {"VDD", 3, ""}, // nothing goes, so nothing is to be lost
		{"VDD", 1, "never"},
	} {
		var members []server.Member
		for i, kind := range c.members {
			name := "set-" + string(rune('0'+i))
			members = append(members, server.Member{Name: name, Voter: kind != 'L', Alive: kind != 'D'})
		}
		got := ""
		if loss := quorumLossOf(members, "set", c.replicas); loss != nil {
			got = "now"
			if loss.inevitable {
				got = "never"
			}
		}
		if got != c.want {
			t.Errorf("%s to %d: %q, want %q", c.members, c.replicas, got, c.want)
		}
	}
	// A member that is none of the set's stays.
	if loss := quorumLossOf([]server.Member{{Name: "set-0", Voter: true, Alive: true}, {Name: "x", Voter: true, Alive: true}, {Name: "set-1", Voter: true, Alive: true}}, "set", 1); loss != nil {
		t.Error(loss)
	}
	loss := quorumLossOf([]server.Member{{Name: "set-0", Voter: true}, {Name: "set-1", Voter: true, Alive: true}, {Name: "set-2", Voter: true, Alive: true}}, "set", 2)
	if want := "set-2 would stop at once, and of the 3 voters 1 would be left that answers (set-0 does not); a quorum needs 2"; loss == nil || !strings.Contains(loss.Error(), want) {
		t.Errorf("got %v, want %q", loss, want)
	}
}

// TestSurplusMembers picks members by their ordinal.
func TestSurplusMembers(t *testing.T) {
	var members []server.Member
	for _, name := range []string{"set-0", "set-2", "set-3", "set-12", "set", "set-", "set-x", "other-9", "set-1-9"} {
		members = append(members, server.Member{Name: name})
	}
	var got []string
	for _, m := range surplusMembers(members, "set", 3) {
		got = append(got, m.Name)
	}
	if strings.Join(got, " ") != "set-12 set-3" {
		t.Errorf("got %q", got)
	}
}

// TestSlowMemberRuns does not take a member for stopped only because the others have missed it.
func TestSlowMemberRuns(t *testing.T) {
	t.Parallel()
	n := cluster.Start(t, 1).Nodes[0]
	s, err := n.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	client := n.Client()
	defer client.Close()
	runs := func(id string) bool {
		return isRunning(t.Context(), admin.Member{Member: server.Member{ID: id, Redis: n.Redis}, Client: client})
	}
	if !runs(s.Node.ID) {
		t.Error("a member that answers counts as stopped")
	}
	if runs("another") {
		t.Error("a member counts as running because another node has its address")
	}
	if n.Kill(); runs(s.Node.ID) {
		t.Error("a member that was killed counts as running")
	}
}
