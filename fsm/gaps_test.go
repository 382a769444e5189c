package fsm_test

import (
	"bytes"
	"fmt"
	"runtime"
	"runtime/debug"
	"strconv"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

// Objects never move, so garbage between them leaves gaps that no large request can use. A node that has
// loaded a snapshot would then lack the memory for entries that it applied before its restart.
// The test is not parallel, since it looks at the heap.
func TestDecodingLeavesNoGaps(t *testing.T) {
	const total = 8 << 20
	heap := func() (live, gaps int) {
		runtime.GC()
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc), int(stats.HeapInuse - stats.HeapAlloc)
	}
	for kind, add := range map[string]string{
		"keys":            "call('SET', name, 1)",
		"expiring keys":   "call('SET', name, 1, 'EX', 1000)",
		"sorted set":      "call('ZADD', 'k', i, name)",
		"set":             "call('SADD', 'k', name)",
		"hash":            "call('HSET', 'k', name, 1)",
		"expiring fields": "call('HSETEX', 'k', 'EX', 1000, 'FIELDS', 1, name, 1)",
		"small hashes":    "call('HSET', name, 'f', name)",
		"pending entries": "call('XADD', 's', '*', 'f', name) call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 's', '>')",
		"consumers":       "call('XGROUP', 'CREATECONSUMER', 's', 'g', name)",
	} {
		for _, size := range []int{20, 100, 1000} {
			t.Run(fmt.Sprint(kind, "/", size), func(t *testing.T) {
				m := backlogMachine(t, "16gb")
				m.Do(1, "EVAL", "redis.call('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM')", "0")
				script := "local call, pad = redis.call, string.rep('x', ARGV[2]) for i = ARGV[1], ARGV[1] + 999 do local name = i .. pad " + add + " end"
				for at := 0; at < total/(size+200); at += 1000 {
					if v := m.Do(1, "EVAL", script, "0", strconv.Itoa(at), strconv.Itoa(size)); v.IsError() {
						t.Fatal(v.Str)
					}
				}
				snapshot := fsmtest.Encoded(t, m.State)
				m.State = nil
				defer debug.SetGCPercent(debug.SetGCPercent(-1)) // like the last part of a large snapshot
				liveBefore, gapsBefore := heap()
				s, err := fsm.Decode(bytes.NewReader(snapshot))
				if err != nil {
					t.Fatal(err)
				}
				live, gaps := heap()
				if live, gaps = live-liveBefore, gaps-gapsBefore; gaps > live*3/4 { // growing tables leave up to half
					t.Errorf("%d bytes of data have %d bytes of gaps", live, gaps)
				}
				runtime.KeepAlive(s)
				runtime.KeepAlive(snapshot)
			})
		}
	}
}
