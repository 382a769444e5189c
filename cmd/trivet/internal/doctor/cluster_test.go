package doctor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/server"
)

// TestCheckCluster checks a cluster that has a dead member and is in the middle of an upgrade.
func TestCheckCluster(t *testing.T) {
	found := checkCluster(server.ClusterStatus{
		Node: server.Status{LeaderID: "a", Member: server.Member{Version: "2", Level: 1, NewestLevel: 3}},
		Members: []server.Member{
			{Name: "a", Voter: true, Alive: true, Version: "2", NewestLevel: 3},
			{Name: "b", Voter: true, Alive: true, Version: "1", NewestLevel: 2},
			{Name: "c"},
		},
	})
	var got []string
	for _, f := range found {
		got = append(got, f.Check+": "+f.State+": "+f.Detail)
	}
	want := []string{
		"members: wrong: need attention", "voters: warning: 2, 0 may fail",
		"versions: warning: 2 different ones", "level: warning: 1, all know 2", "replicas: ok: not compared yet",
		"producers: ok: no limit is reached",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCheckVoters(t *testing.T) {
	// v is a voter, d a voter that is down, and n a member without a vote that is down.
	for layout, want := range map[string]string{
		"v": "warning: 1, 0 may fail", "vvv": "ok: 3, 1 may fail", "vvvn": "ok: 3, 1 may fail", "vvvv": "ok: 4, 1 may fail",
		"vvd": "warning: 3, 1 down, no more may fail", "vvvvd": "warning: 5, 1 down, 1 more may fail",
		"vdd": "wrong: 3, 2 down, no majority", "vd": "wrong: 2, 1 down, no majority",
	} {
		var members []server.Member
		for _, kind := range layout {
			members = append(members, server.Member{Name: string(kind), Voter: kind != 'n', Alive: kind == 'v'})
		}
		f := checkVoters(members)
		if f.State+": "+f.Detail != want || strings.Contains(f.Advice, "bring back d") != strings.Contains(layout, "d") {
			t.Errorf("%s: got %+v, want %s", layout, f, want)
		}
	}
}

func TestVoterCatchingUp(t *testing.T) {
	members := []server.Member{
		{Name: "a", Voter: true, Alive: true, Role: "leader"}, {Name: "b", Voter: true, Alive: true}, {Name: "c", Voter: true, Alive: true, Behind: true},
	}
	if f := checkVoters(members); f.State != Warning || f.Detail != "3, 0 down, 1 catching up, 0 more may fail" || !strings.Contains(f.Advice, "wait for c ") {
		t.Errorf("got %+v", f)
	}
}

func TestCheckReplicas(t *testing.T) {
	for _, c := range []struct {
		b             server.Member
		want, problem string
	}{
		{server.Member{AuditTime: 40}, "ok: agreed 1m0s ago", ""},
		{server.Member{AuditTime: 40, EvidenceTime: 1}, "warning: once differed on b", ""},
		{server.Member{Diverged: true, EvidenceTime: 1}, "wrong: differ on b", "b has diverged"},
		{server.Member{Disputed: true}, "wrong: differ on b", "trivet members keep"},
	} {
		c.b.Name, c.b.Alive, c.b.Voter = "b", true, true
		members := []server.Member{{Name: "a", Alive: true, Voter: true}, c.b}
		if f := checkReplicas(members, time.Unix(100, 0)); f.State+": "+f.Detail != c.want {
			t.Errorf("got %+v, want %s", f, c.want)
		}
		advice := checkCluster(server.ClusterStatus{Node: server.Status{LeaderID: "a"}, Members: members})[0].Advice
		if !strings.Contains(advice, c.problem) || (advice == "") != (c.problem == "") {
			t.Errorf("%s: the status says %q", c.want, advice)
		}
	}
}
