package layouts_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/queues/layouts"
)

// limited returns a function that sends a producer's command to a new state with limits, and reports whether it is refused.
func limited(t *testing.T, limits string) func(words ...string) bool {
	state := fsm.NewStateAt(fsm.NewestLevel)
	refuses := func(words ...string) bool {
		var g fsm.Group
		var args [][]byte
		for _, w := range words {
			args = append(args, []byte(w))
		}
		g.Add(fsm.Lookup(words[0]), args, nil)
		index := state.Index() + 1
		results, err := state.Apply(index, fsm.Entry{Batches: []fsm.Batch{{Seq: index, Body: g.Append(nil, 0)}}})
		if err != nil {
			t.Fatal(err)
		}
		reply := results[0].Replies[0]
		if reply.IsError() && !strings.Contains(reply.Str, "QUEUEFULL") {
			t.Fatalf("%q: %s", words, reply.Str)
		}
		return reply.IsError()
	}
	refuses("SETTINGS|SET", fsm.KeyLayouts, layouts.All().String(), fsm.QueueLimits, limits)
	return refuses
}

func TestNames(t *testing.T) {
	for name, commands := range map[string][]string{
		"mail": {
			"LPUSH huey.redis.mail #", "ZADD huey.redis.mail 1 #", "RPUSH rq:queue:mail #", "LPUSH asynq:{mail}:pending #", "RPUSH saq:mail:queued #",
			"LPUSH bq:mail:waiting #", "LPUSH queue:mail #", "RPUSH dramatiq:mail #", "LPUSH mail #", "LPUSH mail\x06\x16# x", "ZADD mail 1 #",
		},
		"shop:mail": {"XADD streaq:shop:queues:mail * id #", "LPUSH shop:mail:wait #", "LPUSH shop:mail:paused #", "ZADD shop:mail:prioritized 1 #", "LPUSH shop:mail:waiting #", "LPUSH shop:queue:mail #"},
		"arq:*":     {"ZADD arq:queue 1 #", "ZADD arq:queue:low 1 #"},
		"cust*":     {"ZADD custom 1 #"},
	} {
		for _, command := range commands {
			refuses := limited(t, name+"=2")
			refuses("SADD", "queues", "mail")
			refuses("SADD", "shop:queues", "mail")
			refuses("SET", "custom:health-check", "j_complete=0")
			for i := 1; i <= 3; i++ {
				if refuses(strings.Fields(strings.ReplaceAll(command, "#", fmt.Sprint(i)))...) != (i == 3) {
					t.Errorf("%q does not end at the limit of %s", command, name)
				}
			}
		}
	}
}

func TestPatternSkipsAuxiliaryKeys(t *testing.T) {
	refuses := limited(t, "*=2")
	refuses("INCR", "bull:mail:id")
	refuses("HSET", "bull:mail:1", "data", "{}")
	refuses("RPUSH", "app_queues:mail", "job")
	queues := map[string]bool{
		"bull:mail:events": false, "bull:mail:active": false, "bull:mail:1:logs": false, "app_queues:mail:notify": false,
		"dramatiq:mail.DQ": false, "reply.celery.pidbox": false, "rq:results:1": false,
	}
	for _, prefix := range []string{"", "shop:", "queues:", "app_queues:"} {
		for _, name := range []string{"events", "notify", "active", "logs", "intermediate"} {
			queues[prefix+name] = true
		}
	}
	for key, want := range queues {
		if refuses("RPUSH", key, "a", "b", "c") != want {
			t.Errorf("%s: want refused %v", key, want)
		}
	}
}

func TestPrioritiesAddUpUnderAnySeparator(t *testing.T) {
	for _, separator := range layouts.CelerySeparators {
		for _, prefix := range []string{"", "shop:", "eu:shop_", "{shop}"} {
			for _, rule := range []string{"*", prefix + "mail"} {
				refuses, queue := limited(t, rule+"=2"), prefix+"mail"
				refuses("SADD", prefix+"_kombu.binding.mail", "mail"+separator+separator+"mail")
				for i, key := range []string{queue + "+1", queue, queue + separator + "3", queue + separator + "9", queue} {
					if refuses("LPUSH", key, "job") != (i > 2) {
						t.Errorf("%q under the rule %s: want refused %v", key, rule, i > 2)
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
		"redis.call('HSET', 'asynq:{q}:t:' .. ARGV[1], 'msg', ARGV[2]) redis.call('LPUSH', 'asynq:{q}:pending', ARGV[1])",
		"redis.call('HSET', 'bq:q:jobs', ARGV[1], ARGV[2]) redis.call('LPUSH', 'bq:q:waiting', ARGV[1])",
		"redis.call('SET', 'saq:job:q:' .. ARGV[1], ARGV[2]) redis.call('RPUSH', 'saq:q:queued', 'saq:job:q:' .. ARGV[1])",
	} {
		refuses, random, bytes := limited(t, "q=0/2m"), rand.New(rand.NewPCG(1, 2)), 0
		for i := range 1000 {
			data := strings.Repeat("j", 5000+random.IntN(10_000))
			if refuses("EVAL", script, "0", fmt.Sprint(i), data) {
				break
			}
			bytes += len(data)
		}
		if bytes < 1.7e6 || bytes > 2.3e6 {
			t.Errorf("%s: %d bytes were accepted", script, bytes)
		}
	}
}

func TestKeysOfJobs(t *testing.T) {
	all := layouts.All()
	for key, want := range map[string]bool{
		"arq:job:1": true, "celery-taskset-meta-1.j": true, "app:celery-taskset-meta-1.s": true, "celery-taskset-meta-1.t": true,
		"huey.c.app.chord:1": true, "huey.r.app.chord:1:0": true, "streaq:q:task:previous:1": true,
		"arq:result:1": false, "celery-task-meta-1": false, "celery-taskset-meta-1": false, "huey.r.app.1": false, "streaq:q:task:results:1": false,
	} {
		if all.HoldsJob(key) != want {
			t.Errorf("%s: want %v", key, want)
		}
	}
	if !all.IsLock("bull:mail:1:lock") || all.IsLock("bull:mail:1") {
		t.Error("the locks of BullMQ are not told from its jobs")
	}
}
