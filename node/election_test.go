package node

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/server"
)

// TestCampaignDelays has two voters see the leader's process die, with all that they may
// know of each other: they never stand at about the same time.
func TestCampaignDelays(t *testing.T) {
	position := func(id string, index uint64) hello {
		return hello{Member: server.Member{ID: id}, LastTerm: 3, LastIndex: index}
	}
	seen := func(h hello, silent bool) rival {
		if silent {
			return rival{id: raft.ServerID(h.ID), silent: true}
		}
		return rival{id: raft.ServerID(h.ID), hello: h}
	}
	for _, index := range []uint64{9, 10, 11} {
		a, b := position("a", 10), position("b", index)
		for _, silent := range [][2]bool{{false, false}, {false, true}, {true, false}, {true, true}} {
			waitA, waitB := campaignDelay(a, []rival{seen(b, silent[1])}), campaignDelay(b, []rival{seen(a, silent[0])})
			if apart := (waitA - waitB).Abs(); apart < unknownDelay {
				t.Errorf("a at 10, b at %d, silent %v: a waits %v and b %v", index, silent, waitA, waitB)
			}
			if first := min(waitA, waitB); first > rivalDelay {
				t.Errorf("a at 10, b at %d, silent %v: nobody stands for %v", index, silent, first)
			}
			if silent == [2]bool{} && (waitA == 0) != (index <= 10) {
				t.Errorf("a at 10, b at %d: a waits %v and b %v", index, waitA, waitB)
			}
		}
	}
	if wait := campaignDelay(position("b", 10), nil); wait != 0 {
		t.Errorf("with no other alive: %v", wait)
	}
}

// A record is a handler of logs that keeps the messages.
type record struct {
	slog.Handler
	mu       *sync.Mutex
	messages *[]string
}

func newRecord() record { return record{slog.DiscardHandler, new(sync.Mutex), new([]string)} }

// Enabled implements slog.Handler.
func (r record) Enabled(context.Context, slog.Level) bool { return true }

// WithAttrs implements slog.Handler.
func (r record) WithAttrs([]slog.Attr) slog.Handler { return r }

// Handle implements slog.Handler.
func (r record) Handle(_ context.Context, line slog.Record) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	*r.messages = append(*r.messages, line.Message)
	return nil
}

// count returns how many messages begin so.
func (r record) count(prefix string) (n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range *r.messages {
		if strings.HasPrefix(m, prefix) {
			n++
		}
	}
	return n
}

// TestElectionSilent lets the leader die where no other answers in time: one stands for
// election, and is elected. A busy machine can delay the first until the second stands too,
// so leaders die until that has been seen. Without their order both would stand every time.
func TestElectionSilent(t *testing.T) {
	t.Parallel()
	log := newRecord()
	c := startCluster(t, 3, func(conf *Config) { conf.Log = slog.New(log) })
	until(t, "an election with one candidate", func() bool {
		leader := c.settled()
		rest := c.others(leader)
		for _, m := range c.members { // connects it to the others
			m.Members(t.Context())
		}
		c.net.Delay(rivalTimeout/2 + 2*time.Millisecond)
		term, before := rest[0].raft.CurrentTerm(), log.count("the leader's process has died")
		leader.kill()
		next := c.leaderOf(rest...)
		c.net.Delay(0)
		stood, terms := log.count("the leader's process has died")-before, next.raft.CurrentTerm()-term
		t.Logf("%d stood for election, in %d terms", stood, terms)
		leader.start()
		return stood == 1 && terms == 1
	})
}

// TestElectionAfterDeath lets leaders die in a cluster whose heartbeats would tell only much
// later. Who is merely cut off from the leader does not stand for election. On a very busy
// machine the vote may be split, so leaders die until one is replaced without any timeout.
func TestElectionAfterDeath(t *testing.T) {
	t.Parallel()
	log := newRecord()
	c := startCluster(t, 3, func(conf *Config) { conf.HeartbeatTimeout, conf.Log = 15*time.Second, slog.New(log) })
	timeouts := func() int { return log.count("heartbeat timeout reached") + log.count("Election timeout reached") }
	replaced := func() bool {
		leader := c.settled()
		rest := c.others(leader)
		// Who is first by its ID lacks entries, and would lose.
		slices.SortFunc(rest, func(a, b *member) int { return strings.Compare(string(a.id), string(b.id)) })
		term, before := rest[0].raft.CurrentTerm(), timeouts()
		c.net.Partition(leader.host, rest[0].host)
		never(t, "an election while the leader may live", time.Second, func() bool { return rest[0].raft.CurrentTerm() != term })
		for range 10 {
			leader.must("INCR", "k")
		}
		stopped := leader.raft.Shutdown() // or it would send those entries while it is being killed
		c.net.Kill(leader.host)
		c.net.HealAll()
		if err := stopped.Error(); err != nil {
			t.Fatal(err)
		}
		leader.kill()
		c.leaderOf(rest...).must("INCR", "k")
		leader.start()
		return timeouts() == before
	}
	for range 2 {
		until(t, "an election without a timeout", replaced)
	}
	c.settled()
	c.sameState()
}
