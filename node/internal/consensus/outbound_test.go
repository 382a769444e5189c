package consensus

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// TestDeposedLeaderSendsNothing plays a replication goroutine that outlives its term, and has read
// the next leader's entry from the log. A follower that is still in the old term would accept it.
func TestDeposedLeaderSendsNothing(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		old := c.leader()
		next, behind := c.others(old)[0], c.others(old)[1]
		term, last := old.Term(), old.LastIndex()
		c.isolate(behind)
		if err := old.Transfer(t.Context(), next.id); err != nil {
			t.Fatal(err)
		}
		c.leaderOf(old, next).write("next")
		e := new(raft.Log)
		if err := old.bed.Dir.Log().GetLog(last+1, e); err != nil || e.Term == term {
			t.Fatalf("entry %+v, %v", e, err)
		}
		c.world.Net.Heal(old.name(), behind.name())
		q := &raft.AppendEntriesRequest{RPCHeader: old.header(), Term: term, PrevLogEntry: last, PrevLogTerm: term, Entries: []*raft.Log{e}}
		err := old.out.AppendEntries(raft.ServerID(behind.id), raft.ServerAddress(behind.bed.Addr), q, &raft.AppendEntriesResponse{})
		if err == nil || behind.LastIndex() != last {
			t.Errorf("got %v, and the follower's log went from %d to %d", err, last, behind.LastIndex())
		}
	}, patient)
}

// TestSnapshotOfLaterTerm plays the same goroutine with a snapshot that its node has taken since.
// A follower that installed it would hold data of a term that it has not reached, and take its
// directory for damaged at the next start. An older version does send it.
func TestSnapshotOfLaterTerm(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		old := c.leader()
		next, behind := c.others(old)[0], c.others(old)[1]
		term := old.Term()
		c.isolate(behind)
		if err := old.Transfer(t.Context(), next.id); err != nil {
			t.Fatal(err)
		}
		c.leaderOf(old, next).write("next")
		next.compact()
		c.world.Net.Heal(old.name(), behind.name())
		meta, state, err := next.bed.Dir.Snapshots().Open(next.bed.Dir.NewestSnapshot().ID)
		if err != nil {
			t.Fatal(err)
		}
		defer state.Close()
		q := &raft.InstallSnapshotRequest{
			RPCHeader: old.header(), SnapshotVersion: meta.Version, Term: term, Leader: old.header().Addr, Size: meta.Size,
			LastLogIndex: meta.Index, LastLogTerm: meta.Term,
			Configuration: raft.EncodeConfiguration(meta.Configuration), ConfigurationIndex: meta.ConfigurationIndex,
		}
		id, addr := raft.ServerID(behind.id), raft.ServerAddress(behind.bed.Addr)
		if err := old.out.InstallSnapshot(id, addr, q, &raft.InstallSnapshotResponse{}, strings.NewReader("")); !errors.Is(err, errDeposed) {
			t.Errorf("the sender: %v", err)
		}
		err = old.out.NetworkTransport.InstallSnapshot(id, target(id, addr), q, &raft.InstallSnapshotResponse{}, state)
		if has := behind.bed.Dir.NewestSnapshot(); err == nil || has.Index != 0 {
			t.Errorf("the receiver: %v; in term %d it has a snapshot of term %d", err, behind.Term(), has.Term)
		}
	}, patient)
}

func TestTrim(t *testing.T) {
	for _, c := range []struct{ kilobytes, want []int }{
		{nil, nil}, {[]int{1, 2, 3}, []int{1, 2, 3}}, {[]int{600, 400, 600}, []int{600, 400}}, {[]int{5000, 1}, []int{5000}}, {[]int{1024, 1}, []int{1024}},
	} {
		var q raft.AppendEntriesRequest
		for _, size := range c.kilobytes {
			q.Entries = append(q.Entries, &raft.Log{Data: make([]byte, size<<10)})
		}
		trimmed := trim(&q)
		var got []int
		for _, e := range q.Entries {
			got = append(got, len(e.Data)>>10)
		}
		if !slices.Equal(got, c.want) || trimmed != (len(got) < len(c.kilobytes)) {
			t.Errorf("%v: got %v, trimmed %v", c.kilobytes, got, trimmed)
		}
	}
}

// TestFill adds small entries to a message, unless it is of another term or has no room.
func TestFill(t *testing.T) {
	run(t, 1, func(t *testing.T, c *cluster) {
		n := c.leader()
		message := func(first, term uint64) *raft.AppendEntriesRequest {
			q := &raft.AppendEntriesRequest{Term: term, PrevLogEntry: first - 1}
			for i := range uint64(fewEntries) {
				e := new(raft.Log)
				if err := n.bed.Dir.Log().GetLog(first+i, e); err != nil {
					t.Fatal(err)
				}
				q.Entries = append(q.Entries, e)
			}
			trim(q)
			n.out.fill(q)
			return q
		}
		first := n.LastIndex() + 1
		n.write(slices.Repeat([]string{"small"}, 40)...)
		q := message(first, n.Term())
		for i, e := range q.Entries {
			if e.Index != first+uint64(i) {
				t.Fatalf("entry %d is at %d", e.Index, i)
			}
		}
		if len(q.Entries) != 40 {
			t.Errorf("%d of 40 small entries", len(q.Entries))
		}
		if q := message(first, n.Term()-1); len(q.Entries) != fewEntries {
			t.Errorf("%d entries in a message of an earlier term", len(q.Entries))
		}
		first = n.LastIndex() + 1
		n.write(slices.Repeat([]string{strings.Repeat("x", 300<<10)}, fewEntries)...)
		if q := message(first, n.Term()); len(q.Entries) != 3 {
			t.Errorf("%d entries of 300 KB", len(q.Entries))
		}
	})
}

// TestEditedMessages has a follower catch up through messages that were trimmed and filled. That
// works only if Raft reads the request again to see what was sent.
func TestEditedMessages(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		leader := c.leader()
		behind := c.others(leader)[0]
		behind.kill()
		for i := range 100 {
			leader.write(fmt.Sprint(i, strings.Repeat("x", i/90*300<<10)))
		}
		behind.start()
		if got := c.agree(); len(got) != 101 {
			t.Errorf("%d entries", len(got))
		}
	})
}

// TestLostDiskCannotVote replaces a voter by an empty node at the same address. Its answers must
// not count for the member that it replaces.
func TestLostDiskCannotVote(t *testing.T) {
	run(t, 3, func(t *testing.T, c *cluster) {
		leader := c.leader()
		lost, other := c.others(leader)[0], c.others(leader)[1]
		lost.kill()
		lost.machine.ReplaceDisk()
		lost.start()
		other.kill()
		if _, _, err := leader.Propose(func() ([]byte, error) { return entry("alone"), nil }); err == nil || lost.LastIndex() > 0 {
			t.Errorf("got %v, and the empty node has %d entries", err, lost.LastIndex())
		}
	})
}
