//go:build redis

package redis

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/transcript"
)

// A valueMaker builds random values with a server's own commands.
type valueMaker struct {
	*rand.Rand
	commands [][]string
}

// farMs lies so far ahead that nothing expires during a test.
const farMs = 4102444800000

func (m *valueMaker) add(words ...string) { m.commands = append(m.commands, words) }

func (m *valueMaker) oneOf(words ...string) string { return words[m.IntN(len(words))] }

// word returns an element in one of the forms that Redis encodes differently.
func (m *valueMaker) word(integer bool) string {
	switch n := m.IntN(10); {
	case integer || n < 3:
		return fmt.Sprint((m.Int64() - 1<<62) >> m.IntN(64))
	case n == 3:
		return m.oneOf("", "\x00\xff\r\n", "01", "-0", "1.5")
	case n == 4:
		return strings.Repeat("ab", m.IntN(1<<m.IntN(13)))
	}
	return fmt.Sprint("w", m.IntN(1000))
}

// value returns the commands that make a value of a type at the key k.
func (m *valueMaker) value(kind string) [][]string {
	m.commands = [][]string{{"DEL", "k"}}
	integers, expiring := m.IntN(4) == 0, m.IntN(2) == 0
	n := 1 + m.IntN(1<<m.IntN(10))
	if kind == "stream" {
		m.stream(n)
		return m.commands
	}
	for range n {
		switch w := m.word(integers); kind {
		case "string":
			m.add("SET", "k", w)
			return m.commands
		case "list":
			m.add(m.oneOf("LPUSH", "RPUSH"), "k", w)
		case "set":
			m.add("SADD", "k", w)
		case "zset":
			m.add("ZADD", "k", m.oneOf("inf", "-inf", "1", "5e-324", fmt.Sprint(m.NormFloat64())), w)
		case "hash":
			if m.add("HSET", "k", w, m.word(false)); expiring && m.IntN(2) == 0 {
				m.add("HPEXPIREAT", "k", itoa(farMs+m.IntN(1<<30)), "FIELDS", "1", w)
			}
		}
	}
	return m.commands
}

func (m *valueMaker) stream(n int) {
	m.add("XADD", "k", itoa(farMs)+"-0", "f", "v")
	if m.IntN(2) == 0 {
		m.add("XCFGSET", "k", "IDMP-DURATION", itoa(1+m.IntN(86400)), "IDMP-MAXSIZE", itoa(1+m.IntN(9)))
	}
	idempotent, releasing := m.IntN(2) == 0, m.IntN(2) == 0
	for i := range 4 * n {
		id, group, consumer := fmt.Sprintf("%d-%d", farMs, m.IntN(1+i/3)), m.oneOf("g", "7"), m.oneOf("a", "b", "", "5")
		switch step := m.IntN(14); {
		case step < 3:
			m.add("XADD", "k", "*", m.oneOf("f", "f", "g"), m.word(false))
		case step == 3 && idempotent:
			m.add(m.idempotentAdd()...)
		case step == 4 && idempotent:
			m.add("XIDMPRECORD", "k", m.oneOf("p", "8"), itoa(m.IntN(12)), id)
		case step == 5:
			m.add("XGROUP", "CREATE", "k", group, m.oneOf("0", "$"))
		case step == 6:
			m.add("XGROUP", m.oneOf("CREATECONSUMER", "CREATECONSUMER", "DELCONSUMER"), "k", group, consumer)
		case step == 7 || step == 8:
			m.add("XREADGROUP", "GROUP", group, consumer, "COUNT", "3", "STREAMS", "k", ">")
		case step == 9:
			m.add("XCLAIM", "k", group, consumer, "0", id, "TIME", itoa(m.IntN(1<<30)), "RETRYCOUNT", itoa(m.IntN(99)))
		case step == 10:
			m.add("XACK", "k", group, id)
		case step == 11:
			m.add("XDEL", "k", id)
		case releasing:
			m.add("XNACK", "k", group, m.oneOf("SILENT", "FAIL", "FATAL"), "IDS", "1", id)
		}
	}
}

func (m *valueMaker) idempotentAdd() []string {
	if m.IntN(2) == 0 {
		return []string{"XADD", "k", "IDMP", m.oneOf("p", "8"), itoa(m.IntN(12)), "*", "f", "v"}
	}
	return []string{"XADD", "k", "IDMPAUTO", m.oneOf("p", "8"), "*", "f", strings.Repeat("v", 99*m.IntN(5)), m.oneOf("f", "g"), ""}
}

// whole shows a key with its field deadlines, consumer groups and IDMP counters.
func whole(c *client, key string) string {
	shown := content(c.do, key) + groups(c.do, key)
	if strings.HasPrefix(shown, "hash") {
		var fields []string
		for _, f := range c.do("HKEYS", key).Elems {
			fields = append(fields, f.Str)
		}
		slices.Sort(fields)
		shown += transcript.Format(c.do(append([]string{"HPEXPIRETIME", key, "FIELDS", itoa(len(fields))}, fields...)...))
	}
	return shown
}

// hidden shows what only writes reveal of a stream: the order of its released entries, and which
// messages it takes for duplicates.
func hidden(c *client, adds [][]string) string {
	var shown strings.Builder
	for _, group := range []string{"g", "7"} {
		for _, stream := range c.do("XREADGROUP", "GROUP", group, "probe", "CLAIM", "100000000", "STREAMS", "k", ">").Elems {
			for _, e := range stream.Elems[1].Elems {
				fmt.Fprintln(&shown, group, e.Elems[0].Str)
			}
		}
	}
	for _, add := range adds {
		fmt.Fprintln(&shown, add[2:5], c.do(add...).Str)
	}
	return shown.String()
}

// newestLevel waits until a cluster has raised its level, and returns a client of its leader.
func newestLevel(t *testing.T, c *cluster.Cluster) *client {
	t.Helper()
	ours := dial(t, c.Settled().Redis)
	for end := time.Now().Add(time.Minute); ours.do("EVAL", "return server.call('PING')", "0").Kind == resp.Error; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the cluster does not reach level 4")
		}
	}
	return ours
}

// TestValuesMoveWhole makes random values at each server, restores them at the other, and compares the two.
func TestValuesMoveWhole(t *testing.T) {
	m := &valueMaker{Rand: rand.New(rand.NewPCG(*seed, 0))}
	r, ours := startRedis(t), newestLevel(t, cluster.Start(t, 1))
	kinds := []string{"string", "list", "set", "zset", "hash", "stream", "stream"}
	for i := range 20 * 2 * len(kinds) {
		from, to, way := r, ours, "from Redis"
		if i%2 == 1 {
			from, to, way = ours, r, "to Redis"
		}
		kind := kinds[i/2%len(kinds)]
		commands := m.value(kind)
		from.send(commands)
		for range commands {
			from.receive()
		}
		if v := to.do("RESTORE", "k", "0", from.do("DUMP", "k").Str, "REPLACE"); v.Str != "OK" {
			t.Fatalf("a %s %s: %v after %.2000q", kind, way, v, commands)
		}
		got, want := whole(to, "k"), whole(from, "k")
		if kind == "stream" {
			var adds [][]string
			for range 20 {
				adds = append(adds, m.idempotentAdd())
			}
			got, want = got+hidden(to, adds), want+hidden(from, adds)
		}
		if got != want {
			at := 0
			for at < min(len(got), len(want)) && got[at] == want[at] {
				at++
			}
			at = max(at-300, 0)
			t.Fatalf("a %s %s differs:\n%.600s\nwant\n%.600s", kind, way, got[at:], want[at:])
		}
	}
}
