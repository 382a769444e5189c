// Package arch keeps the packages apart: it fails on an import that
// ARCHITECTURE.md does not show.
package arch

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const (
	root   = "../.."
	module = "github.com/trivetdb/trivet"
	cli    = "cmd/trivet/internal/"
	jobs   = "node/queues/internal/"
	front  = "node/server/internal/"
)

// basics are what the parts of a node share. No part imports another, save for these.
var basics = []string{"node/internal/codec", "node/internal/cold", "node/internal/consensus", "node/internal/consensus/...", "node/internal/peer", "node/internal/pressure", "node/internal/task", "node/internal/backend", "node/internal/store", "node/internal/tick"}

// jobBasics are what the parts of node/queues share.
var jobBasics = []string{jobs + "message", jobs + "model", jobs + "payload", jobs + "pickle", jobs + "place", jobs + "wire", "fsm/layout", "fsm/spec", "resp"}

// arrows say what the packages may import of this module. A pattern that ends
// with /... means what lies below.
var arrows = append(machineArrows, []arrow{
	{[]string{"cmd/trivet"}, []string{"cmd/trivet/...", "fsm/acl", "fsm/layout", "fsm/spec", "node", "node/..."}},
	{[]string{cli + "display", cli + "process", cli + "usage"}, nil},
	{[]string{cli + "change"}, []string{cli + "display"}},
	{[]string{cli + "input"}, []string{"node/textfile"}},
	{[]string{cli + "backupstore"}, []string{cli + "input", "node/backup", "node/textfile", cli + "usage"}},
	{[]string{cli + "admin"}, []string{cli + "input", "node/textfile", cli + "display", cli + "usage", "fsm/acl", "fsm/spec", "node/backup", "node/server", "resp"}},
	{[]string{cli + "archive"}, []string{"node/queues/layouts", cli + "admin", cli + "backupstore", cli + "display", cli + "input", cli + "usage", "fsm", "node/backup", "resp"}},
	{[]string{cli + "jobs"}, []string{cli + "admin", cli + "change", cli + "display", "fsm", "fsm/glob", "node/queues", "node/server"}},
	{[]string{cli + "bench", cli + "doctor"}, []string{cli + "admin", cli + "change", cli + "display", "node/queues", "node/server"}},
	{[]string{cli + "move"}, []string{cli + "admin", cli + "change", cli + "display", cli + "input", "cmd/trivet/internal/ingest", "fsm", "fsm/acl", "fsm/spec", "node/backup", "node/server"}},
	{[]string{cli + "support"}, []string{cli + "admin", cli + "display", cli + "doctor", "node/server"}},
	{[]string{cli + "demo"}, []string{cli + "admin", cli + "display", cli + "process", "node", "node/server"}},
	{[]string{cli + "helmhook"}, []string{cli + "admin", cli + "backupstore", "fsm/acl", "node", "node/kubernetes", "node/server"}},
	{[]string{"cmd/trivet/internal/ingest"}, []string{cli + "display", cli + "input", "fsm/rdb", "node/backup", "resp"}},
	{[]string{"node/internal/psync"}, []string{"resp"}},
	{[]string{"node/internal/codec", "node/internal/pressure", "node/textfile", "node/internal/tick"}, nil},
	{[]string{"node/internal/consensus/lead"}, []string{"node/internal/task"}},
	{[]string{"node/internal/consensus/appends"}, []string{"node/internal/codec", "transport"}},
	{[]string{"node/internal/backend"}, []string{"node/backup", "fsm", "fsm/acl", "resp"}},
	{[]string{"node/internal/task"}, []string{"node/internal/tick"}},
	{[]string{"node/internal/procs"}, []string{"node/internal/task", "node/internal/tick"}},
	{[]string{"node/internal/spool"}, []string{"node/internal/vfs"}},
	{[]string{"node/internal/cold"}, []string{"node/internal/task", "node/internal/vfs", "fsm/value"}},
	{[]string{"node/internal/offline"}, []string{"node/internal/cold", "node/internal/vfs", "fsm", "fsm/acl", "fsm/spec", "fsm/value", "resp"}},
	{[]string{"node/internal/peer"}, []string{"node/internal/backend", "transport"}},
	{[]string{"node/internal/clock"}, []string{"node/internal/codec", "node/internal/peer", "node/internal/task"}},
	{[]string{"node/internal/consensus"}, slices.Concat(basics, []string{"node/internal/logging", "fsm", "transport"})},
	{[]string{"node/internal/audit"}, []string{"node/internal/peer", "node/internal/pressure", "node/internal/task", "node/internal/vfs", "node/backup", "node/internal/tick", "fsm"}},
	{[]string{"node/internal/health"}, slices.Concat(basics, []string{"node/memory"})},
	{[]string{"node/internal/membership"}, slices.Concat(basics, []string{"node/gossip", "fsm", "fsm/spec", "resp", "transport"})},
	{[]string{"node/internal/peerauth"}, []string{"node/internal/peer", "node/internal/task", "node/gossip", "fsm/acl", "transport"}},
	{[]string{"node/internal/replica"}, slices.Concat(basics, []string{"node/internal/clock", "node/memory", "node/internal/waiting", "fsm", "fsm/acl", "fsm/cost", "fsm/spec", "fsm/value", "resp", "transport"})},
	{[]string{"node/internal/replication"}, []string{"node/backup", "node/internal/pressure", "node/internal/psync", "node/internal/task", "node/internal/backend", "fsm", "fsm/rdb", "fsm/spec", "resp"}},
	{[]string{"node/internal/sim"}, []string{"node", "node/...", "fsm", "resp", "test/raw"}}, // it runs whole nodes
	{[]string{"node/queues/layouts"}, []string{"fsm", "fsm/layout"}},
	{[]string{"node/queues"}, slices.Concat(jobBasics, []string{jobs + "action", jobs + "catalog", jobs + "restore", jobs + "libraries", jobs + "libraries/plain"})},
	{[]string{jobs + "restore"}, slices.Concat(jobBasics, []string{jobs + "catalog", jobs + "libraries", jobs + "libraries/plain", "fsm/glob"})},
	{[]string{jobs + "action", jobs + "catalog"}, slices.Concat(jobBasics, []string{jobs + "libraries", jobs + "libraries/plain"})},
	{[]string{jobs + "libraries"}, slices.Concat(jobBasics, []string{jobs + "libraries/..."})}, // it alone imports the adapters
	{[]string{jobs + "libraries/...", jobs + "model"}, jobBasics},
	{[]string{jobs + "place"}, []string{jobs + "message", jobs + "wire", "fsm/spec"}},
	{[]string{jobs + "payload"}, []string{jobs + "message", jobs + "pickle"}},
	{[]string{jobs + "wire"}, []string{jobs + "message", "fsm/spec", "resp"}},
	{[]string{jobs + "message", jobs + "pickle"}, nil},
	{[]string{"node/internal/waiting"}, []string{"node/internal/codec", "node/internal/task", "fsm", "resp"}},
	{[]string{"node/queues/workarounds"}, []string{"fsm", "resp"}},
	{[]string{front + "admission"}, []string{"node/internal/backend", "node/internal/task", "fsm", "fsm/spec", "resp"}},
	{[]string{front + "budget"}, []string{"fsm/cost", "resp"}},
	{[]string{"node/server/internal/netio"}, []string{front + "budget", "resp"}},
	{[]string{front + "counters"}, []string{"node/internal/stats", "resp"}},
	{[]string{front + "reply"}, []string{"node/internal/backend", "fsm", "resp"}},
	{[]string{front + "command"}, []string{front + "counters", front + "reply", front + "usage", "fsm", "fsm/acl", "fsm/cost", "fsm/spec", "resp"}},
	{[]string{front + "client"}, []string{front + "budget", front + "command", front + "counters", front + "netio", front + "reply", "node/internal/backend", "node/internal/task",
		"transport", "fsm", "fsm/num", "fsm/spec", "resp"}},
	{[]string{front + "latency"}, []string{front + "client", front + "command", front + "reply", "node/internal/stats", "fsm", "fsm/num", "fsm/spec", "resp"}},
	{[]string{front + "config"}, []string{front + "latency", front + "netio", front + "reply", "node/internal/backend", "fsm", "fsm/acl", "fsm/cost", "resp"}},
	{[]string{front + "clientmem"}, []string{front + "admission", front + "budget", front + "client", front + "command", front + "counters", "node/internal/pressure", "node/internal/spool",
		"node/internal/task", "node/internal/tick", "fsm", "fsm/spec", "resp"}},
	{[]string{front + "access"}, []string{front + "client", front + "command", front + "config", front + "pubsub", front + "reply",
		"node/internal/backend", "node/internal/stats", "node/internal/web", "fsm", "fsm/acl", "fsm/num", "fsm/spec", "resp"}},
	{[]string{front + "feed"}, []string{front + "client", front + "command", front + "pubsub", front + "reply", front + "tracking",
		"node/internal/pressure", "fsm", "fsm/acl", "fsm/cost", "fsm/num", "fsm/spec", "resp"}},
	{[]string{front + "operator"}, []string{front + "client", front + "counters", front + "reply", "node/internal/backend", "node/internal/pressure", "fsm", "fsm/acl", "fsm/cost", "fsm/num", "fsm/spec", "resp"}},
	{[]string{front + "info"}, []string{front + "budget", front + "client", front + "counters", front + "reply", "node/internal/backend", "node/internal/pressure", "node/internal/task", "node/memory", "node/internal/tick",
		"node/server/internal/pubsub", "node/internal/stats", "node/server/internal/tracking", "fsm", "fsm/acl", "fsm/num", "resp"}},
	{[]string{"node/server/internal/delivery"}, []string{"node/internal/task", "fsm", "resp"}},
	{[]string{"node/server/..."}, []string{"fsm", "fsm/acl", "fsm/cost", "fsm/num", "fsm/spec", "resp"}}, // what needs no session
	{[]string{"node", "node/..."}, []string{"node/...", "transport", "fsm", "fsm/acl", "fsm/cost", "fsm/num", "fsm/spec", "resp"}},
	{[]string{"fsm"}, []string{"fsm/acl", "fsm/internal/calc", "fsm/cost", "fsm/internal/geo", "fsm/glob", "fsm/layout", "fsm/internal/...", "fsm/internal/lua", "fsm/num", "fsm/rdb", "fsm/spec", "fsm/value", "resp"}},
	{[]string{"fsm/spec"}, []string{"fsm/acl", "fsm/internal/level", "fsm/num", "resp"}},
	{[]string{"fsm/internal/geo"}, []string{"fsm/internal/calc"}},
	{[]string{"fsm/value"}, []string{"fsm/cost", "fsm/num", "resp"}}, // it knows no command
	{[]string{"fsm/acl"}, []string{"fsm/cost", "fsm/glob", "fsm/num"}},
	{[]string{"fsm/internal/lua"}, []string{"fsm/internal/calc", "fsm/cost", "fsm/internal/lua/...", "resp"}},
	{[]string{"fsm/internal/lua/cjson", "fsm/internal/lua/cmsgpack", "fsm/internal/lua/cstruct"}, []string{"fsm/cost", "fsm/internal/lua/native", "fsm/internal/lua/number"}},
	{[]string{"fsm/internal/lua/native"}, []string{"fsm/cost", "fsm/internal/lua/number"}},
	{[]string{"fsm/internal/calc", "fsm/cost", "fsm/glob", "fsm/layout", "fsm/internal/lua/number", "fsm/internal/lua/pattern", "fsm/num", "fsm/rdb"}, nil},
	{[]string{"resp", "transport"}, nil},
	{[]string{"test/..."}, []string{"cmd/...", "node", "node/...", "transport", "fsm", "fsm/...", "resp", "test/..."}},
}...)

type arrow struct{ from, to []string }

var stateStrangers = []string{"time", "math/rand/...", "math/rand", "sync", "sync/...", "os", "os/...", "net", "net/...", "log", "log/...", "crypto/rand", "unsafe"}

// strangers say which imports from elsewhere packages must do without, in the
// files that are no tests. What is replicated must come out the same everywhere.
var strangers = map[string][]string{
	"fsm":     stateStrangers,
	"fsm/...": stateStrangers,
	"resp":    {"net", "net/...", "os", "os/...", "log", "log/...", "sync", "time"},
}

// excepted are the imports that single files have nevertheless.
var excepted = map[string]string{
	"fsm/internal/lua/native/heap.go":  "unsafe", // reads gopher-lua's unexported fields; no address affects its result
	"fsm/internal/lua/native/arena.go": "unsafe", // and writes them, to use tables again
}

// owners say which packages alone may import some modules.
var owners = map[string][]string{
	"github.com/hashicorp/...": {"node", "node/..."},
	"go.etcd.io/...":           {"node/internal/store", "test/bench/load"}, // where it is a server to compare with
	"github.com/spf13/...":     {"cmd/trivet"},
	"github.com/redis/...":     {"cmd/trivet", "cmd/trivet/internal/ingest", cli + "admin", cli + "bench", cli + "demo", cli + "helmhook", cli + "jobs", cli + "move", "test/..."},
	"github.com/yuin/...":      {"fsm/internal/lua", "fsm/internal/lua/..."},
	"github.com/minio/...":     {cli + "backupstore"},
	"go.opentelemetry.io/...":  {"node/internal/telemetry"},
}

// directories that may lie at the top. Files may, too.
var directories = []string{"cmd", "node", "fsm", "resp", "transport", "deploy", "helm", "test", "docs", ".ci", ".git", ".github",
	"data"} // which git ignores: `trivet serve` makes it

// A file is a Go file of this module, and what it imports.
type file struct {
	path    string // from the root
	dir     string
	test    bool
	imports []string
}

func files(t *testing.T) []file {
	t.Helper()
	found, err := findFiles()
	if err != nil {
		t.Fatal(err)
	}
	return slices.Clone(found)
}

var findFiles = sync.OnceValues(func() (found []file, err error) {
	err = filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != root && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata" || d.Name() == "data"):
			return fs.SkipDir
		case d.IsDir() && name != root && ownModule(name):
			return fs.SkipDir
		case d.IsDir() || !strings.HasSuffix(name, ".go"):
			return nil
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, name)
		if err != nil {
			return err
		}
		f := file{path: filepath.ToSlash(rel), test: strings.HasSuffix(name, "_test.go")}
		f.dir = path.Dir(f.path)
		for _, i := range parsed.Imports {
			to, err := strconv.Unquote(i.Path.Value)
			if err != nil {
				return err
			}
			f.imports = append(f.imports, to)
		}
		found = append(found, f)
		return nil
	})
	return found, err
})

// ownModule reports whether a directory is a module of its own, such as deploy:
// what it imports is its own business, and nothing here can import it.
func ownModule(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "go.mod"))
	return err == nil
}

// matches reports whether one of the patterns means name.
func matches(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		below, ok := strings.CutSuffix(p, "...")
		return name == p || ok && strings.HasPrefix(name, below)
	})
}

// allowed reports whether a package may import another one of this module. Its
// tests may also import it, what lies in test, and the parts of the simulator.
func allowed(f file, to string) bool {
	for _, a := range arrows {
		if matches(a.from, f.dir) {
			return matches(a.to, to) && (f.test || to != inner+"fsmtest") || f.test && (to == f.dir || testsMayImport(f.dir, to) || matches([]string{"test/...", "node/internal/sim/..."}, to))
		}
	}
	return false
}

func TestArrows(t *testing.T) {
	all := files(t)
	if len(all) < 50 {
		t.Fatalf("only %d files found", len(all))
	}
	for _, f := range all {
		if !slices.ContainsFunc(arrows, func(a arrow) bool { return matches(a.from, f.dir) }) {
			t.Errorf("%s: no package is meant to be there", f.path)
		}
		for _, i := range f.imports {
			if to, own := strings.CutPrefix(i, module+"/"); own && !allowed(f, to) {
				t.Errorf("%s: %s must not import %s", f.path, f.dir, to)
			}
		}
	}
}

func TestStrangers(t *testing.T) {
	for _, f := range files(t) {
		if f.test || f.dir == inner+"fsmtest" {
			continue
		}
		for _, i := range f.imports {
			for dirs, imports := range strangers {
				if matches([]string{dirs}, f.dir) && matches(imports, i) && excepted[f.path] != i {
					t.Errorf("%s: %s must do without %s", f.path, f.dir, i)
				}
			}
			for pattern, dirs := range owners {
				if matches([]string{pattern}, i) && !matches(dirs, f.dir) {
					t.Errorf("%s: %s is for %s alone", f.path, i, strings.Join(dirs, ", "))
				}
			}
		}
	}
}

// TestParts keeps the parts of a node, their tests and the simulator from importing the server. They share package backend with it.
// The console is a client of the server.
func TestParts(t *testing.T) {
	for _, f := range files(t) {
		for _, i := range f.imports {
			if matches([]string{"node/internal/..."}, f.dir) && f.dir != "node/internal/console" && matches([]string{module + "/node/server", module + "/node/server/..."}, i) {
				t.Errorf("%s imports %s", f.path, i)
			}
		}
	}
}

// TestRaft keeps hashicorp/raft inside package consensus and the stores, in tests too.
func TestRaft(t *testing.T) {
	drivers := []string{"node/internal/consensus", "node/internal/consensus/...", "node/internal/store", "node/internal/store/...", "node/internal/sim/portable"}
	for _, f := range files(t) {
		for _, i := range f.imports {
			if (i == "github.com/hashicorp/raft" || i == "github.com/hashicorp/raft-autopilot") && !matches(drivers, f.dir) {
				t.Errorf("%s imports %s", f.path, i)
			}
		}
	}
}

func TestDirectories(t *testing.T) {
	found, err := os.ReadDir(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range found {
		if d.IsDir() && !slices.Contains(directories, d.Name()) {
			t.Errorf("%s: no such directory is meant to be at the top", d.Name())
		}
	}
}

func TestRules(t *testing.T) {
	for _, c := range []struct {
		dir, to  string
		test, ok bool
	}{
		{"cmd/trivet", "node/server", false, true},
		{"cmd/trivet", "fsm", false, false},
		{"node", "transport", false, true},
		{"node", "test/cluster", false, false},
		{"node", "test/cluster", true, true},
		{"node/server", "node", false, false},
		{"node/server", "node/internal/web", false, true},
		{"node/internal/waiting", "node/server", false, false},
		{"fsm/value", "fsm/spec", false, false},
		{"node/server/internal/netio", "node/server", false, false},
		{front + "operator", "node/server", true, false},
		{"fsm", "resp", false, true},
		{"fsm", inner + "fsmtest", false, false},
		{inner + "commands/list", "fsm", false, false},
		{inner + "commands/list", "fsm", true, true},
		{inner + "keyspace", inner + "exec", true, false},
		{"fsm", "transport", true, false},
		{"resp", "fsm", false, false},
		{"transport", "resp", false, false},
		{"elsewhere", "resp", false, false},
	} {
		if got := allowed(file{dir: c.dir, test: c.test}, c.to); got != c.ok {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
