package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/resp"
)

func eachPermit(t *testing.T, test func(*testing.T, *shortCluster)) {
	eachShortageAt(t, fsm.NewestLevel, test)
}

// Only the flags decide: neither what was taken before, nor the order of requests.
func TestPermits(t *testing.T) {
	eachPermit(t, func(t *testing.T, c *shortCluster) {
		c.begin(c)
		c.refuses(producerRequests...)
		c.refuses("HSET worker:1 state idle", "SET lock 1 NX PX 1000", "ZADD running 1 f")
		c.accepts("BRPOP q 0", "LMOVE q active LEFT RIGHT", "lua ZREM later x; LPUSH q x; HSET job:x state waiting", "HSET job:a data 2", "DEL old")
		c.refuses("LPUSH q f", "HSET worker:1 state idle")
		c.accepts("borrow HSET worker:1 state idle", "borrow SET result 1", "borrow ZADD running 1 f", "borrow DEL r; LPUSH r 1; PEXPIRE r 1000")
		c.accepts("borrow lua HDEL meta paused; XADD events * e resumed")
		c.refuses("borrow LPUSH q f", "borrow SADD queues q; LPUSH q f", "borrow lua XADD s * k v")
		c.accepts("worker LPUSH q 1 2 3", "worker lua LPUSH q 1; LPUSH q 2", "worker SET plain v")
	})
}

func TestReserveIsTheOnlyLine(t *testing.T) {
	eachPermit(t, func(t *testing.T, c *shortCluster) {
		c.begin(c)
		c.accepts("PUBLISH c m") // the next entry begins the shortage
		step := c.steady.Hold().Reserve.Size / 20
		format := "worker SETRANGE %d " + fmt.Sprint(step) + " v"
		if strings.HasPrefix(c.refusal, "OOM") { // only keys stay in memory
			format = "worker SET %d" + strings.Repeat("k", int(step)) + " v"
		}
		for i := 0; i < 30 && !c.send(fmt.Sprintf(format, i)).IsError(); i++ {
		}
		if r := c.steady.Hold().Reserve; r.Used < 0.9 || r.Used > 1 || r.Queued != 0 {
			t.Errorf("workers were stopped at %+v", r)
		}
		c.accepts("RPOP q", "FLUSHALL")
	})
}

func TestQueuedPartOfTheReserve(t *testing.T) {
	c := &shortCluster{replicas: newReplicas(t, fsm.NewestLevel), now: 1000}
	job := strings.Repeat("j", 1<<20)
	c.accepts("SETTINGS|SET "+fsm.DiskFull+" yes", "worker LPUSH q "+job+" "+job, "worker SET result "+job, "RPOP q")
	if r := c.steady.Hold().Reserve; int(r.Used*64) != 2 || int(r.Queued*64) != 1 {
		t.Errorf("%+v", r)
	}
}

// A group that Holds ends at its first refusal, so that the node can send the rest again in order.
func TestHeldGroup(t *testing.T) {
	eachPermit(t, func(t *testing.T, c *shortCluster) {
		c.begin(c)
		for _, refused := range [][]string{{"RPUSH", "q", "x", "y"}, {"EVAL", "redis.call('LPUSH', 'q', 1) redis.call('LPUSH', 'q', 2)", "0"}} {
			g := &fsm.Group{Holds: true}
			for _, words := range [][]string{{"LPOP", "q"}, refused, {"DEL", "q"}} {
				g.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
			}
			replies := c.apply(c.now, 0, g, refused)
			for _, v := range replies[1:] {
				if r, ok := fsm.RefusalOf(v); !ok || r.Jobs != 2 || r.Reply.Str != c.refusal {
					t.Errorf("%s: %+v", refused[0], v)
				}
			}
			if replies[0].Kind != resp.Bulk || c.send("LLEN q").Int == 0 {
				t.Errorf("%s: %+v", refused[0], replies)
			}
		}
	})
}

func TestScriptsTakeByEffect(t *testing.T) {
	c := &shortCluster{replicas: newReplicas(t, fsm.NewestLevel), now: 1000}
	for calls, want := range map[string]bool{
		"'RPOP', 'q'": true, "'LREM', 'q', 0, 'b'": true, "'RPOPLPUSH', 'q', 'active'": true, "'ZREM', 'z', 'a'": true,
		"'RPOP', 'none'": false, "'RPOP', 'none', 3": false, "'ZPOPMIN', 'none'": false, "'ZREM', 'z', 'none'": false,
		"'RPOPLPUSH', 'q', 'q'": false, "'LPUSH', 'other', 'e'": false, "'LRANGE', 'q', 0, -1": false,
		"'ZREM', 'z', 'a'), redis.call('ZADD', 'running', 1, 'a'": true, "'ZREM', 'z', 'a'), redis.call('RPUSH', 'q', 'new'": false,
	} {
		c.accepts("DEL q", "RPUSH q a b c d", "ZADD z 1 a")
		g := new(fsm.Group)
		g.AddPop(fsm.Untracked, fsm.Lookup("EVAL"), fsmtest.Bulks("EVAL", "return redis.call("+calls+")", "0"), nil)
		v := c.apply(c.now, 0, g, calls)[0]
		if _, kept := fsm.OfScript(v); kept || fsm.ScriptTakes(v) != want {
			t.Errorf("%s: %+v", calls, v)
		}
	}
}

// For any other setting, this value would remove it.
func TestDefaultUserAsWorkerSurvivesARestart(t *testing.T) {
	m := fsmtest.New(t).Set(fsm.WorkerUsers, "default")
	if users, _ := fsmtest.Restored(t, m.State).Settings().Get(fsm.WorkerUsers); users != "default" {
		t.Errorf("the setting is %q", users)
	}
}
