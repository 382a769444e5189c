//go:build redis

package redis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/transcript"
)

// TestImportLargeKeys copies keys that are too large for one request, in Redis's own encodings, as a
// replica and page by page.
func TestImportLargeKeys(t *testing.T) {
	c := cluster.Start(t, 1)
	r, ours, leader := startRedis(t), newestLevel(t, c), c.Settled()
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
		{"XDEL", "stream", "2-1"}, {"XNACK", "stream", "g", "FAIL", "IDS", "1", "3-1"}, {"XGROUP", "CREATECONSUMER", "stream", "g", "idle"},
		{"XCFGSET", "stream", "IDMP-DURATION", "500"},
		{"ACL", "SETUSER", "pages", "on", ">secret", "~*", "+@all", "-psync", "-sync", "-dump"},
	} {
		if v := r.do(command...); v.Kind == resp.Error {
			t.Fatal(v)
		}
	}
	// Pages tell only how long ago things happened, so times are left out.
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
		for _, consumer := range c.do("XINFO", "CONSUMERS", key, "g").Elems {
			fmt.Fprintln(&b, consumer.Elems[1].Str, consumer.Elems[7].Int < 0) // whether it was never active
		}
		fmt.Fprintln(&b, c.do("XINFO", "STREAM", key).Elems[14:26]) // IDMP
		return b.String() + transcript.Format(c.do("XINFO", "GROUPS", key))
	}
	addr := r.addr()
	for _, from := range []string{"redis://" + addr, "redis://pages:secret@" + addr} {
		ours.do("FLUSHALL")
		mustImport(t, leader, "database 0: 5 keys written\n", from)
		for _, key := range keysOf(r.do) {
			if got, want := describe(ours, key), describe(r, key); got != want {
				t.Errorf("%s: %s differs: %d bytes, want %d", from, key, len(got), len(want))
			}
		}
		if got, want := groups(ours.do, "stream"), groups(r.do, "stream"); from == "redis://"+addr && got != want {
			t.Errorf("the groups are\n%swant\n%s", got, want)
		}
		if at := ours.do("PEXPIRETIME", "list").Int; at < 4102444800123 || at > 4102444800123+60_000 {
			t.Errorf("%s: the list expires at %d", from, at)
		}
	}
}
