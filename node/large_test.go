package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/semaphore"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/lead"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/test/random"
)

// manyParts is a value that travels in some parts.
var manyParts = strings.Repeat("large ", maxWhole/4)

// TestLargeChance has sessions append to one value, in many parts each, while the leader
// does one thing or the other. All is there once, and small writes go on in between.
func TestLargeChance(t *testing.T) {
	chance := random.New(t)
	for range random.Size(3, 10) {
		scripted(t, func(t *testing.T, s *script) {
			s.answers = []func(context.Context, *fsm.Batch) (uint64, fsm.Result, error){
				func(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
					time.Sleep(time.Millisecond)
					if len(b.Body) > maxWhole {
						t.Errorf("a batch of %d bytes", len(b.Body))
					}
					switch chance.IntN(8) {
					case 0:
						return s.loseAnswer(ctx, b)
					case 1:
						return loseRequest(ctx, b)
					case 2:
						return notLeading(ctx, b)
					}
					return s.apply(ctx, b)
				},
			}
			var wait sync.WaitGroup
			for i := range 3 {
				wait.Go(func() {
					g := command("APPEND", "all", manyParts)
					g.Add(fsm.Lookup("INCR"), [][]byte{nil, []byte("n")}, nil)
					g.Atomic = i == 0
					replies, index, err := s.write(t.Context(), 0, g)
					if err != nil || len(replies) != 2 || replies[0].Int%int64(len(manyParts)) != 0 || index == 0 {
						t.Errorf("got %v, %d, %v", replies, index, err)
					}
				})
			}
			for range 10 {
				if _, err := s.incr(); err != nil {
					t.Error(err)
				}
			}
			wait.Wait()
			if got := s.value(); got != "13" {
				t.Errorf("n is %s, not 13", got)
			}
		})
	}
}

// TestLargeWithoutLeader loses the leader in the middle of a large write, which then has
// no effect and says so, and those that wait behind it do not wait once more.
func TestLargeWithoutLeader(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		s.answers = append(s.answers, func(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
			time.Sleep(100 * time.Millisecond)
			return s.apply(ctx, b)
		})
		time.AfterFunc(350*time.Millisecond, func() { s.leaders.Set(lead.Leader{}) })
		began := time.Now()
		var wait sync.WaitGroup
		for range 3 {
			wait.Go(func() {
				_, _, err := s.write(t.Context(), 0, command("SET", "n", manyParts))
				if took := time.Since(began); !errors.Is(err, server.ErrNoLeader) || took > 2*timing.Hold {
					t.Errorf("%v after %v", err, took)
				}
			})
		}
		wait.Wait()
		if got := s.value(); got != "" {
			t.Errorf("a refused write has an effect: %.10q", got)
		}
	})
}

// TestLargeBesideSmall has more large writes wait than there is room for in the queue.
// Small ones go on.
func TestLargeBesideSmall(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		s.room = semaphore.NewWeighted(1 << 20)
		s.answers = append(s.answers, func(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
			time.Sleep(10 * time.Millisecond)
			return s.apply(ctx, b)
		})
		var wait sync.WaitGroup
		for i := range 5 {
			wait.Go(func() {
				if _, _, err := s.write(t.Context(), 0, command("SET", fmt.Sprint(i), manyParts)); err != nil {
					t.Error(err)
				}
			})
		}
		for range 50 {
			began := time.Now()
			if _, err := s.incr(); err != nil || time.Since(began) > 30*time.Millisecond {
				t.Errorf("a small write: %v after %v", err, time.Since(began))
			}
		}
		wait.Wait()
	})
}

// TestLargeGone drops the parts of a client that has gone.
func TestLargeGone(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		ctx, cancel := context.WithCancel(t.Context())
		s.answers = append(s.answers, func(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
			s.mu.Lock()
			if len(s.sent) == 3 {
				cancel()
			}
			s.mu.Unlock()
			return s.apply(ctx, b)
		})
		if _, _, err := s.write(ctx, 0, command("SET", "n", manyParts)); !errors.Is(err, server.ErrNoLeader) {
			t.Errorf("got %v", err)
		}
		time.Sleep(time.Second)
		value := s.value()
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.sent) != 4 || value != "" {
			t.Errorf("%d batches, n is %.10q", len(s.sent), value)
		}
	})
}

// TestLargeRefused answers each command where the state refuses what comes.
func TestLargeRefused(t *testing.T) {
	scripted(t, func(t *testing.T, s *script) {
		for _, atomic := range []bool{false, true} {
			s.answers = []func(context.Context, *fsm.Batch) (uint64, fsm.Result, error){s.apply, s.apply, func(ctx context.Context, b *fsm.Batch) (uint64, fsm.Result, error) {
				var other fsm.Group // takes the place of what has come
				other.Add(fsm.Lookup("LARGE|BEGIN"), [][]byte{nil, []byte("99"), []byte("5")}, nil)
				b.Body = other.Append(nil, 0)
				return s.apply(ctx, b)
			}, s.apply}
			g := command("SET", "n", manyParts)
			g.Add(fsm.Lookup("INCR"), [][]byte{nil, []byte("m")}, nil)
			g.Atomic = atomic
			replies, _, err := s.write(t.Context(), 0, g)
			if err != nil || len(replies) != 2 || !replies[1].IsError() || strings.HasPrefix(replies[0].Str, fsm.ExecAbort) != atomic {
				t.Errorf("got %v, %v", replies, err)
			}
		}
	})
}

// TestBound keeps the messages of raft small, but for single entries.
func TestBound(t *testing.T) {
	for _, c := range []struct{ sizes, want string }{
		{"", ""}, {"1 2 3", "1 2 3"}, {"600 400 600", "600 400"}, {"5000 1", "5000"}, {"1024 1", "1024"},
	} {
		var req raft.AppendEntriesRequest
		for _, size := range strings.Fields(c.sizes) {
			var kb int
			fmt.Sscan(size, &kb)
			req.Entries = append(req.Entries, &raft.Log{Data: make([]byte, kb<<10)})
		}
		bound(&req)
		var got []string
		for _, e := range req.Entries {
			got = append(got, fmt.Sprint(len(e.Data)>>10))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %s", c.sizes, got, c.want)
		}
	}
}

// TestLargeKinds has a follower's client bring and take large values in all kinds of
// commands. No log entry is large.
func TestLargeKinds(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	c.raised()
	leader := c.settled()
	conn := c.others(leader)[0].client()
	ctx, large := t.Context(), manyParts
	expect := func(what string, got, want any, err error) {
		t.Helper()
		if err != nil || got != want {
			t.Errorf("%s: got %.50v, %v", what, got, err)
		}
	}
	pipe := conn.Pipeline()
	for i := range 5 {
		pipe.Set(ctx, fmt.Sprint("p", i), large, 0)
	}
	_, err := pipe.Exec(ctx)
	expect("pipeline", nil, nil, err)
	expect("MSET", nil, nil, conn.MSet(ctx, "a", large, "b", large+"b").Err())
	got, err := conn.Eval(ctx, "redis.call('SET', KEYS[1], ARGV[1]) return ARGV[2]", []string{"e"}, large, large+"2").Text()
	expect("EVAL", got, large+"2", err)
	dump, err := conn.Dump(ctx, "b").Result()
	expect("DUMP", nil, nil, err)
	expect("RESTORE", nil, nil, conn.Restore(ctx, "restored", 0, dump).Err())
	got, err = conn.Do(ctx, "GETSET", "restored", "small").Text()
	expect("GETSET", got, large+"b", err)
	expect("HSET", nil, nil, conn.HSet(ctx, "h", "f", large).Err())
	expect("RPUSH", nil, nil, conn.RPush(ctx, "l", large, "x").Err())
	popped, err := conn.BLPop(ctx, time.Second, "l").Result()
	expect("BLPOP", strings.Join(popped, " "), "l "+large, err)
	expect("XADD", nil, nil, conn.XAdd(ctx, &redis.XAddArgs{Stream: "x", Values: []string{"f", large}}).Err())
	c.sameState()
	log := leader.dir.Log()
	last, err := log.LastIndex()
	expect("log", nil, nil, err)
	for i := uint64(1); i <= last; i++ {
		var e raft.Log
		if log.GetLog(i, &e) == nil && len(e.Data) > maxAppend {
			t.Errorf("log entry %d has %d bytes", i, len(e.Data))
		}
	}
}

// TestLargeReplyBehind has a client of a node that applies nothing, as one without room on
// its disk, take out a large value, and go on.
func TestLargeReplyBehind(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, nil)
	c.raised()
	leader := c.settled()
	late := c.others(leader)[0]
	ctx, conn := t.Context(), late.client()
	if err := leader.client().Set(ctx, "k", manyParts, 0).Err(); err != nil {
		t.Fatal(err)
	}
	if err := conn.Ping(ctx).Err(); err != nil { // has a connection from now on
		t.Fatal(err)
	}
	c.sameState()
	late.machine.mu.RLock()
	defer late.machine.mu.RUnlock()
	began := time.Now()
	if got, err := conn.GetDel(ctx, "k").Result(); got != manyParts || err != nil {
		t.Errorf("got %.20q, %v after %v", got, err, time.Since(began))
	}
	if n, err := conn.Incr(ctx, "n").Result(); n != 1 || err != nil {
		t.Errorf("the next write: got %d, %v", n, err)
	}
}

// TestLargeUpgrade writes large values while the last node is of an older version, and
// while it is upgraded.
func TestLargeUpgrade(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	late := c.members[1]
	late.conf.unknownLevels = fsm.NewestLevel - fsm.LevelParts + 1
	c.start()
	c.settled()
	until(t, "the level before", func() bool { return late.Level() == fsm.LevelParts-1 })
	j := &journal{acked: map[string]bool{}, unknown: map[string]bool{}}
	done := make(chan struct{})
	var clients sync.WaitGroup
	for _, m := range c.others(late) {
		addr := m.conf.Redis
		clients.Go(func() { j.write(t, m, addr, done) })
	}
	j.grows(t)
	late.machine.view(func(s *fsm.State) {
		if s.Level() >= fsm.LevelParts {
			t.Error("the level was raised before all know it")
		}
	})
	late.stop()
	late.conf.unknownLevels = 0
	late.start()
	c.settled()
	c.raised()
	j.grows(t)
	close(done)
	clients.Wait()
	j.check(t, c.settled())
	c.sameState()
}
