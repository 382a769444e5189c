package fsm_test

import (
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// A countdown interrupts a read at its nth question.
type countdown struct{ left, asked int }

func (c *countdown) Interrupts(int) bool {
	c.asked++
	return c.asked >= c.left
}

// TestConcurrentForks asks a fork what the state was asked, while that changes. A read that is interrupted leaves no trace, and
// one that only could be has the same reply.
func TestConcurrentForks(t *testing.T) {
	t.Parallel()
	m, g := backlogMachine(t, "1000000000"), fsmtest.NewGenerator(t)
	interruptions := 0
	for round := range random.Size(12, 200) {
		g.Fill(m, 150)
		m.Set(fsm.NodeMemory, []string{"1000000000", "4"}[round%2]) // the second has reads ask often
		var requests []fsm.Request
		var want []resp.Value
		for range 200 {
			c := g.Row(spec.Read)
			args, _ := g.Args(c)
			r := fsm.Request{Command: c, Args: args, DB: g.IntN(3), Now: m.State.Now(), Seed: g.Uint64()}
			requests, want = append(requests, r), append(want, m.State.Read(r))
		}
		fork := m.State.Fork()
		m.Set(fsm.NodeMemory, "1000000000")
		var reader sync.WaitGroup
		reader.Go(func() {
			for i, r := range requests {
				patient := &countdown{left: math.MaxInt}
				r.Interrupter = patient
				if got := fork.Read(r); !sameValue(got, want[i]) {
					t.Errorf("%s %q: the fork says %s, and the state said %s", r.Command.Name, r.Args, brief([]resp.Value{got}), brief(want[i:i+1]))
				}
				if patient.asked == 0 {
					continue
				}
				interruptions++
				r.Interrupter, r.Lookups = &countdown{left: 1 + i%patient.asked}, new(fsm.Lookups)
				if got := fork.Read(r); !sameValue(got, fsm.Interrupted) || *r.Lookups != (fsm.Lookups{}) {
					t.Errorf("%s %q was interrupted, and says %s after %+v", r.Command.Name, r.Args, brief([]resp.Value{got}), *r.Lookups)
				}
			}
		})
		g.Fill(m, 100)
		reader.Wait()
		fork.Release()
	}
	if interruptions == 0 {
		t.Error("no read was interrupted")
	}
}

// A gap finds the most records that a read loads between two questions.
type gap struct{ loaded, most int }

func (g *gap) Interrupts(int) bool {
	g.most, g.loaded = max(g.most, g.loaded), 0
	return false
}

// Reads that go through cold data ask their Interrupter on the way, however they are charged.
func TestColdReadsCanBeInterrupted(t *testing.T) {
	t.Parallel()
	const jobs, size = 2000, 4000
	everyKey := func(command string, more ...string) []string {
		words := []string{command}
		for i := range jobs {
			words = append(words, fmt.Sprint("job:", i))
		}
		return append(words, more...)
	}
	script := func(code string) []string { return []string{"EVAL_RO", code, "0"} }
	for shape, reads := range map[string][][]string{
		"list": {
			{"LPOS", "q", "none"}, {"LRANGE", "q", "0", "-1"}, {"SORT_RO", "q", "ALPHA", "LIMIT", "0", "1"},
			script("for i = 0, 1999, 20 do pcall(redis.call, 'LINDEX', 'q', i) end"),
		},
		"stream":     {{"XRANGE", "q", "-", "+"}, {"XREVRANGE", "q", "+", "-"}, {"XREAD", "STREAMS", "q", "0"}},
		"string":     {everyKey("MGET"), script("for i = 0, 1999 do redis.call('GETRANGE', 'job:' .. i, 0, 1) end")},
		"hash":       {script("for i = 0, 1999 do redis.pcall('HGET', 'job:' .. i, 'status') end")},
		"sorted set": {{"ZRANGE", "q", "0", "-1"}, {"ZSCAN", "q", "0", "MATCH", "none*", "COUNT", "10000"}, {"ZRANDMEMBER", "q", "2000"}},
		"large hash": {{"HGETALL", "q"}, {"HVALS", "q"}, {"HSCAN", "q", "0", "COUNT", "10000"}},
	} {
		m, store := coldMachine(t, 24<<20)
		for i := range jobs {
			m.Do(1, shapes[shape](i, payloadOf(i, size))...)
		}
		evictAll(m.State)
		for _, words := range reads {
			watch, reads := &gap{}, store.reads
			store.onRead = func() { watch.loaded++ }
			r := fsm.Request{Command: fsm.Lookup(words[0]), Args: fsmtest.Bulks(words...), Now: 1, Interrupter: watch}
			v := m.State.Read(r)
			watch.Interrupts(0)
			what := strings.Join(words[:min(len(words), 3)], " ")
			if reads = store.reads - reads; reads < 10 || watch.most > reads/4 {
				t.Errorf("%s: %s: %d of %d records were read without a question; the reply is %.60q", shape, what, watch.most, reads, v.Str)
			}
			r.Interrupter, r.Calls = &countdown{left: 3}, new(fsm.Calls)
			if v := m.State.Read(r); !sameValue(v, fsm.Interrupted) || len(r.Calls.Commands) > 0 {
				t.Errorf("%s: %s was interrupted, and says %s after %d calls", shape, what, brief([]resp.Value{v}), len(r.Calls.Commands))
			}
		}
	}
}
