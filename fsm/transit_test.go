package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/limits"
)

// The jobs that a scheduler holds keep their disk space until they are back, flushed or given up. Their return is no
// growth, even if the disk has become full meanwhile.
func TestJobsInTransit(t *testing.T) {
	t.Parallel()
	const take = "local due = redis.call('ZRANGE', 'due', 0, -1) redis.call('ZREMRANGEBYSCORE', 'due', 0, 9) return due"
	job := strings.Repeat("j", limits.MinTransit/2)
	hold := func(level uint64) *shortCluster {
		c := &shortCluster{replicas: newReplicas(t, level), now: 1000}
		c.accepts(fmt.Sprintf("ZADD due 1 a%s 2 b%s", job, job))
		g := new(fsm.Group)
		g.AddPop(7, fsm.Lookup("EVAL"), fsmtest.Bulks("EVAL", take, "0"), nil)
		c.apply(c.now, 0, g, "take")
		return c
	}
	if held := fsmtest.StoreOf(hold(4).steady).Transit.Bytes; held != 0 {
		t.Errorf("level 4 has %d bytes in transit", held)
	}
	for name, end := range map[string]func(*shortCluster){
		"pushed":      func(c *shortCluster) { c.accepts("worker LPUSH q a"+job, "worker ZADD p 1 b"+job) },
		"undelivered": func(c *shortCluster) { c.accepts("TX|UNDELIVERED 7") },
		"flushed":     func(c *shortCluster) { c.accepts("FLUSHALL") },
		"given up": func(c *shortCluster) {
			c.now, _ = c.steady.NextDue()
			c.accepts("DEL none")
		},
	} {
		c := hold(fsm.NewestLevel)
		c.accepts("LPUSH other job", "SETTINGS|SET "+fsm.DiskFull+" yes")
		if held := fsmtest.StoreOf(c.steady).Transit.Bytes; held != int64(2*len(job)+2) {
			t.Fatalf("%d bytes are in transit", held)
		}
		end(c)
		if h := c.steady.Hold().Reserve; fsmtest.StoreOf(c.steady).Transit.Bytes != 0 || h.Size == 0 || h.Used > 0.001 {
			t.Errorf("%s: %+v", name, h)
		}
		c.verify()
	}
}
