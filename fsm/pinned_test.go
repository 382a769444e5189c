package fsm_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

// Commands that store nothing may pin memory all the same. They stop within the headroom, and leave enough of it
// for workers to record, claim and finish their jobs.
func TestEveryRequestIsJudgedByWhatItPins(t *testing.T) {
	t.Parallel()
	const memory, jobs = 2 << 20, 4000
	for name, c := range map[string]struct{ fill, pin, free string }{
		"unacknowledged": {"XADD s 1-# f v", "XREADGROUP GROUP g c COUNT 7 STREAMS s >", "XAUTOCLAIM s g new 0 0 COUNT 1"},
		"all at once":    {"XADD s 1-# f v", "XREADGROUP GROUP g c STREAMS s >", "XREADGROUP GROUP g c COUNT 1 STREAMS s >"},
		"leases":         {"RPUSH s " + fsmtest.Value64, "QUEUE|TAKE TAKE 1 s LEASE 9999 COUNT 7", "LPOP s"},
		"fields":         {"HSET job:# a 1 b " + fsmtest.Value64, "HEXPIRE job:# 99 FIELDS 1 a", "HPERSIST job:1 FIELDS 1 a"},
		"copies":         {"ZADD s # member:#", "COPY s copy:#", "DEL s"},
	} {
		m := backlogMachine(t, strconv.Itoa(memory)).Set("work-memory", strconv.Itoa(8*memory)) // or that would end the largest
		run := func(line string, i int) string {
			if v := m.Do(1, strings.Fields(strings.ReplaceAll(line, "#", fmt.Sprint(i)))...); v.IsError() {
				return v.Str
			}
			return ""
		}
		for i := 1; i <= jobs; i++ {
			run(c.fill, i)
		}
		run("XGROUP|CREATE CREATE s g 0", 0)
		refusal := ""
		for i := 1; i <= jobs && refusal == ""; i++ {
			refusal = run(c.pin, i)
		}
		most := cost.PinnedShare.Of(memory) + cost.HeadroomShare.Of(memory)*11/16
		if pinned := int(m.State.Footprint().Pinned); !strings.HasPrefix(refusal, "OOM") || pinned > most {
			t.Errorf("%s: %d bytes are pinned, of at most %d, and the reply is %q", name, pinned, most, refusal)
		}
		if why := run(c.free, 0); why != "" {
			t.Errorf("%s: %s: %s", name, c.free, why)
		}
	}
}

// Jobs whose leases have run out leave their tries behind when they are deleted. Those must not pile up.
func TestTriesOfDeletedJobs(t *testing.T) {
	t.Parallel()
	const rounds, each = 3, 60_000
	m := backlogMachine(t, "16gb")
	m.Checks = false
	var pinned [rounds]int64
	for round := range rounds {
		now := int64(1000 * (round + 1))
		m.Do(now, "EVAL", "for i = 1, ARGV[1] do redis.call('LPUSH', 'q', ARGV[2] .. ':' .. i) end", "0", strconv.Itoa(each), strconv.Itoa(round))
		m.Do(now, "QUEUE|TAKE", "TAKE", "1", "q", "LEASE", "1", "COUNT", strconv.Itoa(each))
		for m.Do(now+2, "EVAL", "return redis.call('LLEN', 'q')", "0").Int < each {
		}
		if v := m.Do(now+2, "QUEUE|TAKE", "TAKE", "1", "q", "LEASE", "9999999"); v.Elems[1].Elems[0].Elems[2].Int != 2 {
			t.Errorf("round %d: the job is not taken for the second time: %v", round, v)
		}
		m.Do(now+2, "DEL", "q")
		pinned[round] = m.State.Footprint().Pinned
	}
	if pinned[2] > pinned[1]+pinned[1]/100 {
		t.Errorf("the pinned bytes keep growing: %d", pinned)
	}
}

// A scheduler moves more than a third of the memory from one cold container to another.
func TestDueBacklogMoves(t *testing.T) {
	t.Parallel()
	const memory, jobs = 16 << 20, 300
	m, _ := coldMachine(t, memory)
	for i := range jobs {
		m.Do(1, "ZADD", "due", "1", payloadOf(i, 20_000))
	}
	evictAll(m.State)
	v := m.Do(1, "EVAL", `local due = redis.call('ZRANGE', 'due', 0, -1) redis.call('ZREMRANGEBYRANK', 'due', 0, -1)
		for i = 1, #due, 10 do redis.call('RPUSH', 'ready', unpack(due, i, i + 9)) end return redis.call('LLEN', 'ready')`, "0")
	if v.Int != jobs {
		t.Errorf("%+v", v)
	}
}
