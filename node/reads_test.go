package node

import (
	"context"
	"fmt"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/random"
)

// TestReadsElsewhere writes at one node and reads at another at once, as connections of
// one pool do that are spread over a forwarding cluster.
func TestReadsElsewhere(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, func(conf *Config) { conf.OnFollower, conf.Reads = Forward, "" })
	c.settled()
	ctx := t.Context()
	var conns []*redis.Client
	for _, m := range c.members {
		conns = append(conns, m.client())
	}
	old, r := 0, random.New(t)
	for i := range 300 {
		from := r.IntN(3)
		if err := conns[from].Set(ctx, "k", i, 0).Err(); err != nil {
			t.Fatal(err)
		}
		if got, err := conns[(from+1+r.IntN(2))%3].Get(ctx, "k").Int(); err != nil {
			t.Fatal(err)
		} else if got != i {
			old++
		}
	}
	if old > 0 {
		t.Errorf("%d of 300 reads did not find what was acknowledged at another node", old)
	}
}

// TestLocalReads has two connections to each node: the one finds what the other was told, though
// reads are local.
func TestLocalReads(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, func(conf *Config) { conf.OnFollower, conf.Reads = Forward, Local })
	c.settled()
	ctx := t.Context()
	for _, m := range c.members {
		old := 0
		one, other := m.client(), redis.NewClient(m.client().Options())
		defer other.Close()
		for i := range 200 {
			if err := one.Set(ctx, "k", i, 0).Err(); err != nil {
				t.Fatal(err)
			}
			if got, err := other.Get(ctx, "k").Int(); err != nil {
				t.Fatal(err)
			} else if got != i {
				old++
			}
		}
		if old > 0 {
			t.Errorf("on %s, %d of 200 reads were older than what the node had acknowledged", m.host, old)
		}
	}
}

// TestUsersElsewhere makes users at one node, who come in at another at once.
func TestUsersElsewhere(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	c.settled()
	ctx := t.Context()
	for i := range 30 {
		name := fmt.Sprint("u", i)
		if err := c.members[i%3].client().Do(ctx, "ACL", "SETUSER", name, "on", ">secret", "+@all", "~*").Err(); err != nil {
			t.Fatal(err)
		}
		at := *c.members[(i+1)%3].client().Options()
		at.Username, at.Password = name, "secret"
		conn := redis.NewClient(&at)
		if err := conn.Ping(ctx).Err(); err != nil {
			t.Errorf("%s made at %s, comes to %s: %v", name, c.members[i%3].host, c.members[(i+1)%3].host, err)
		}
		conn.Close()
	}
}

// TestReadIndexAsker has a follower ask the leader of three: its own word and the leader's
// are a majority's, so nobody else is asked, unless it knows of a later term.
func TestReadIndexAsker(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	leader := c.settled()
	until(t, "the term's first entry", func() bool { _, err := leader.reads.index.get(t.Context(), asker{}); return err == nil })
	asked := map[raft.ServerID]int{}
	q := &readIndex{raft: leader.raft, self: leader.id, limit: patience, hedge: leader.reads.index.hedge, tell: leader.clock.tellTime, said: leader.dir.Committable}
	q.ready.Store(leader.reads.index.ready.Load())
	q.term = func(ctx context.Context, s raft.Server, told int64) (uint64, error) {
		asked[s.ID]++
		if s.ID != leader.id {
			return 0, context.Canceled
		}
		return leader.clock.tellTerm(ctx, s, told)
	}
	from := asker{c.others(leader)[0].id, leader.raft.CurrentTerm()}
	if _, err := q.get(t.Context(), from); err != nil || asked[leader.id] != 1 || len(asked) != 1 {
		t.Errorf("%v, asked %v", err, asked)
	}
	from.term++
	if _, err := q.get(t.Context(), from); err == nil {
		t.Error("one of three knows of a later term and one does not answer, and there was a read index")
	}
}

// TestCommits follows what an intake gives raft: what is committed as soon as somebody waits
// and the entry is there, and with the entry where that comes later.
func TestCommits(t *testing.T) {
	in := make(chan raft.RPC)
	i := &intake{
		in: in, out: make(chan raft.RPC), stop: make(chan struct{}), commits: commits{hurry: make(chan struct{}, 1)},
		snapshot: func() (none raft.SnapshotMeta) { return none },
	}
	defer i.close()
	go i.run()
	send := func(term, prev uint64, entries int, committed uint64, leader string) {
		//lint:ignore SA1019 see onlyCommit
		q := &raft.AppendEntriesRequest{Term: term, PrevLogEntry: prev, PrevLogTerm: term, LeaderCommitIndex: committed, Leader: []byte(leader)}
		for n := range entries {
			q.Entries = append(q.Entries, &raft.Log{Index: prev + 1 + uint64(n), Term: term})
		}
		in <- raft.RPC{Command: q, RespChan: make(chan raft.RPCResponse, 1)}
	}
	gets := func(term, end, committed uint64) {
		t.Helper()
		q := (<-i.out).Command.(*raft.AppendEntriesRequest)
		if got := q.PrevLogEntry + uint64(len(q.Entries)); q.Term != term || got != end || q.LeaderCommitIndex != committed {
			t.Errorf("raft got entries up to %d of term %d, %d of them committed; want %d, %d, %d", got, q.Term, q.LeaderCommitIndex, end, term, committed)
		}
	}
	send(2, 4, 1, 4, "l")
	gets(2, 5, 4)
	i.commits.learn(2, 5) // an answer said so
	signal(i.commits.hurry)
	gets(2, 5, 5)
	signal(i.commits.hurry) // it knows that already
	i.commits.learn(2, 7)
	signal(i.commits.hurry) // it has only 5
	send(2, 5, 1, 5, "l")
	gets(2, 6, 6)
	send(2, 6, 1, 6, "l")
	gets(2, 7, 7)
	send(2, 7, 1, 7, "l")
	gets(2, 8, 7)
	send(2, 8, 0, 8, "") // the leader tells all of a commit
	gets(2, 8, 8)
	i.commits.learn(3, 10)
	send(2, 8, 2, 8, "l") // one that leads no more sends what never was committed
	gets(2, 10, 8)
	send(3, 8, 2, 8, "m")
	gets(3, 10, 10)
}
