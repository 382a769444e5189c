//go:build history

package promises

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/older"
	"github.com/trivetdb/trivet/test/raw"
)

// TestStored has the real program of each release store all samples. This version opens
// the log, the snapshot with or without cold segments, the backup or the archive, and gives the replies that the release gave.
func TestStored(t *testing.T) {
	this := cluster.Binary(t)
	older.Each(t, func(t *testing.T, r older.Release) {
		old := r.Build(t, "cmd/trivet")
		dialects := []string{"article"}
		if strings.Contains(output(t, "", old, "serve", "--help"), "--classic-dialect") {
			dialects = append(dialects, "simpledb")
		}
		for _, dialect := range dialects {
			for _, form := range []string{"wal", "bolt", "snapshot", "backup", "founded"} {
				t.Run(form+"-"+dialect, func(t *testing.T) {
					t.Parallel()
					reopen(t, old, this, form, dialect)
				})
			}
		}
		level := knownLevel(t, old)
		if level >= fsm.LevelGuards {
			t.Run("archive", func(t *testing.T) {
				t.Parallel()
				reopen(t, old, this, "archive", "article")
			})
		}
		if level >= fsm.LevelBacklog {
			t.Run("segments", func(t *testing.T) {
				t.Parallel()
				reopen(t, old, this, "segments", "article")
			})
		}
	})
}

// knownLevel returns the newest level of a program.
func knownLevel(t *testing.T, program string) uint64 {
	n := startNode(t, program)
	defer n.Kill()
	return statusOf(t, n).Node.Level
}

func statusOf(t *testing.T, n *cluster.Node) server.ClusterStatus {
	t.Helper()
	status, err := n.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return status
}

// segmentBytes returns the size of a node's cold data.
func segmentBytes(n *cluster.Node) (bytes int64) {
	paths, _ := filepath.Glob(filepath.Join(n.Dir, "cold", "*.seg"))
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}

func reopen(t *testing.T, old, this, form, dialect string) {
	var flags []string
	if dialect != "article" {
		flags = append(flags, "--classic-dialect", dialect)
	}
	if form == "wal" || form == "bolt" {
		flags = append(flags, "--log-store", form)
	}
	var through []string
	if form == "segments" {
		through = []string{"env", smallMemory}
	}
	n := startThrough(t, through, old, flags...)
	status := statusOf(t, n)
	if status.Node.Level > sampledLevel {
		t.Fatalf("add samples of what level %d stores, and raise sampledLevel", status.Node.Level)
	}
	stored := samplesFor(status.Node.Level, dialect)
	if form == "segments" {
		// The largest string would take most of this node's memory for clients.
		stored = append(slices.DeleteFunc(stored, func(s sample) bool { return wire(s.reads[0]) == wire(resp.Strs("GET", "large")) }), backlog())
	}
	if form == "segments" && status.Node.Level >= fsm.LevelGuards {
		stored = slices.Insert(stored, len(stored)-1, compact()) // before the backlog, which displaces it
	}
	var archive string
	finishArchive := func() {}
	unwritten := stored
	if form == "archive" { // the data are in its changes
		for _, s := range stored {
			if s.needsBase() {
				ask(t, n, s.dialect, s.writes)
			}
		}
		unwritten = slices.DeleteFunc(slices.Clone(stored), sample.needsBase)
		archive, finishArchive = archived(t, old, n)
	}
	for _, s := range unwritten {
		ask(t, n, s.dialect, s.writes)
	}
	saved := form == "snapshot" || form == "segments"
	if saved {
		ask(t, n, "", commands("SAVE", "RPUSH list after"))
	}
	if cold := segmentBytes(n); form == "segments" && cold < backlogBytes/2 {
		t.Fatalf("only %d of %d bytes are cold", cold, backlogBytes)
	}
	var want [][]resp.Value
	for _, s := range stored {
		want = append(want, ask(t, n, s.dialect, s.reads))
	}

	finishArchive()
	switch form {
	case "archive":
		n.Kill()
		n = startNode(t, this, flags...)
		output(t, "", this, "restore", archive, "--at", "latest", "--users", "--addr", n.Redis)
	case "backup":
		file := filepath.Join(t.TempDir(), "all.backup")
		output(t, "", old, "backup", "--addr", n.Redis, "--output", file)
		n.Kill()
		n = startNode(t, this, flags...)
		output(t, "", this, "restore", file, "--users", "--addr", n.Redis)
	case "founded":
		file := filepath.Join(t.TempDir(), "all.backup")
		output(t, "", old, "backup", "--addr", n.Redis, "--output", file)
		n.Kill()
		n.Dir = t.TempDir()
		n.Arg("--data", n.Dir)
		output(t, "", this, "serve", "--name", n.Name, "--data", n.Dir, "--bootstrap-expect", "1", "--restore", file, "--restore-users", "take")
		takeOver(t, n, this, true)
	default:
		takeOver(t, n, this, saved)
	}

	for i, s := range stored {
		for j, got := range ask(t, n, s.dialect, s.reads) {
			if words := s.reads[j].Elems; len(words) > 1 && words[0].Str == "XINFO" && words[1].Str == "STREAM" {
				got = withFieldsOf(want[i][j], got)
			}
			if got, want := wire(got), wire(want[i][j]); got != want {
				t.Errorf("%.100q:\nthe release answered  %.500q\nthis version answers %.500q", wire(s.reads[j]), want, got)
			}
		}
	}
}

// withFieldsOf returns a list of names and values without the fields that have been added since a release.
func withFieldsOf(released, now resp.Value) resp.Value {
	var kept []resp.Value
	for field := range slices.Chunk(now.Elems, 2) {
		if slices.ContainsFunc(released.Elems, func(v resp.Value) bool { return v.Str == field[0].Str }) {
			kept = append(kept, field...)
		}
	}
	return resp.List(kept...)
}

// takeOver kills a node, so that it takes no last snapshot, and starts another program on its directory.
func takeOver(t *testing.T, n *cluster.Node, program string, fromSnapshot bool) {
	n.Kill()
	n.Program = program
	n.Start()
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	conn := n.Client()
	defer conn.Close()
	// A write is answered after all entries before it are applied.
	for !answersWrites(ctx, conn) {
		if !n.Running() || ctx.Err() != nil {
			t.Fatal("this version does not serve from the release's directory")
		}
		time.Sleep(20 * time.Millisecond)
	}
	// The log is still whole, and would hide a snapshot that cannot be read.
	log, err := os.ReadFile(n.Log)
	if err != nil {
		t.Fatal(err)
	}
	if restored := strings.Contains(string(log), "restored from snapshot"); restored != fromSnapshot {
		t.Errorf("the node started from a snapshot: %v, want %v", restored, fromSnapshot)
	}
}

// answersWrites reports whether a node has applied a write, or has refused it as a standby.
func answersWrites(ctx context.Context, conn *redis.Client) bool {
	err := conn.Del(ctx, "nothing").Err()
	return err == nil || redis.HasErrorPrefix(err, "READONLY")
}

// ask sends requests over one connection. Each reply has to hold something.
func ask(t *testing.T, n *cluster.Node, dialect string, requests []resp.Value) (replies []resp.Value) {
	t.Helper()
	addr, speak := n.Classic, resp.Classic
	switch dialect {
	case "":
		addr, speak = n.Redis, resp.RESP2
	case "simpledb":
		speak = resp.SimpleDB
	}
	conn := raw.Connect(t, addr)
	defer conn.Close()
	conn.Speak(speak)
	for _, q := range requests {
		conn.SetDeadline(time.Now().Add(cluster.Patience))
		v, err := conn.Exchange(q)
		if err != nil || v.IsError() || v.Kind != resp.Integer && v.Str == "" && len(v.Elems) == 0 {
			t.Fatalf("%.100q: %.200q, %v", wire(q), wire(v), err)
		}
		replies = append(replies, v)
	}
	return replies
}

func wire(v resp.Value) string { return string(v.Append(nil, resp.Canonical)) }
