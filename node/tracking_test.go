package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/raw"
)

// A cacher is a client that keeps copies, by RESP3.
type cacher struct {
	t    *testing.T
	conn *raw.Conn
	told []string // "*" for all keys
}

func newCacher(t *testing.T, m *member) *cacher {
	c := &cacher{t: t, conn: raw.New(m.connect())}
	c.do("HELLO 3")
	return c
}

// next reads a reply, and notes the invalidations before it.
func (c *cacher) next() (resp.Value, error) {
	for {
		v, err := c.conn.Receive()
		if err != nil || v.Kind != resp.Push {
			return v, err
		}
		if v.Elems[1].Elems == nil {
			c.told = append(c.told, "*")
		}
		for _, key := range v.Elems[1].Elems {
			c.told = append(c.told, key.Str)
		}
	}
}

func (c *cacher) do(command string) string {
	c.t.Helper()
	c.conn.SetDeadline(time.Now().Add(patience))
	fmt.Fprintf(c.conn, "%s\r\n", command)
	v, err := c.next()
	if err != nil || v.IsError() {
		c.t.Fatalf("%s: %s, %v", command, v.Str, err)
	}
	return v.Str
}

// hears waits until the client was told of keys, and of no others.
func (c *cacher) hears(want string) {
	c.t.Helper()
	until(c.t, "invalidations of "+want, func() bool {
		c.do("PING")
		return strings.Join(c.told, " ") == want || len(c.told) > len(strings.Fields(want))
	})
	if got := strings.Join(c.told, " "); got != want {
		c.t.Errorf("told of %q, want %q", got, want)
	}
	c.told = nil
}

// TestTracking has clients of each node keep copies of what clients of others write.
func TestTracking(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.settled()
		ctx := t.Context()
		for i, m := range c.members {
			t.Log("the client is on", m.host)
			writer := c.members[(i+1)%3].client()
			set := func(key string, value any) {
				t.Helper()
				if err := writer.Set(ctx, key, value, 0).Err(); err != nil {
					t.Fatal(err)
				}
			}
			set("a", 1)
			k := newCacher(t, m)
			k.do("CLIENT TRACKING ON")
			if got := k.do("GET a"); got != "1" {
				t.Errorf("a is %q", got)
			}
			set("b", 1)
			set("a", 2)
			k.hears("a")
			set("a", 3) // it was told, and has not read it again
			k.do("GET b")
			writer.Expire(ctx, "b", time.Hour)
			k.hears("b")
			k.do("GET b")
			writer.Del(ctx, "b")
			k.hears("b")
			k.do("GET a")
			writer.FlushDB(ctx)
			k.hears("*")
			k.do("GET a")
			if _, err := writer.TxPipelined(ctx, func(p redis.Pipeliner) error { // in one entry
				p.Set(ctx, "a", 3, 0)
				p.FlushDB(ctx)
				return nil
			}); err != nil {
				t.Fatal(err)
			}
			k.hears("*")
			k.do(`EVAL "redis.call('SET', 'b', 0) return redis.call('GET', 'a')" 1 b`)
			set("b", 3)
			set("a", 3)
			k.hears("a")
			k.do("CLIENT TRACKING OFF")

			k.do("CLIENT TRACKING ON OPTIN")
			k.do("GET a")
			k.do("CLIENT CACHING YES")
			k.do("MULTI")
			k.do("PTTL b")
			k.do("GET b")
			k.do("EXEC")
			k.do("GET a")
			set("a", 4)
			set("b", 4)
			k.hears("b")
			k.do("CLIENT TRACKING OFF")

			k.do("CLIENT TRACKING ON BCAST PREFIX user: PREFIX job:")
			set("a", 5)
			set("user:1", 5)
			set("jobs", 5)
			set("job:7", 5)
			k.hears("user:1 job:7")
			k.do("RESET")
		}
	})
}

// TestTrackingOwnWrites has the invalidation of a client's own write follow the reply at once, even
// on a follower. Otherwise the client would read its old copy after writing.
func TestTrackingOwnWrites(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.settled()
		for _, m := range c.members {
			k := newCacher(t, m)
			k.do("CLIENT TRACKING ON")
			for n := range 20 {
				k.do("GET k")
				k.do(fmt.Sprint("SET k ", n))
				if k.do("PING"); len(k.told) != n+1 {
					t.Fatalf("on %s: %d invalidations after %d writes", m.host, len(k.told), n+1)
				}
			}
		}
	})
}

// TestTrackingNoLoop has clients of all nodes write at once. Each is told of the others' writes alone.
func TestTrackingNoLoop(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.settled()
		for _, options := range []string{"", "BCAST"} {
			var all []*cacher
			for i := range 6 {
				k := newCacher(t, c.members[i%3])
				k.do("CLIENT TRACKING ON NOLOOP " + options)
				k.do("MGET 0 1 2 3 4 5")
				all = append(all, k)
			}
			for i, k := range all {
				fmt.Fprintf(k.conn, "SET %d x\r\n", i)
			}
			for _, k := range all {
				if _, err := k.next(); err != nil {
					t.Fatal(err)
				}
			}
			for i, k := range all {
				k.do("CLIENT READS LINEARIZABLE")
				k.do("PING")
				slices.Sort(k.told)
				if got, want := strings.Join(k.told, ""), strings.Replace("012345", fmt.Sprint(i), "", 1); got != want {
					t.Errorf("%s: client %d was told of %q, want %q", options, i, got, want)
				}
			}
		}
	})
}

// TestTrackingCutOff has a node that cannot learn of changes tell its clients to drop their copies.
func TestTrackingCutOff(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		m := c.others(leader)[0]
		k := newCacher(t, m)
		k.do("CLIENT TRACKING ON")
		k.do("GET k")
		time.Sleep(10 * time.Second)
		k.hears("")
		c.isolate(m)
		leader.must("SET", "k", "new")
		time.Sleep(4 * time.Second)
		if k.do("PING"); !slices.Contains(k.told, "*") {
			t.Errorf("told of %q", k.told)
		}
	})
}

// TestTrackingMisses reads and writes at once from many sides: a copy that the client was not told
// to drop is what the key holds in the end.
func TestTrackingMisses(t *testing.T) {
	t.Parallel()
	for name, read := range map[string]string{"read": "GET k", "script": `EVAL "return redis.call('GET', 'k')" 0`} {
		t.Run(name, func(t *testing.T) { trackingMisses(t, read) })
	}
}

func trackingMisses(t *testing.T, read string) {
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.settled()
		for i, m := range c.members {
			writer := c.members[(i+1)%3].client()
			k := newCacher(t, m)
			k.do("CLIENT TRACKING ON")
			done := make(chan error, 1)
			go func() {
				var err error
				for n := range 300 {
					if err == nil {
						err = writer.Set(t.Context(), "k", n, 0).Err()
					}
				}
				done <- err
			}()
			copied, fresh := "", false
			for ended := false; !ended; {
				select {
				case err := <-done:
					if ended = true; err != nil {
						t.Fatal(err)
					}
				default:
				}
				if !fresh {
					// The reply was sent after what came before it; what comes behind it is news.
					copied, fresh = k.do(read), true
					k.told = nil
				}
				k.do("PING")
				fresh = len(k.told) == 0
			}
			until(t, fmt.Sprintf("on %s the client is told that its copy, %q, has changed", m.host, copied), func() bool {
				k.do("PING")
				return len(k.told) > 0 || !fresh || copied == "299"
			})
		}
	})
}
