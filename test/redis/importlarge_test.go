//go:build redis

package redis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/cluster"
)

// TestImportLargeKeys copies keys that are too large for one request, in Redis's own encodings, as a
// replica and page by page.
func TestImportLargeKeys(t *testing.T) {
	leader := cluster.Start(t, 1).Settled()
	r, ours := startRedis(t), dial(t, leader.Redis)
	fill := `for i = 1, 7000 do
		local e = i .. string.rep('x', 1000)
		redis.call('RPUSH', 'list', e)
		redis.call('SADD', 'set', e)
		redis.call('HSET', 'hash', i, e)
		redis.call('ZADD', 'zset', i / 3, e)
		redis.call('XADD', 'stream', i .. '-1', 'z', string.rep(e, 11), 'a', i)
	end`
	for _, command := range [][]string{
		{"EVAL", fill, "0"}, {"PEXPIREAT", "list", "4102444800123"}, {"XDEL", "stream", "6000-1"},
		{"XGROUP", "CREATE", "stream", "g", "0"}, {"XREADGROUP", "GROUP", "g", "c", "COUNT", "3", "STREAMS", "stream", ">"},
		{"ACL", "SETUSER", "pages", "on", ">secret", "~*", "+@all", "-psync", "-sync", "-dump"},
	} {
		if v := r.do(command...); v.Kind == resp.Error {
			t.Fatal(v)
		}
	}
	// Redis 8 has more fields in XINFO STREAM, and the times of consumers are not copied.
	describe := func(c *client, key string) string {
		if key != "stream" {
			return content(c.do, key)
		}
		var b strings.Builder
		for _, e := range c.do("XRANGE", key, "-", "+").Elems {
			fmt.Fprintln(&b, e.Elems[0].Str, e.Elems[1].Elems[0].Str, e.Elems[1].Elems[1].Str, e.Elems[1].Elems[3].Str)
		}
		for _, p := range c.do("XPENDING", key, "g", "-", "+", "10").Elems {
			fmt.Fprintln(&b, p.Elems[0].Str, p.Elems[1].Str, p.Elems[3].Int)
		}
		next := c.do("XINFO", "GROUPS", key).Elems[0].Elems[7].Str // the last delivered ID
		return b.String() + next
	}
	addr := r.conn.RemoteAddr().String()
	for _, from := range []string{"redis://" + addr, "redis://pages:secret@" + addr} {
		ours.do("FLUSHALL")
		mustImport(t, leader, "database 0: 5 keys written\n", from)
		for _, key := range keysOf(r.do) {
			if got, want := describe(ours, key), describe(r, key); got != want {
				t.Errorf("%s: %s differs: %d bytes, want %d", from, key, len(got), len(want))
			}
		}
		if at := ours.do("PEXPIRETIME", "list").Int; at < 4102444800123 || at > 4102444800123+60_000 {
			t.Errorf("%s: the list expires at %d", from, at)
		}
	}
}
