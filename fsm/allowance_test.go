package fsm_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/spec"
)

// allowed returns replicas with some jobs of 1,000 bytes, whose requests may write so many more bytes.
func allowed(t *testing.T, left, kept int) *shortCluster {
	c := &shortCluster{replicas: newReplicas(t, fsm.NewestLevel), now: 1000, refusal: limits.ErrDiskBehind.Str}
	job := strings.Repeat("j", 1000)
	for _, key := range []string{"a", "b", "c", "d"} {
		c.accepts("HSET " + key + " data " + job + "; RPUSH q " + job + "; SET s" + key + " " + job)
	}
	c.accepts(fmt.Sprint("SETTINGS|DISK ", left, " ", kept))
	return c
}

func TestAllowanceUsedUp(t *testing.T) {
	t.Parallel()
	c := allowed(t, 0, 100)
	c.refuses("HSET a state done", "APPEND sa !", "LMOVE q active LEFT LEFT", "worker RPUSH q job", "LPOP q; HSET a state active", "lua DEL sa; HSET a state done")
	c.accepts("SETTINGS|DISK 1000000 100", "HSET done data "+strings.Repeat("j", 10_000), "SETTINGS|DISK 0 100", "lua DEL done; XADD events * cleaned 1")
	c.accepts("EXPIRE a 100", "RENAME b renamed", "MOVE sb 1", "BLPOP q 0", "DEL c", "lua LPOP q; UNLINK sc", "SET lock 1", "FLUSHALL")
	c.verify()
}

func TestEarlyAllowanceHoldsOnceDataMayBeCold(t *testing.T) {
	t.Parallel()
	c := allowed(t, 0, 100)
	c.accepts("SETTINGS|DISK 0 100 EARLY", "SETTINGS|SET "+fsm.NodeMemory+" 4194304", "HSET a state done", "SETRANGE long 1100000 x")
	c.refuses("HSET a state failed", "COPY long copy")
	c.accepts("DEL long", "HSET a state failed")
	c.verify()
}

func TestAllowanceKeepsPartForWorkers(t *testing.T) {
	t.Parallel()
	c := allowed(t, 20_000, 20_000)
	c.refuses("HSET a state done")
	c.accepts("worker HSET a state done")
	c.verify()
}

// TestAllowanceEndsScript ends one that writes too much. What it has written until then is on the disks all the same.
func TestAllowanceEndsScript(t *testing.T) {
	t.Parallel()
	c := allowed(t, 3<<20, 10)
	v := c.send("lua HSET a n 1; SETRANGE x 900000 x; SETRANGE y 900000 y; SETRANGE z 900000 z")
	if !spec.ErrorID("disk-limit").Matches(v) || !fsm.AtLimit(v) || !fsm.LacksRoom(v) {
		t.Errorf("the script gets %+v", v)
	}
	if spent, left, _ := c.steady.Allowance(); spent < 1_800_000 || spent >= 2_700_000 || left != 3<<20-spent {
		t.Errorf("%d bytes are spent, and %d left", spent, left)
	}
	if v := c.send("HDEL a n"); v.Int != 0 {
		t.Error("the script was not rolled back")
	}
	c.verify()
}

// A take writes its jobs anew, so it stops at what the disks can take.
func TestTakesKeepToTheAllowance(t *testing.T) {
	t.Parallel()
	c := allowed(t, 1<<30, 10)
	for range 100 {
		c.accepts("RPUSH q " + strings.Repeat("j", 20_000))
	}
	for left, calls := 104, 0; left > 0; calls++ {
		spent, _, _ := c.steady.Allowance()
		c.accepts(fmt.Sprint("SETTINGS|DISK ", spent+1<<20, " 10"))
		v := c.send("QUEUE|TAKE TAKE 1 q LEASE 100000 COUNT 1000")
		if len(v.Elems) == 0 || calls > 20 {
			t.Fatalf("call %d, with %d jobs left: %q", calls, left, v.Str)
		}
		left -= len(v.Elems)
	}
	c.verify()
}

// A copy of a resident value is evicted at once. That must not happen to one that is refused, nor again to one
// that is applied a second time because a later entry is rolled back.
func TestCopiesKeepToTheAllowance(t *testing.T) {
	t.Parallel()
	const memory, jobs, size = 16 << 20, 4500, 1000
	for kind, add := range map[string]string{
		"list":   "redis.call('RPUSH', 'q', job)",
		"stream": "redis.call('XADD', 'q', '*', 'f', job)",
		"hash":   "redis.call('HSET', 'q', i, job)",
		"string": "redis.call('APPEND', 'q', job)",
	} {
		for _, copies := range []int{0, 1, 3, 6} {
			m, store := coldMachine(t, memory)
			m.State.SetEviction(fsm.Eviction{Store: store, Memory: 1 << 30})
			m.Do(1, "EVAL", fmt.Sprintf("for i = 1, %d do local job = string.rep('j', %d) %s end", jobs, size, add), "0")
			m.State.SetEviction(fsm.Eviction{Store: store, Memory: memory})
			m.Do(1, "SETTINGS|DISK", strconv.Itoa(copies*jobs*size), "10")
			accepted := 0
			for i := range 8 {
				if v := m.Do(1, "COPY", "q", strconv.Itoa(i)); v.Int == 1 {
					accepted++
				} else if !fsm.LacksRoom(v) {
					t.Fatalf("%s: %+v", kind, v)
				}
			}
			// The original may go to the disk as well.
			if most := (accepted + 1) * jobs * size * 21 / 20; store.written > most || (accepted > 0) != (copies > 2) {
				t.Errorf("%s, with space for %d copies: %d were made, and %d bytes written", kind, copies, accepted, store.written)
			}
		}
	}
}
