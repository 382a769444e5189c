package main

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/node/server"
)

func TestStorageStatus(t *testing.T) {
	s := server.ClusterStatus{Node: server.Status{LeaderID: "filling"}, Members: []server.Member{
		{Name: "filling", Alive: true, Voter: true, NewestLevel: 4, Usage: server.Usage{
			Resident: 30 << 20, Cold: 3 << 30, Pinned: 2 << 20, PinnedLimit: 400 << 20, Disk: 8 << 30, DiskFree: 4 << 30, SecondsToFull: 2400,
		}},
		{Name: "older", Alive: true, Voter: true, NewestLevel: 3, Usage: server.Usage{Disk: 8 << 30, DiskFree: 1 << 30}},
	}}
	var out strings.Builder
	if err := storageTable(s.Members).Print(&out, false); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"filling": "30.0 MiB 3.0 GiB 2.0 MiB 400.0 MiB 4.0 GiB 40 min", "older": "- - - - 1.0 GiB -"} {
		if got := strings.Join(row(t, out.String(), name)[1:], " "); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	if err := admin.Problems(s); err != nil {
		t.Error(err)
	}
	s.Node.Pinned, s.Node.PinnedLimit = 401, 400
	if err := admin.Problems(s); err == nil || !strings.Contains(err.Error(), "commands that add data fail") {
		t.Errorf("over the limit: %v", err)
	}
}

func TestProblemsWithoutQuorum(t *testing.T) {
	alive, down, displaced := server.Member{Alive: true}, server.Member{}, server.Member{Displaced: true}
	stranded := server.Member{Alive: true, Stranded: true, DiskFull: true}
	for _, c := range []struct {
		leader    string
		n2, n3    server.Member
		want, not string
	}{
		{"", displaced, displaced, `too few voters have their data to elect one: start them with the data directories that they last voted with, or restart n1 with --recover n1:TOKEN; first read "Recover from a lost quorum" in docs/backup.md`, "members remove"},
		{"", down, down, "If a majority is lost for good, restart n1 with --recover n1:TOKEN", "members remove"},
		{"", displaced, down, "start the voters that do not answer", "too few"},
		{"", alive, alive, "although most voters answer", "do not answer"},
		{"n1", stranded, down, "no reads or writes are answered", "drain queues"},
		{"n1", stranded, alive, "n2 has fallen behind, and has no disk space", "no reads or writes"},
		{"n1", server.Member{Alive: true, Damaged: true}, alive, "n2 has damaged data", "--recover"},
		{"n1", alive, down, "trivet members remove n3", "--recover"},
	} {
		s := server.ClusterStatus{Node: server.Status{LeaderID: c.leader}, Members: []server.Member{alive, c.n2, c.n3}}
		for i, name := range []string{"n1", "n2", "n3"} {
			s.Members[i].Name, s.Members[i].Voter = name, true
		}
		if got := admin.Problems(s).Error(); !strings.Contains(got, c.want) || strings.Contains(got, c.not) {
			t.Errorf("got %q, want %q without %q", got, c.want, c.not)
		}
	}
}

// A script that waits for the status must not go on while these hold.
func TestProblemsOfMembership(t *testing.T) {
	voter := server.Member{Name: "n1", Alive: true, Voter: true}
	for want, s := range map[string]server.ClusterStatus{
		"n2 is new":       {Members: []server.Member{voter, {Name: "n2", Alive: true}}},
		"but not n2, n3.": {Members: []server.Member{voter}, Node: server.Status{Strangers: []string{"n2", "n3"}}},
	} {
		s.Node.LeaderID = "n1"
		if err := admin.Problems(s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// A restart may be the fix for these, so they must not stop a rolling upgrade.
func TestProblemsThatAllowARestart(t *testing.T) {
	for want, m := range map[string]server.Member{
		"n1 has a full disk":                         {DiskFull: true},
		`n1 has kept its data from before in "/a/b"`: {Dropped: "/a/b"},
	} {
		m.Name, m.Alive, m.Voter = "n1", true, true
		s := server.ClusterStatus{Node: server.Status{LeaderID: "n1"}, Members: []server.Member{m}}
		if err := admin.Problems(s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if err := admin.NodeProblems(s); err != nil {
			t.Errorf("%s: %v", want, err)
		}
	}
}
