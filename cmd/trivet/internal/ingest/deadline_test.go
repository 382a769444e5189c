package ingest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/test/cluster"
)

// from is the file that a server saved, of which package rdb has some.
func from(t *testing.T, name string) Source {
	t.Helper()
	return openFile(t, "../../../../fsm/rdb/testdata/"+name+".rdb")
}

func printed(t *testing.T, src Source, target Target) (string, error) {
	t.Helper()
	defer src.Close()
	report, err := Run(t.Context(), src, target, &Progress{})
	var b strings.Builder
	report.Print(&b)
	return b.String(), err
}

// TestNewerServers imports what Redis 8.2 and Valkey 9.1 saved.
func TestNewerServers(t *testing.T) {
	t.Parallel()
	n := leveledNode(t)
	vector := `failed 1: value of the module type "vectorset", which only that module can read: trivet has no such type
  database 0, key "vec"
`
	for name, want := range map[string][]string{
		"redis-8.2": {vector}, "valkey-9.1": {"10 keys written"},
		"stream-length": {"database 0: 2 keys written\n"},
	} {
		got, err := printed(t, from(t, name), to(true, n.Redis))
		for _, part := range want {
			if err != nil || !strings.Contains(got, part) {
				t.Errorf("%s: %v\n%s\nwithout\n%s", name, err, got, part)
			}
		}
		if name != "stream-length" && !strings.HasPrefix(got, "database 0: 10 keys written\nfunctions: 1 library written\n") {
			t.Errorf("%s:\n%s", name, got)
		}
	}
	c := clientOf(n.Redis, 0)
	defer c.Close()
	if got := c.HGetAll(t.Context(), "small").Val(); len(got) != 3 || got["b"] != "2" {
		t.Errorf("small holds %v", got)
	}
	if got := c.XLen(t.Context(), "trimmed").Val(); got != 2 {
		t.Errorf("the stream has %d entries", got)
	}
}

// TestDeadlines sends those of fields once their hash is there, and leaves out fields that
// have expired.
func TestDeadlines(t *testing.T) {
	future := time.Now().Add(time.Hour).UnixMilli()
	hash := func(key string, at ...int64) *Record {
		return record(0, key, rdb.Value{Kind: rdb.Hash, Elems: []string{"f", "v", "g", "w"}, Deadlines: at})
	}
	some, gone := hash("some", future, 5), hash("gone", 5, 6)
	if v, err := rdb.ParseDump(some.Payload); err != nil || !slices.Equal(v.Elems, []string{"f", "v"}) || v.Deadlines != nil {
		t.Errorf("some: %+v, %v", v, err)
	}
	if gone.Skip != expired {
		t.Errorf("gone: %+v", gone)
	}
	var mu sync.Mutex
	var sent []string
	addr := serve(t, func(command string) string {
		words := strings.Fields(command)
		switch words[0] {
		case "RESTORE":
			if words[1] == "busy" {
				return "-BUSYKEY there is one\r\n"
			}
		case "HPEXPIREAT":
			mu.Lock()
			defer mu.Unlock()
			sent = append(sent, words[1]+" "+strings.Join(words[3:], " "))
			return "*1\r\n:1\r\n"
		case "ping", "PING":
		default:
			return "-ERR unknown command\r\n"
		}
		return "+OK\r\n"
	})
	same(t, shown(t, to(false, addr), hash("all", future, future), some, gone, hash("busy", future, 0)),
		"database 0: 2 keys written\nskipped 1: expired\nfailed 1: "+busy+"\n  database 0, key \"busy\"\n")
	mu.Lock()
	defer mu.Unlock()
	if want := []string{"all FIELDS 1 f", "all FIELDS 1 g", "some FIELDS 1 f"}; !slices.Equal(sent, want) {
		t.Errorf("sent %q, want %q", sent, want)
	}
}

// TestDeadlinesInParts has a hash that is written in parts get its fields' deadlines.
func TestDeadlinesInParts(t *testing.T) {
	n := leveledNode(t)
	large(t, 2000)
	v := rdb.Value{Kind: rdb.Hash}
	for i := range 300 {
		v.Elems = append(v.Elems, fmt.Sprint("field", i), "value")
		v.Deadlines = append(v.Deadlines, int64(i%2)*time.Now().Add(time.Hour).UnixMilli())
	}
	r := record(0, "h", v)
	if r.Value == nil || len(r.Fields) != 150 {
		t.Fatalf("%d bytes of payload, %d deadlines", len(r.Payload), len(r.Fields))
	}
	same(t, shown(t, to(false, n.Redis), r), "database 0: 1 key written\n")
	c := clientOf(n.Redis, 0)
	defer c.Close()
	if got := c.HLen(t.Context(), "h").Val(); got != 300 {
		t.Errorf("%d fields", got)
	}
	if got := c.HTTL(t.Context(), "h", "field298", "field299").Val(); len(got) != 2 || got[0] != -1 || got[1] <= 0 {
		t.Errorf("the last fields live for %v seconds", got)
	}
}

// TestEndOfFile tells what is missing where a file has an end that it should not have.
func TestEndOfFile(t *testing.T) {
	t.Parallel()
	n := cluster.Start(t, 1).Nodes[0]
	for name, c := range map[string]struct{ data, keys, want string }{
		"a newer type": {"REDIS0099\xfb\x03\x00\x00\x01a\x01b\x21\x01k", "database 0: 1 key written\n",
			`read the file: after 1 of 3 keys: key "k" of database 0, at byte 17: value of type 33: `},
		"an AOF": {"REDIS0010\x00\x01b\x01b\xff" + strings.Repeat("\x00", 8) + "*1\r\n", "database 0: 1 key written\n",
			"read the file: 4 bytes come after the data, as in an AOF: "},
	} {
		path := filepath.Join(t.TempDir(), "dump.rdb")
		if err := os.WriteFile(path, []byte(c.data), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := printed(t, openFile(t, path), to(false, n.Redis))
		if got != c.keys || !errors.Is(err, ErrFile) || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s: %v\n%s", name, err, got)
		}
	}
}
