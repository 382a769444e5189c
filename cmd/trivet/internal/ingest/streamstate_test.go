package ingest

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/test/cluster"
)

// leveledNode starts a cluster of one node, and waits until it has raised its level.
func leveledNode(t *testing.T) *cluster.Node {
	t.Helper()
	c := cluster.Start(t, 1)
	c.Leveled()
	return c.Nodes[0]
}

// leveledClient returns a client of a new leveledNode.
func leveledClient(t *testing.T) *redis.Client {
	t.Helper()
	c := clientOf(leveledNode(t).Redis, 0)
	t.Cleanup(func() { c.Close() })
	return c
}

// busyStream has more state of each kind than one request carries. Most of its pending entries are deleted.
func busyStream() *rdb.Stream {
	const future, n = 4102444800000, batchKeys + 10
	id := func(i int) rdb.ID { return rdb.ID{Ms: future, Seq: uint64(i + 1)} }
	s := &rdb.Stream{Last: id(2 * n), MaxDeleted: id(2 * n), Added: 2*n + 1, IDMP: rdb.IDMP{Duration: 500, MaxSize: 5000, Added: n, Duplicates: 3}}
	for i := range 300 {
		s.Entries = append(s.Entries, rdb.Entry{ID: id(i), Fields: []string{"f", strings.Repeat("v", 100)}})
	}
	g := rdb.Group{Name: "g", Last: s.Last, Read: 2*n + 1, Consumers: []rdb.Consumer{
		{Name: "a", Seen: 1_700_000_000_000, Active: 1_600_000_000_000}, {Name: "b", Seen: 1_700_000_000_000, Active: 1_700_000_000_000}, {Name: "idle", Seen: 1_700_000_000_000, Active: -1},
	}}
	for i := range n {
		g.Pending = append(g.Pending, rdb.Pending{ID: id(2 * i), Consumer: rdb.NoConsumer, Count: 2}, rdb.Pending{ID: id(2*i + 1), Consumer: i % 2, Delivered: 5, Count: 1})
		g.Released = append(g.Released, id(2*(n-1-i)))
		s.IDMP.Messages = append(s.IDMP.Messages, rdb.Message{Producer: "p", ID: fmt.Sprint(i), Entry: id(i)})
	}
	s.Groups = []rdb.Group{g, {Name: "unused", Read: rdb.UnknownRead}}
	return s
}

func storedStream(t *testing.T, c *redis.Client, name string) *rdb.Stream {
	t.Helper()
	v, err := rdb.ReadDump([]byte(c.Dump(t.Context(), name).Val()))
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return v.Stream
}

func TestStreamState(t *testing.T) {
	source, target := leveledClient(t), leveledClient(t)
	path := save(t, "", rdb.Key{Name: "s", Value: rdb.Value{Kind: rdb.Streams, Stream: busyStream()}})
	const written = "database 0: 1 key written\n"
	incomplete := func(loss string) string { return "written incompletely 1: " + loss + "\n  database 0, key \"s\"\n" }
	run := func(src Source, into *redis.Client, want string) *rdb.Stream {
		t.Helper()
		defer src.Close()
		report, err := Run(t.Context(), src, to(true, into.Options().Addr), &Progress{})
		var got strings.Builder
		if report.Print(&got); err != nil || got.String() != want || report.Failures() != strings.Count(want, "incompletely") {
			t.Fatalf("%v, %d failures\n%swant\n%s", err, report.Failures(), &got, want)
		}
		return storedStream(t, into, "s")
	}
	for _, way := range []string{"whole", "in parts"} {
		if way == "in parts" {
			large(t, 20_000)
		}
		if got := run(openFile(t, path), source, written); !reflect.DeepEqual(got, busyStream()) {
			t.Errorf("%s: got %.500s", way, fmt.Sprint(got.IDMP, got.Groups))
		}
	}

	pages, err := origin(t, "redis://"+source.Options().Addr).Open(t.Context(), &Progress{})
	if err != nil {
		t.Fatal(err)
	}
	got, want := run(pages, target, written+incomplete(lostMessages)+incomplete(lostOrder)), busyStream()
	want.IDMP.Messages = nil
	slices.Reverse(want.Groups[0].Released)
	snap := func(got *int64, want int64) { // the server tells only how long ago something was
		if max(*got-want, want-*got) < time.Minute.Milliseconds() && want > 0 {
			*got = want
		}
	}
	for i, c := range want.Groups[0].Consumers {
		snap(&got.Groups[0].Consumers[i].Seen, c.Seen)
		snap(&got.Groups[0].Consumers[i].Active, c.Active)
	}
	for i, p := range want.Groups[0].Pending {
		snap(&got.Groups[0].Pending[i].Delivered, p.Delivered)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("in pages: got %.500s", fmt.Sprint(got.IDMP, got.Groups[0].Consumers, got.Groups))
	}
}

// TestLossesAreNamed imports a file of Redis 8.8, and then more faulty keys than a report usually names.
func TestLossesAreNamed(t *testing.T) {
	t.Parallel()
	c := leveledClient(t)
	target := to(true, c.Options().Addr)
	got, err := printed(t, openFile(t, "../../../../fsm/rdb/testdata/redis-8.8.rdb"), target)
	if err != nil {
		t.Fatal(err)
	}
	same(t, got, `database 0: 3 keys written
functions: 1 library written
failed 1: array, a type of Redis 8.8: trivet has no such type
  database 0, key "array"
`)
	if s := storedStream(t, c, "stream"); len(s.IDMP.Messages) != 2 || s.IDMP.Duration != 500 || len(s.Groups[0].Released) != 2 {
		t.Errorf("got %+v", s)
	}

	data := "REDIS0014\xf5\x0f#!lua name=odd\n"
	for i := range namesShown + 1 {
		data += fmt.Sprintf("\xf3\x01kmet\x00\x00\x03m%02d\x01v\x1c\x03a%02[1]d\x00\x00", i)
	}
	path := filepath.Join(t.TempDir(), "dump.rdb")
	if err := os.WriteFile(path, []byte(data+"\xff"+strings.Repeat("\x00", 8)), 0o600); err != nil {
		t.Fatal(err)
	}
	got, err = printed(t, openFile(t, path), target)
	for _, want := range []string{`library "odd"`, `key "a10"`, `key "m10"`, "written incompletely 11: " + lostModuleData} {
		if err != nil || !strings.Contains(got, want) {
			t.Errorf("%v: no %s in\n%s", err, want, got)
		}
	}
}
