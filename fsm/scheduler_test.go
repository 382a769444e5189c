package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

// A script that lists due jobs and removes them loads each once, and none if they are too many.
func TestSchedulerLoadsJobsOnce(t *testing.T) {
	s, store := evicting(fsm.NewestLevel, 16<<20)
	do := popper(t, s)
	do(0, "SETTINGS|SET", "node-memory", fmt.Sprint(64<<20))
	for i := range 400 {
		do(0, "ZADD", "z", fmt.Sprint(i), fmt.Sprint(i, strings.Repeat("j", 1e5)))
	}
	do(0, "SETTINGS|SET", "work-memory", fmt.Sprint(8<<20))
	finish(s, s.NewPass(true, nil))
	const script = "local due = redis.call('ZRANGEBYSCORE', 'z', 0, ARGV[1]) redis.call('ZREMRANGEBYSCORE', 'z', 0, ARGV[1]) return due"
	store.reads = 0
	if v := do(1, "EVAL", script, "0", "400"); !strings.Contains(v.Str, "work-memory") || store.reads > 0 {
		t.Errorf("after %d reads: %q", store.reads, v.Str)
	}
	store.reads = 0
	if v := do(2, "EVAL", script, "0", "19"); v.IsError() || store.reads != 20 || len(fsmtest.StoreOf(s).Deliveries.List) != 1 {
		t.Errorf("20 jobs took %d reads: %q", store.reads, v.Str)
	}
}

// However much one request takes, it all returns if the client does not get it. What a script may have let go of is not kept.
func TestLargestPopsReturn(t *testing.T) {
	const jobs, list, remove = 110, "local due = redis.call('ZRANGE', 'z', 0, -1) ", "redis.call('ZREMRANGEBYRANK', 'z', 0, -1) "
	for _, c := range []struct {
		returns int64
		take    []string
	}{
		{jobs, []string{"ZPOPMIN", "z", "1000"}},
		{jobs, []string{"EVAL", list + remove + "return due", "0"}},
		{jobs, []string{"EVAL", "return redis.call('ZPOPMIN', 'z', 1000)", "0"}},
		{0, []string{"EVAL", list + remove + "redis.call('PING') return due", "0"}},
		{0, []string{"EVAL", "redis.call('ZRANGE', 'z', 0, 1) " + remove, "0"}},
	} {
		s, store := evicting(fsm.NewestLevel, 16<<20)
		do := popper(t, s)
		do(0, "SETTINGS|SET", "node-memory", fmt.Sprint(512<<20))
		for i := range jobs {
			do(0, "ZADD", "z", fmt.Sprint(i), fmt.Sprint(i, strings.Repeat("j", 1e6)))
		}
		finish(s, s.NewPass(true, nil))
		store.reads = 0
		if v := do(1, c.take...); v.IsError() || store.reads > jobs || do(0, "ZCARD", "z").Int != 0 {
			t.Fatalf("%q took %d reads: %q", c.take, store.reads, v.Str)
		}
		do(0, "TX|UNDELIVERED", "1")
		if got := do(0, "ZCARD", "z").Int; got != c.returns || fsmtest.StoreOf(s).Deliveries.Bytes != 0 {
			t.Errorf("%q: %d jobs returned, want %d", c.take, got, c.returns)
		}
	}
}
