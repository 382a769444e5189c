//go:build libraries

package libraries

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/reference"
)

// A backlogServer is a Redis, or the leader of a cluster.
type backlogServer struct {
	name, addr string
	pid        int
	client     *redis.Client
	settle     func() // waits until the followers have caught up
	clones     int    // how many jobs it has been given
}

func newBacklogServer(t *testing.T, name, addr string, pid int) *backlogServer {
	client := redis.NewClient(&redis.Options{Addr: addr, MaxRetries: -1, ReadTimeout: stepTimeout})
	t.Cleanup(func() { client.Close() })
	return &backlogServer{name: name, addr: addr, pid: pid, client: client, settle: func() {}}
}

// startTrivet starts a cluster with default settings.
func startTrivet(t *testing.T) *backlogServer {
	c := cluster.Start(t, *backlogNodes, "--on-follower", "forward")
	c.Leveled()
	leader := c.Leader()
	s := newBacklogServer(t, "trivet", leader.Redis, leader.PID())
	s.settle = func() { c.Settled() }
	return s
}

// startReference starts the reference Redis without persistence.
func startReference(t *testing.T) *backlogServer {
	// Other clients wait for a long script, as they do on trivet, and do not get BUSY.
	r := reference.Setup{}.Start(t, "busy-reply-threshold 600000")
	return newBacklogServer(t, "Redis", r.Addr, r.PID())
}

// prepare fills a backlog up to a number of jobs. It reuses the jobs that earlier operations have
// left there. If there are none, it starts with an empty server.
func (s *backlogServer) prepare(t *testing.T, d *driver, b backlog, jobs int) {
	have := s.count(t, b.key, "").from
	if have == 0 || have > jobs {
		if err := s.client.FlushAll(t.Context()).Err(); err != nil {
			t.Fatalf("%s: %v", s.name, err)
		}
		have = 0
	}
	if b.step != "" && have < jobs {
		if err := d.template(t, b).clone(t.Context(), s.client, s.clones, jobs-have); err != nil {
			t.Fatalf("%s: fill the backlog: %v", s.name, err)
		}
		s.clones += jobs - have
		if have = s.count(t, b.key, "").from; have != jobs {
			t.Fatalf("%s: %s has %d jobs, want %d", s.name, b.key, have, jobs)
		}
	}
	s.settle()
}

// counts has the number of elements of two keys, and the number of all keys, at one moment.
type counts struct{ from, to, keys int }

const countScript = `
local commands = {none = 'EXISTS', list = 'LLEN', zset = 'ZCARD', set = 'SCARD', hash = 'HLEN', stream = 'XLEN'}
local function size(key) return redis.call(commands[redis.call('TYPE', key).ok], key) end
return {size(KEYS[1]), size(KEYS[2]), redis.call('DBSIZE')}`

func (s *backlogServer) count(t *testing.T, from, to string) counts {
	n, err := s.client.Eval(t.Context(), countScript, []string{from, to}).Int64Slice()
	if err != nil {
		t.Fatalf("%s: count the jobs: %v", s.name, err)
	}
	return counts{int(n[0]), int(n[1]), int(n[2])}
}

// cpu returns the CPU time that the server's process has used.
func (s *backlogServer) cpu(t *testing.T) time.Duration {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", s.pid))
	if err != nil {
		t.Fatalf("%s: %v", s.name, err)
	}
	_, afterName, _ := strings.Cut(string(stat), ") ")
	var total time.Duration
	for _, field := range strings.Fields(afterName)[11:13] { // utime and stime, in ticks of 10 ms
		ticks, _ := strconv.Atoi(field)
		total += time.Duration(ticks) * 10 * time.Millisecond
	}
	return total
}
