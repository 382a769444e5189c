package node

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/node/queues"
)

// queueAs returns a queue and its history, as a user sees them at a member.
func queueAs(t *testing.T, m *member, user, name string) (queues.Queue, queues.History) {
	t.Helper()
	client := m.client()
	defer client.Close()
	conn := client.Conn()
	defer conn.Close()
	if user != "" {
		if err := conn.AuthACL(t.Context(), user, "secret").Err(); err != nil {
			t.Fatal(err)
		}
	}
	do := func(ctx context.Context, args ...any) (any, error) {
		v, err := conn.Do(ctx, args...).Result()
		if err == redis.Nil {
			return nil, nil
		}
		return v, err
	}
	q, err := new(queues.Finder).Of(t.Context(), do, 0, name)
	if err != nil {
		t.Fatal(err)
	}
	h, err := q.History(t.Context(), do)
	if err != nil {
		t.Fatal(err)
	}
	return q, h
}

// hasValue reports whether a series has a value.
func hasValue(series []*float64, want float64) bool {
	return slices.ContainsFunc(series, func(v *float64) bool { return v != nil && *v == want })
}

// TestQueueHistory checks that every node has the history, that it survives a failover, and that
// it follows ACL rules.
func TestQueueHistory(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		leader.must("SADD", "queues", "mail")
		leader.must("LPUSH", "queue:mail", "a", "b", "c")
		leader.must("ZADD", "dead", "1", "x")
		leader.must("ACL", "SETUSER", "some", "on", ">secret", "+@read", "+@connection", "~queues", "~queue:mail")
		leader.must("ACL", "SETUSER", "none", "on", ">secret", "+@read", "+@connection", "~queues")
		time.Sleep(2*queues.SampleInterval + time.Second)

		leader.kill()
		rest := c.others(leader)
		c.leaderOf(rest...).must("LPUSH", "queue:mail", "d")
		time.Sleep(queues.SampleInterval + time.Second)
		for _, m := range rest {
			if _, h := queueAs(t, m, "", "queue:mail"); !hasValue(h.Waiting, 3) || !hasValue(h.Waiting, 4) || !hasValue(h.Failed, 1) || h.In == nil {
				t.Errorf("%s has the history %+v", m.host, h)
			}
		}
		if q, h := queueAs(t, rest[0], "some", "queue:mail"); q.In == nil || !hasValue(h.Waiting, 4) || h.Failed != nil || h.Delayed != nil {
			t.Errorf("a user who may read only the waiting jobs sees %+v", h)
		}
		if q, h := queueAs(t, rest[0], "none", "queue:mail"); q.Library != "sidekiq" || len(h.Times) > 0 {
			t.Errorf("a user who may read no jobs sees %+v of %+v", h, q)
		}

		// A node that is cut off records nothing, rather than its stale counts.
		c.isolate(rest[0])
		time.Sleep(queues.SampleInterval)
		all := func([]string) bool { return true }
		before := rest[0].queueHistory.History(0, "sidekiq", "mail", time.Hour, all)
		time.Sleep(queues.SampleInterval)
		if after := rest[0].queueHistory.History(0, "sidekiq", "mail", time.Hour, all); !slices.Equal(before.Times, after.Times) {
			t.Errorf("samples at %v, and later at %v", before.Times, after.Times)
		}
	})
}

// TestQueueDrain works off a burst of jobs at one a second, in a list and in a stream.
func TestQueueDrain(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		m := startCluster(t, 1, nil).settled()
		m.must("RPUSH", "stuck", "job")
		m.must("XGROUP", "CREATE", "stream", "g", "0", "MKSTREAM")
		m.must("EVAL", "for i = 1, 150 do redis.call('RPUSH', 'list', i) redis.call('XADD', 'stream', '*', 'n', i) end return 1", "0")
		for range 50 {
			time.Sleep(time.Second)
			m.must("LPOP", "list")
			m.must("XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "stream", ">")
		}
		for _, name := range []string{"list", "stream"} {
			if q, _ := queueAs(t, m, "", name); q.Drain == nil || *q.Drain < 90 || *q.Drain > 110 {
				t.Errorf("%s drains in %v, want about 100 s", name, q.Drain)
			}
		}
		if q, _ := queueAs(t, m, "", "stuck"); q.Drain != nil {
			t.Errorf("a queue without workers drains in %v s", *q.Drain)
		}
	})
}

// TestConsoleAtFollower writes through the HTTP API at a follower that redirects other clients.
func TestConsoleAtFollower(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, func(conf *Config) { conf.OnFollower = Redirect })
		follower := c.others(c.settled())[0]
		b := &browser{t, "http://" + follower.conf.HTTP, *c.http()}
		b.ask("/api/command", `{"commands":[["RPUSH","a","1","2"],["LMOVE","a","b","LEFT","RIGHT"],["MULTI"],["LPOP","a"],["EXEC"],["LLEN","b"]]}`,
			200, `[2,"1","OK","QUEUED",["2"],1]`)
		client := follower.client()
		defer client.Close()
		if err := client.RPush(t.Context(), "a", "3").Err(); err == nil || !strings.HasPrefix(err.Error(), "MOVED") {
			t.Errorf("a Redis client gets %v, want MOVED", err)
		}
	})
}
