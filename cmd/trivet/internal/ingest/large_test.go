package ingest

import (
	"context"
	"fmt"
	"math"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/test/cluster"
)

const largeLength = 600

// largeKeys returns a key of each type with largeLength elements of about 100 bytes.
func largeKeys() []rdb.Key {
	future := time.Now().Add(time.Hour).UnixMilli()
	list, zset, hash := rdb.Value{Kind: rdb.List}, rdb.Value{Kind: rdb.ZSet}, rdb.Value{Kind: rdb.Hash}
	stream := &rdb.Stream{Last: rdb.ID{Ms: 9000}, MaxDeleted: rdb.ID{Ms: 8000}, Added: 700}
	for i := range largeLength {
		e := fmt.Sprintf("%0100d", i)
		list.Elems, zset.Scores = append(list.Elems, e), append(zset.Scores, float64(i)/3)
		hash.Elems, hash.Deadlines = append(hash.Elems, fmt.Sprint("f", i), e), append(hash.Deadlines, int64(i%2)*future)
		stream.Entries = append(stream.Entries, rdb.Entry{ID: rdb.ID{Ms: uint64(i + 1), Seq: 7}, Fields: []string{"z", e, "a", "1", "z", "2"}})
	}
	zset.Elems, zset.Scores[0] = list.Elems, math.Inf(-1)
	stream.Groups = []rdb.Group{
		{Name: "idle", Read: rdb.UnknownRead},
		{Name: "workers", Last: rdb.ID{Ms: 3, Seq: 7}, Read: 3, Consumers: []rdb.Consumer{{Name: "a"}, {Name: "b"}, {Name: "c"}}, Pending: []rdb.Pending{
			{ID: rdb.ID{Ms: 1, Seq: 7}, Delivered: 1_700_000_000_000, Count: 4, Consumer: 1}, {ID: rdb.ID{Ms: 3, Seq: 7}, Delivered: 1_700_000_000_000, Count: 1},
		}},
	}
	return []rdb.Key{
		{Name: "list", ExpireAt: future, Value: list}, {Name: "set", Value: rdb.Value{Kind: rdb.Set, Elems: list.Elems}},
		{Name: "zset", Value: zset}, {Name: "hash", Value: hash}, {Name: "stream", Value: rdb.Value{Kind: rdb.Streams, Stream: stream}},
	}
}

// watched is a Source that shows each record to a function.
type watched struct {
	Source
	see func(*Record)
}

func (s watched) Next(ctx context.Context) (*Record, error) {
	r, err := s.Source.Next(ctx)
	if err == nil {
		s.see(r)
	}
	return r, err
}

// describe returns what a key holds, without the exact times that SCAN cannot keep.
func describe(k rdb.Key) any {
	now := time.Now().UnixMilli()
	if s := k.Value.Stream; s != nil {
		text := fmt.Sprint(s.Entries, s.Last, s.MaxDeleted, s.Added)
		for _, g := range s.Groups {
			text += fmt.Sprintln(g.Name, g.Last, g.Read, len(g.Consumers))
			for _, p := range g.Pending {
				text += fmt.Sprintln(p.ID, p.Count, g.Consumers[p.Consumer].Name, p.Delivered < now-time.Hour.Milliseconds())
			}
		}
		return text
	}
	var expiring []string
	for i, at := range k.Value.Deadlines {
		if at > now {
			expiring = append(expiring, k.Value.Elems[2*i])
		}
	}
	slices.Sort(expiring)
	return []any{content(&k.Value), expiring, k.ExpireAt > now}
}

func stored(t *testing.T, c *redis.Client, name string) rdb.Key {
	t.Helper()
	v, err := rdb.ParseDump([]byte(c.Dump(t.Context(), name).Val()))
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return rdb.Key{Value: v, ExpireAt: c.PExpireTime(t.Context(), name).Val().Milliseconds()}
}

// TestLargeKeys never holds a large key whole, whether it comes from a file or from SCAN.
func TestLargeKeys(t *testing.T) {
	from, into := cluster.Start(t, 1).Nodes[0], cluster.Start(t, 1).Nodes[0]
	source, target := clientOf(from.Redis, 0), clientOf(into.Redis, 0)
	defer source.Close()
	defer target.Close()
	for _, c := range []*redis.Client{source, target} {
		for end := time.Now().Add(time.Minute); c.HPExpireTime(t.Context(), "none", "f").Err() != nil; time.Sleep(10 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatal("the cluster does not reach the level with deadlines of fields")
			}
		}
	}
	large(t, 20_000)
	path := save(t, "", largeKeys()...)
	if err := source.Do(t.Context(), "ACL", "SETUSER", "limited", "on", ">secret", "~*", "+@all", "-memory", "-dump").Err(); err != nil {
		t.Fatal(err)
	}
	scan := func(url string) Source {
		s, err := origin(t, url).Open(t.Context(), &Progress{})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	check := func(way string, src Source, c *redis.Client) {
		t.Helper()
		got, err := printed(t, watched{src, func(r *Record) {
			if r.Value == nil || elements(r.Value) > largeLength/2 {
				t.Errorf("%s: %s is held whole: %s", way, r.name(), r.Fault)
			}
		}}, to(true, c.Options().Addr))
		if err != nil || got != "database 0: 5 keys written\n" || c.DBSize(t.Context()).Val() != 5 {
			t.Fatalf("%s: %v\n%s", way, err, got)
		}
		for _, k := range largeKeys() {
			if got, want := describe(stored(t, c, k.Name)), describe(k); !reflect.DeepEqual(got, want) {
				t.Errorf("%s: %s differs:\n%.300v\nwant\n%.300v", way, k.Name, fmt.Sprint(got), fmt.Sprint(want))
			}
		}
	}
	check("file", openFile(t, path), source)
	check("scan", scan("redis://"+from.Redis), target)
	target.FlushAll(t.Context())
	check("scan without MEMORY USAGE", scan("redis://limited:secret@"+from.Redis), target)

	// Whatever stops a key halfway, it is reported and nothing of it stays.
	fails := func(src Source, want string, keys int64) {
		t.Helper()
		target.FlushAll(t.Context())
		got, _ := printed(t, src, to(false, into.Redis))
		if n := target.DBSize(t.Context()).Val(); !strings.Contains(got, want) || n != keys {
			t.Errorf("%d keys after\n%swant %d after %s", n, got, keys, want)
		}
	}
	fails(watched{scan("redis://" + from.Redis), func(r *Record) {
		switch r.Key {
		case "list":
			source.LMove(t.Context(), "list", "list", "RIGHT", "LEFT")
		case "set":
			source.Del(t.Context(), "set")
		}
	}}, "skipped 1: "+vanished+"\nfailed 1: read in pages: the list changed", 3)
	if err := os.Truncate(path, 40_000); err != nil {
		t.Fatal(err)
	}
	fails(openFile(t, path), "failed 1: the import ended before the whole key was written", 0)
}

// TestTransactionIsRepeatedWhole keeps a stream's entries in order if a node refuses one of them.
func TestTransactionIsRepeatedWhole(t *testing.T) {
	t.Parallel()
	sent := make(chan string, 100)
	refused := false
	addr := serve(t, func(command string) string {
		if !slices.Contains([]string{"MULTI", "A", "B", "EXEC"}, command) {
			return "-ERR unknown command\r\n"
		}
		if sent <- command; command == "A" && !refused {
			refused = true
			return "-LOADING no leader\r\n"
		}
		return "+OK\r\n"
	})
	w := &Writer{Target: to(false, addr), clients: map[int]*redis.Client{}}
	defer w.hangUp()
	if _, err := w.do(t.Context(), 0, [][]any{{"MULTI"}, {"A"}, {"B"}, {"EXEC"}}); err != nil || len(sent) != 8 {
		t.Errorf("%d commands were sent: %v", len(sent), err)
	}
}
