//go:build unix

package replay

import (
	"context"
	"flag"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node"
	"github.com/trivetdb/trivet/node/memory"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/raw"
)

var recordings = flag.String("recordings", "", "directory that `go run . -record DIR` in test/bench has filled")

// jobs is how many a recording has.
const jobs = 1000

// each runs a benchmark for each recording. Prepare returns what replays it once.
func each(b *testing.B, prepare func(*testing.B, []request) func()) {
	paths, _ := filepath.Glob(filepath.Join(*recordings, "*.monitor"))
	if len(paths) == 0 {
		b.Fatal("no recordings: run `go run . -record DIR` in test/bench, and add -args -recordings DIR")
	}
	memory.TuneGC(slog.New(slog.DiscardHandler))(b.Context())
	for _, path := range paths {
		b.Run(strings.TrimSuffix(filepath.Base(path), ".monitor"), func(b *testing.B) {
			text, err := os.ReadFile(path)
			if err != nil {
				b.Fatal(err)
			}
			requests, err := parse(string(text))
			if err != nil {
				b.Fatal(err)
			}
			replay := prepare(b, effective(b, requests))
			b.ReportAllocs()
			before := cpuTime(b)
			for b.Loop() {
				replay()
			}
			b.ReportMetric(float64(cpuTime(b)-before)/float64(b.N*jobs), "cpu-ns/job")
		})
	}
}

func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func commandOf(args [][]byte) *fsm.Command {
	name := strings.ToUpper(string(args[0]))
	if len(args) > 1 {
		if c := fsm.Lookup(name + "|" + strings.ToUpper(string(args[1]))); c != nil {
			return c
		}
	}
	return fsm.Lookup(name)
}

// effective leaves out commands about the connection, those that would block, and an EVALSHA that EVAL repeats.
func effective(b *testing.B, requests []request) (kept []request) {
	m := newMachine(b)
	for _, r := range requests {
		r.commands = slices.DeleteFunc(r.commands, func(args [][]byte) bool { return commandOf(args) == nil })
		if len(r.commands) == 0 {
			continue
		}
		v := m.apply(encode(r))[0]
		blocks := !r.atomic && commandOf(r.commands[0]).Waits(r.commands[0]) && len(v.Elems) == 0 && v.Str == ""
		if !blocks && !v.IsError() {
			kept = append(kept, r)
		}
	}
	return kept
}

// An encoded request is what a session makes of a request.
type encoded struct {
	at   int64
	body []byte
	read fsm.Request // if body is nil
}

func encode(r request) encoded {
	if c := commandOf(r.commands[0]); !r.atomic && c.Flags&spec.Read != 0 {
		return encoded{read: fsm.Request{Command: c, Args: r.commands[0], Now: r.at}}
	}
	g := fsm.Group{Atomic: r.atomic}
	for _, args := range r.commands {
		g.Add(commandOf(args), args, nil)
	}
	return encoded{at: r.at, body: g.Append(nil, 0)}
}

type machine struct {
	b     *testing.B
	state *fsm.State
	index uint64
}

func newMachine(b *testing.B) *machine { return &machine{b: b, state: fsm.NewStateAt(fsm.NewestLevel)} }

func (m *machine) apply(e encoded) []resp.Value {
	if e.body == nil {
		return []resp.Value{check(m.b, m.state.Read(e.read))}
	}
	m.index++
	results, err := m.state.Apply(m.index, fsm.Entry{Time: e.at, Batches: []fsm.Batch{{Origin: fsm.Origin{ID: 1, Life: 1}, Seq: m.index, Body: e.body}}})
	if err != nil {
		m.b.Fatal(err)
	}
	for _, v := range results[0].Replies {
		check(m.b, v)
	}
	return results[0].Replies
}

func check(b *testing.B, v resp.Value) resp.Value {
	if v.IsError() && !strings.HasPrefix(v.Str, "NOSCRIPT") {
		b.Fatal(v.Str)
	}
	return v
}

// BenchmarkApply measures what every node does. Each request has an entry of its own.
func BenchmarkApply(b *testing.B) {
	each(b, func(b *testing.B, requests []request) func() {
		all := []encoded{encode(flush(requests))}
		for _, r := range requests {
			all = append(all, encode(r))
		}
		m := newMachine(b)
		return func() {
			for _, e := range all {
				m.apply(e)
			}
		}
	})
}

func flush(requests []request) request {
	return request{at: requests[0].at, commands: [][][]byte{{[]byte("FLUSHALL")}}}
}

// BenchmarkSession measures a whole node without followers, and its client, which sends 16 requests at a time.
func BenchmarkSession(b *testing.B) {
	each(b, func(b *testing.B, requests []request) func() {
		var pipelines [][]byte
		var replies []int
		for some := range slices.Chunk(append([]request{flush(requests)}, requests...), 16) {
			out, n := wire(some)
			pipelines, replies = append(pipelines, out), append(replies, n)
		}
		conn := raw.New(startNode(b))
		return func() {
			for i, out := range pipelines {
				if _, err := conn.Write(out); err != nil {
					b.Fatal(err)
				}
				for range replies[i] {
					v, err := conn.Receive()
					if err != nil {
						b.Fatal(err)
					}
					check(b, v)
				}
			}
		}
	})
}

func wire(requests []request) (out []byte, commands int) {
	add := func(words ...string) { out, commands = append(out, raw.Encode(words...)...), commands+1 }
	for _, r := range requests {
		if r.atomic {
			add("MULTI")
		}
		for _, args := range r.commands {
			var words []string
			for _, arg := range args {
				words = append(words, string(arg))
			}
			add(words...)
		}
		if r.atomic {
			add("EXEC")
		}
	}
	return out, commands
}

func startNode(b *testing.B) net.Conn {
	const free = "127.0.0.1:0"
	n, err := node.Open(node.Config{Name: "replay", DataDir: b.TempDir(), Redis: free, Peer: free, Gossip: free, HTTP: free, Classic: free, BootstrapExpect: 1})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := n.Close(context.Background()); err != nil {
			b.Error(err)
		}
	})
	for end := time.Now().Add(time.Minute); !n.Serves(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			b.Fatal("the node does not become ready")
		}
	}
	conn, err := net.Dial("tcp", n.Addr())
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { conn.Close() })
	return conn
}
