//go:build libraries

package libraries

import (
	"maps"
	"net"
	"regexp"
	"slices"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/reference"
)

// TestSpread runs each library with its default settings, its connections spread
// over all nodes, as by Kubernetes' Service. Nothing fails, so what comes of it is
// what comes of the same programs with one redis-server. What happens when a leader
// dies is seen by TestLibraries in mode service.
func TestSpread(t *testing.T) {
	for _, l := range libraries {
		t.Run(l.name, func(t *testing.T) {
			tools := l.install(t, url)
			want := calm(t, l, tools, reference.Setup{Program: reference.Any}.Start(t).Addr)
			nodes := cluster.Start(t, 3, "--on-follower", "forward")
			nodes.Leveled()
			got := calm(t, l, tools, startService(t, nodes.Nodes).addr)
			all := maps.Clone(want)
			maps.Copy(all, got)
			for _, name := range slices.Sorted(maps.Keys(all)) {
				if got[name] != want[name] {
					t.Errorf("left at the end: %d %s, with a redis-server %d", got[name], name, want[name])
				}
			}
		})
	}
}

// calm runs a library at one address, checks that each job ran once and gave what it
// should, and returns what is left there.
func calm(t *testing.T, l library, tools toolset, addr string) map[string]int {
	t.Helper()
	s := &scenario{t: t, library: l, mode: url, dir: t.TempDir(), only: addr, tools: tools}
	s.env = append(s.environment(), tools.env...)
	s.begin()
	s.drain()
	s.count()
	return left(t, addr)
}

var (
	// changing matches the parts of keys' names that differ from run to run.
	changing = regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f-]{27}|[0-9a-f]{8,}|\d+`)
	// fleeting matches the keys that name processes, and lose them after a while, and RQ's
	// notes of who waits for a job, which are there where it had not ended yet.
	fleeting = regexp.MustCompile(`heartbeats|:stats$|:dependen(ts|cies)$`)
)

// left counts keys by name and type, and the elements of those that hold jobs.
// Strings are left out: they are locks, which end with their time, maybe just now,
// and results, which the producers read.
func left(t *testing.T, addr string) map[string]int {
	t.Helper()
	ctx, c := t.Context(), redis.NewClient(&redis.Options{Addr: addr})
	defer c.Close()
	counts := map[string]int{}
	keys := c.Scan(ctx, 0, "", 1000).Iterator()
	for keys.Next(ctx) {
		key := keys.Val()
		kind, elements := c.Type(ctx, key).Val(), int64(0)
		if kind == "string" || kind == "none" || fleeting.MatchString(key) {
			continue
		}
		switch kind {
		case "list":
			elements = c.LLen(ctx, key).Val()
		case "set":
			elements = c.SCard(ctx, key).Val()
		case "zset":
			elements = c.ZCard(ctx, key).Val()
		}
		name := kind + " " + changing.ReplaceAllString(key, "#")
		counts[name]++
		counts["elements of "+name] += int(elements)
	}
	if err := keys.Err(); err != nil {
		t.Fatal(err)
	}
	return counts
}

func freePort(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	return port
}
