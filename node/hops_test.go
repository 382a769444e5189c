package node

import (
	"bytes"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/test/raw"
)

// hop is how long a message between two nodes takes in TestHops. All else takes next to no virtual time.
const hop = 15 * time.Millisecond

// An exchange is what a client sends at once.
type exchange [][]string

func lines(times int, commands ...string) (all exchange) {
	for _, line := range slices.Repeat(commands, times) {
		all = append(all, strings.Split(line, "|"))
	}
	return all
}

// with sends the commands and reads their replies.
func (e exchange) with(t *testing.T, conn *raw.Conn) {
	t.Helper()
	if err := conn.Send(e...); err != nil {
		t.Fatal(err)
	}
	e.receive(t, conn)
}

func (e exchange) receive(t *testing.T, conn *raw.Conn) {
	t.Helper()
	for _, command := range e {
		if v, err := conn.Receive(); err != nil || v.IsError() {
			t.Fatalf("%q: %v, %v", command, v, err)
		}
	}
}

// TestHops counts the messages between nodes that a client waits for, one after the other, and the log entries with its commands.
func TestHops(t *testing.T) {
	const reads = "EVAL|return redis.call('LLEN', KEYS[1])|1|k:q"
	for name, row := range map[string]struct {
		before, waits, sends, then exchange // the first and third by one client, and the others by a second at the same node
		hops, entries              int
	}{
		"a write":                  {sends: lines(1, "SET|k:a|1"), hops: 2, entries: 1},
		"a pipeline of writes":     {sends: lines(10, "INCR|k:n"), hops: 2, entries: 1},
		"a read":                   {sends: lines(1, "GET|k:a"), hops: 2},
		"BRPOP from a backlog":     {before: lines(1, "LPUSH|k:q|before|2"), sends: lines(1, "BRPOP|k:q|0"), hops: 2, entries: 1},
		"BRPOP after another":      {before: lines(1, "LPUSH|k:q|before|2", "BRPOP|k:q|before|0"), sends: lines(1, "BRPOP|k:q|0"), hops: 2, entries: 1},
		"a write and BRPOP":        {sends: lines(1, "LPUSH|k:q|1", "BRPOP|k:q|0"), hops: 2, entries: 1},
		"a push to BRPOP":          {waits: lines(1, "BRPOP|k:q|0"), sends: lines(1, "LPUSH|k:q|1"), hops: 2, entries: 1},
		"a push to BLMOVE":         {waits: lines(1, "BLMOVE|k:q|k:to|LEFT|LEFT|0"), sends: lines(1, "LPUSH|k:q|1"), hops: 2, entries: 1},
		"writes and reads":         {sends: lines(10, "SET|k:a|1", "GET|k:a"), hops: 2, entries: 1},
		"pushes and lengths":       {sends: lines(10, "LPUSH|k:q|1", "LLEN|k:q"), hops: 2, entries: 1},
		"hashes written and read":  {sends: lines(10, "HSET|k:h|f|1", "HGETALL|k:h"), hops: 2, entries: 1},
		"transactions":             {sends: lines(10, "MULTI", "INCR|k:n", "LPUSH|k:q|1", "EXEC"), hops: 2, entries: 1},
		"an empty poll":            {sends: lines(1, "RPOP|k:q"), hops: 2},
		"a script that reads":      {before: lines(1, reads), sends: lines(1, reads), hops: 2},
		"a transaction that reads": {sends: lines(1, "MULTI", "GET|k:a", "LLEN|k:q", "EXEC"), hops: 2},
		"a member that is there":   {before: lines(1, "SADD|k:s|m"), sends: lines(1, "MULTI", "SADD|k:s|m", "EXEC"), hops: 2},
		"a marker and a script, as in BullMQ": {
			waits: lines(1, "BZPOPMIN|k:marker|0"), hops: 4, entries: 2,
			sends: lines(1, "EVAL|redis.call('LPUSH', 'k:q', 1) redis.call('ZADD', 'k:marker', 0, 0)|0"),
			then:  lines(1, "EVAL|return redis.call('RPOPLPUSH', 'k:q', 'k:active')|0"),
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				c := startCluster(t, 3, nil)
				leader, r := c.settled(), random.New(t)
				var entries atomic.Int64
				leader.machine.OnCompute(func(entry []byte, _ func(int)) {
					if bytes.Contains(entry, []byte("k:")) && !bytes.Contains(entry, []byte("before")) {
						entries.Add(1)
					}
				})
				c.net.Delay(hop)
				for _, m := range []*member{c.others(leader)[0], leader} {
					first, second := raw.New(m.connect()), raw.New(m.connect())
					var hops, took []int // a heartbeat or the entry before may be in the way
					for range 9 {
						lines(1, "FLUSHALL").with(t, first)
						if err := second.Send(row.waits...); err != nil {
							t.Fatal(err)
						}
						time.Sleep(time.Second + time.Duration(r.IntN(100))*time.Millisecond)
						row.before.with(t, first)
						if row.sends[0][0] != "BRPOP" { // a pop comes right after the last one
							time.Sleep(time.Second)
						}
						entries.Store(0)
						began := time.Now()
						row.sends.with(t, first)
						row.waits.receive(t, second)
						row.then.with(t, second)
						hops = append(hops, int(time.Since(began)/hop))
						time.Sleep(4 * hop)
						took = append(took, int(entries.Load()))
					}
					if slices.Min(hops) != row.hops || slices.Min(took) != row.entries {
						t.Errorf("at the leader: %v; hops %v and entries %v, want %d and %d", m == leader, hops, took, row.hops, row.entries)
					}
				}
			})
		})
	}
}
