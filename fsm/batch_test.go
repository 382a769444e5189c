package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// A worker that asks for more jobs than a request can hold gets them all, in order and once, over several calls.
func TestOversizedBatches(t *testing.T) {
	const memory = 4 << 20
	entries := func(v resp.Value) []resp.Value {
		if len(v.Elems) == 0 || len(v.Elems[0].Elems) > 0 { // XCLAIM's are not wrapped
			return v.Elems
		}
		return v.Elems[1].Elems
	}
	for _, c := range []struct {
		take    string // "@" is the ID of the last job, and IDS are all
		pending bool
	}{
		{"XREADGROUP GROUP g c COUNT 100000 STREAMS x >", false},
		{"XREADGROUP GROUP g c NOACK STREAMS x >", false},
		{"XREADGROUP GROUP g old COUNT 100000 STREAMS x @", true},
		{"XREADGROUP GROUP g old STREAMS x @", true},
		{"XCLAIM x g c 1 IDS", true},
		{"XREADGROUP GROUP g c CLAIM 1 STREAMS x >", true},
		{"XAUTOCLAIM x g c 0 (@ COUNT 100000", true},
		{"QUEUE|TAKE TAKE 1 q LEASE 1000 COUNT 100000", false},
	} {
		t.Run(c.take, func(t *testing.T) {
			t.Parallel()
			r := random.New(t)
			s, _ := evicting(fsm.NewestLevel, memory)
			m, jobs, ids := &fsmtest.Machine{T: t, State: s}, 0, ""
			m.Do(0, "SETTINGS|SET", "node-memory", fmt.Sprint(4*memory))
			m.Do(0, "XGROUP|CREATE", "CREATE", "x", "g", "0", "MKSTREAM")
			for bytes, largest := 0, 2000<<r.IntN(10); bytes < 3*memory; jobs++ {
				job := fmt.Sprint(jobs, ":", strings.Repeat("j", r.IntN(largest)))
				if bytes += len(job); strings.HasPrefix(c.take, "QUEUE") {
					m.Do(0, "LPUSH", "q", job)
				} else {
					m.Do(0, "XADD", "x", fmt.Sprint("1-", jobs), "job", job)
					ids += fmt.Sprint(" 1-", jobs)
				}
				if c.pending {
					m.Do(0, "XREADGROUP", "GROUP", "g", "old", "STREAMS", "x", ">")
				}
			}
			m.Do(0, "SETTINGS|SET", "work-memory", fmt.Sprint(memory))
			finish(s, s.NewPass(true, nil))
			taken, last := 0, "0-1"
			for calls := 0; ; calls++ {
				v := m.Do(10, strings.Fields(strings.NewReplacer("@", last, "IDS", ids).Replace(c.take))...)
				if v.IsError() || calls > 20 {
					t.Fatalf("call %d, after %d of %d jobs: %q", calls, taken, jobs, v.Str)
				}
				if len(entries(v)) == 0 {
					break
				}
				for _, e := range entries(v) {
					job := e.Elems[1]
					if len(job.Elems) > 0 {
						job = job.Elems[1]
					}
					if !strings.HasPrefix(job.Str, fmt.Sprint(taken, ":")) {
						t.Fatalf("job %d is %.20q", taken, job.Str)
					}
					taken, last = taken+1, e.Elems[0].Str
				}
			}
			if taken != jobs {
				t.Errorf("the worker got %d of %d jobs", taken, jobs)
			}
		})
	}
}
