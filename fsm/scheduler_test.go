package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/resp"
)

// A script that lists due jobs and removes them loads each once, and none if they are too many.
func TestSchedulerLoadsJobsOnce(t *testing.T) {
	s, store, _ := coldQueue(t, 0)
	seq := uint64(1)
	do := func(number uint64, words ...string) resp.Value {
		g := fsm.Group{Waits: number > 0}
		g.AddPop(number, fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
		seq++
		results, err := s.Apply(seq, fsm.Entry{Batches: []fsm.Batch{{Origin: fsm.Origin{ID: 1, Life: 1}, Seq: seq, Body: g.Append(nil, 0)}}})
		if err != nil {
			t.Fatal(err)
		}
		return results[0].Replies[0]
	}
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
