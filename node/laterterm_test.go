package node

import "testing"

// A follower that has lost an election is in a later term than the leader, and refuses its messages. The leader must
// learn that term even if all that it has to send is a snapshot.
func TestSnapshotForLaterTerm(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		behind := c.others(leader)[0]
		c.isolate(behind)
		behind.group.Campaign()
		until(t, "its term is later", func() bool { return behind.group.Term() > leader.group.Term() })
		behind.kill()
		fill(t, leader, 20)
		if err := leader.replica.Compact(); err != nil {
			t.Fatal(err)
		}
		c.net.HealAll()
		behind.start()
		commit := leader.group.CommitIndex()
		until(t, "it has caught up", func() bool { return behind.replica.Applied() >= commit })
	})
}
