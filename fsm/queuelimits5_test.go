package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

func level5Machine(t *testing.T) *fsmtest.Machine {
	m := fsmtest.New(t)
	m.State = fsm.NewStateAt(fsm.LevelGuards)
	return m
}

// A model counts each queue's jobs. Requests of all forms and senders must be refused exactly when it says so.
func TestLevel5LimitsAgainstModel(t *testing.T) {
	queues := []struct {
		limit int
		keys  []string
	}{
		{8, []string{"bull:mail:wait", "bull:mail:paused"}}, {20, []string{"bull:other:wait"}}, {12, []string{"celery", "celery\x06\x163", "celery:9"}},
		{16, []string{"shop:queue:low"}}, {1e9, []string{"free"}}, {1e9, []string{"bull:free:wait"}}, {1e9, []string{"bull:mail:1:logs"}},
		{1e9, []string{"queue:celery"}},
	}
	m := level5Machine(t).Set(fsm.QueueLimits, "bull:*=20 bull:mail=8 bull:free=0 free=1").Set(fsm.QueueLimits, "+ celery=12 shop:low=16 free=")
	m.Do(0, "HSET", "bull:mail:1", "data", "{}")
	m.Do(0, "SADD", "shop:queues", "low")
	random, counts, refusals := rand.New(rand.NewPCG(1, 2)), make([]int, len(queues)), 0
	for step := range 3000 {
		i, n := random.IntN(len(queues)), 1+random.IntN(4)
		key, limit := queues[i].keys[random.IntN(len(queues[i].keys))], queues[i].limit
		g := fsm.Group{Worker: random.IntN(8) == 0, Neighbour: random.IntN(3) == 0}
		add := func(words ...string) { g.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil) }
		moves := false
		switch random.IntN(7) {
		case 0:
			add(fsmtest.Join("LPUSH", key, fsmtest.Numbered(n))...)
		case 1:
			add("EVAL", "for i = 1, ARGV[1] do redis.pcall('RPUSH', KEYS[1], i) end", "1", key, fmt.Sprint(n))
		case 2, 3:
			g.Atomic, moves = true, random.IntN(3) == 0
			for _, job := range fsmtest.Numbered(n) {
				if add("RPUSH", key, job); moves {
					m.Do(0, "ZADD", "schedule", "1", job)
					add("ZREM", "schedule", job)
				}
			}
		default:
			counts[i] -= len(m.Do(0, "RPOP", key, fmt.Sprint(n)).Elems)
			continue
		}
		if g.Neighbour {
			limit += limit / 4
		}
		m.Seq++
		refused := strings.Contains(m.Entry(0, fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq, Body: g.Append(nil, 0)})[0].Replies[0].Str, "QUEUEFULL")
		if refused != (counts[i]+n > limit && !g.Worker && !moves) {
			t.Fatalf("step %d: %d jobs more in %q, which has %d of %d: refused %v", step, n, key, counts[i], limit, refused)
		}
		if refused {
			refusals++
		} else {
			counts[i] += n
		}
		if step%100 == 0 {
			m.State = fsmtest.Restored(t, m.State)
		}
	}
	if refusals < 100 {
		t.Errorf("only %d refusals", refusals)
	}
}

func TestPatternTellsQueuesFromCompanions(t *testing.T) {
	m := level5Machine(t).Set(fsm.QueueLimits, "*=2")
	m.Do(0, "INCR", "bull:mail:id")
	m.Do(0, "RPUSH", "app_queues:mail", "job")
	limited := map[string]bool{"bull:mail:events": false, "bull:mail:active": false, "app_queues:mail:notify": false}
	for _, prefix := range []string{"", "shop:", "queues:", "app_queues:"} {
		for _, name := range []string{"events", "notify", "active", "logs", "intermediate"} {
			limited[prefix+name] = true
		}
	}
	for key, want := range limited {
		if v := m.Do(0, "RPUSH", key, "a", "b", "c"); v.IsError() != want {
			t.Errorf("%s: %v", key, v)
		}
	}
}

func TestPrioritiesAddUpUnderAnySeparator(t *testing.T) {
	for _, separator := range []string{":", "::", "-", "_", "__", ".", "|"} {
		for _, prefix := range []string{"", "shop:", "{shop}"} {
			for _, rule := range []string{"*", prefix + "mail"} {
				m, queue := level5Machine(t).Set(fsm.QueueLimits, rule+"=2"), prefix+"mail"
				m.Do(0, "SADD", prefix+"_kombu.binding.mail", "mail"+separator+separator+"mail")
				for i, key := range []string{queue + "/1", queue, queue + separator + "3", queue + separator + "9", queue} {
					if v := m.Do(0, "LPUSH", key, "job"); v.IsError() != (i > 2) {
						t.Errorf("%s under the rule %s: %v", key, rule, v)
					}
				}
			}
		}
	}
}

func TestBytesIncludeData(t *testing.T) {
	for _, script := range []string{
		"redis.call('LPUSH', 'q', ARGV[2])",
		"redis.call('XADD', 'q', '*', 'data', ARGV[2])",
		"redis.call('HSET', 'q:' .. ARGV[1], 'data', ARGV[2]) redis.call('LPUSH', 'q:wait', ARGV[1])",
		"redis.call('HSET', 'q:' .. ARGV[1], 'data', ARGV[2]) redis.call('ZADD', 'q:prioritized', 1, ARGV[1])",
		"redis.call('RPUSH', 'rq:queue:q', ARGV[1]) redis.call('HSET', 'rq:job:' .. ARGV[1], 'data', ARGV[2])",
		"redis.call('HSET', 'dramatiq:q.msgs', ARGV[1], ARGV[2]) redis.call('RPUSH', 'dramatiq:q', ARGV[1])",
	} {
		m, random, bytes := level5Machine(t).Set(fsm.QueueLimits, "q=0/2m"), rand.New(rand.NewPCG(1, 2)), 0
		for i := range 1000 {
			data := strings.Repeat("j", 5000+random.IntN(10_000))
			if m.Do(0, "EVAL", script, "0", fmt.Sprint(i), data).IsError() {
				break
			}
			bytes += len(data)
		}
		if bytes < 1.7e6 || bytes > 2.3e6 {
			t.Errorf("%s: %d bytes were accepted", script, bytes)
		}
	}
}
