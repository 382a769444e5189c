//go:build faults

package fsm_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/test/older"
	"github.com/trivetdb/trivet/test/transcript"
)

// replayer is the program that both versions are run by.
const replayer = "test/older/replay"

// TestOlderVersion applies random entries by each release and by this version, at the
// levels that both know: replies, messages and states are equal. While a cluster is
// upgraded its nodes apply the same log.
func TestOlderVersion(t *testing.T) { older.Each(t, compareRelease) }

func compareRelease(t *testing.T, before older.Release) {
	before.Add(t, replayer)
	old := before.Build(t, replayer)
	this := filepath.Join(t.TempDir(), "replay")
	if out, err := exec.Command("go", "build", "-o", this, "github.com/trivetdb/trivet/"+replayer).CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
	known := newestKnown(t, old)
	for level := uint64(0); level <= known; level++ {
		t.Run("level"+strconv.FormatUint(level, 10), func(t *testing.T) {
			compareVersions(t, startReplay(t, old), startReplay(t, this), level)
		})
	}
}

func compareVersions(t *testing.T, old, this *replay, level uint64) {
	if level > 0 {
		raise := fsmtest.GroupOf(fsm.Lookup("TX|LEVEL"), fsmtest.Bulks("TX|LEVEL", strconv.FormatUint(level, 10)), nil)
		old.write(0, 0, raise)
		this.write(0, 0, raise)
	}
	compareScripts(t, old, this)
	g := fsmtest.NewGenerator(t)
	names := old.names()
	all := fsmtest.Tails["LOAD|PART"]
	defer func() { fsmtest.Tails["LOAD|PART"] = all }()
	fsmtest.Tails["LOAD|PART"] = [][]string{{"a", "0", fsmtest.EmptyState(level)}}
	n := 300 * len(fsm.Commands())
	if testing.Short() {
		n = 10 * len(fsm.Commands())
	}
	at := int64(1)
	for range n {
		var group fsm.Group
		var said []string
		for range 1 + g.IntN(3) {
			c := g.Row(spec.Read | spec.Write | spec.Logged)
			if !names[c.Name] || c.Name == "TX|LEVEL" {
				continue
			}
			args, typed := g.Args(c)
			if !c.Feature.On(level) {
				continue // it does not exist below its level, so no log has it
			}
			if c.Name == "SIMPLEDB|LRANGE" && len(args) > 4 {
				continue // the releases panic at this read
			}
			if c.Name == "SETTINGS|SET" && levelOfSettings(args[1:]) > level {
				continue // CONFIG SET refuses it, so no log has it
			}
			group.Add(c, args, typed)
			said = append(said, string(bytes.Join(args, []byte(" "))))
		}
		at += int64(g.IntN(20))
		db := g.IntN(3)
		compareEntry(t, said, old, this, at, db, &group)
	}
}

func levelOfSettings(pairs [][]byte) (level uint64) {
	for ; len(pairs) >= 2; pairs = pairs[2:] {
		level = max(level, fsm.SettingLevel(string(pairs[0]), string(pairs[1])))
	}
	return level
}

// endless are pieces of scripts that run until their budget ends them. How often they
// did is seen in the state.
var endless = []string{
	"redis.call('SET', 'x', n)",
	"pcall(error, n) pcall(redis.call, 'NOSUCH')",
	"coroutine.wrap(function() coroutine.yield(n) end)()",
	"table.insert(t, 1, n) t[n * 7] = {n} t['k' .. n] = #t",
	"table.sort({3, 1, n, 2}, function(a, b) return a < b end) table.concat({n, 'a', 1.5}, ', ')",
	"cjson.decode(cjson.encode({n, 'a', {b = n}})) cmsgpack.unpack(cmsgpack.pack({n, 'a', {b = n}}))",
	"string.gsub(('abc'):rep(n % 50), 'b', '%0%0') string.format('%d %s %5.2f', n, n, n) string.find(('a'):rep(20), 'a-b')",
	"redis.call('RPUSH', 'l', n, 'a') redis.call('LTRIM', 'l', -9, -1) redis.call('LRANGE', 'l', 0, -1)",
	"local s = redis.sha1hex(n) .. tostring({}) s = s < 'a' or s == 'b' or math.pow(n, 2) % 3 == n",
}

// compareScripts runs all scripts of the corpus, also those that fail, and some that do
// not end.
func compareScripts(t *testing.T, old, this *replay) {
	for i, piece := range endless {
		if testing.Short() && i%3 != 1 {
			continue // each takes seconds
		}
		script := "local n, t = 0, {} while true do n = n + 1 " + piece + " redis.call('INCR', 'n') end"
		group := fsmtest.GroupOf(fsm.Lookup("EVAL"), fsmtest.Bulks("EVAL", script, "0"), nil)
		compareEntry(t, []string{script}, old, this, 1, 0, group)
	}
	files, err := transcript.LoadScripts("testdata/scripts")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		for _, s := range f.Scripts {
			for _, name := range []string{"EVAL", "EVAL_RO"} {
				group := fsmtest.GroupOf(fsm.Lookup(name), fsmtest.Bulks(name, s.Code, "2", "k", "l", "1", "two", "3.5"), nil)
				compareEntry(t, []string{s.Code}, old, this, 1, 0, group)
			}
		}
	}
}

// compareEntry has both versions apply an entry at the same time.
func compareEntry(t *testing.T, said []string, old, this *replay, at int64, db int, g *fsm.Group) {
	t.Helper()
	old.begin(at, db, g)
	this.begin(at, db, g)
	sameEffect(t, said, old.outcome(), this.outcome())
}

// sameEffect fails the test where a command has another effect in one version.
func sameEffect(t *testing.T, said []string, old, this outcome) {
	t.Helper()
	switch {
	case old.fault != "" || this.fault != "":
		t.Fatalf("%.3000q stops a node:\nthe older version: %s\nthis version: %s", said, old.fault, this.fault)
	case !bytes.Equal(old.replies, this.replies):
		t.Fatalf("%.3000q:\nthe older version answers %.3000q\nthis version answers     %.3000q", said, old.replies, this.replies)
	case !bytes.Equal(old.state, this.state):
		at := 0
		for at < min(len(old.state), len(this.state)) && old.state[at] == this.state[at] {
			at++
		}
		from := max(at-100, 0)
		t.Fatalf("%.3000q: the states differ from byte %d on:\nthe older version has %.300q\nthis version has     %.300q", said, at, old.state[from:], this.state[from:])
	}
}

// newestKnown returns the highest level that both versions know.
func newestKnown(t *testing.T, old string) uint64 {
	for level := uint64(fsm.NewestLevel); level > 0; level-- {
		args := fsmtest.Bulks("TX|LEVEL", strconv.FormatUint(level, 10))
		if startReplay(t, old).write(0, 0, fsmtest.GroupOf(fsm.Lookup("TX|LEVEL"), args, nil)).fault == "" {
			return level
		}
	}
	return 0
}

// A replay is a process of one version that applies entries.
type replay struct {
	t   *testing.T
	in  io.Writer
	out io.Reader
	seq uint64
}

func startReplay(t *testing.T, program string) *replay {
	t.Helper()
	cmd := exec.Command(program)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		cmd.Wait()
	})
	return &replay{t: t, in: in, out: out}
}

// An outcome is what came of an entry.
type outcome struct {
	replies, state []byte
	fault          string
}

func (r *replay) write(at int64, db int, g *fsm.Group) outcome {
	r.t.Helper()
	r.begin(at, db, g)
	return r.outcome()
}

func (r *replay) begin(at int64, db int, g *fsm.Group) {
	r.t.Helper()
	r.seq++
	e := fsm.Entry{Time: at, Seed: r.seq, Batches: []fsm.Batch{{Origin: fsmtest.Origin, Seq: r.seq, Body: g.Append(nil, db)}}}
	r.send(e.Append(nil))
}

func (r *replay) outcome() outcome {
	r.t.Helper()
	return outcome{r.receive(), r.receive(), string(r.receive())}
}

// names returns the names of the commands that the version has.
func (r *replay) names() map[string]bool {
	r.t.Helper()
	r.send(nil)
	names := map[string]bool{}
	for name := range strings.SplitSeq(string(r.receive()), "\n") {
		names[name] = true
	}
	return names
}

func (r *replay) send(frame []byte) {
	r.t.Helper()
	if _, err := r.in.Write(append(binary.LittleEndian.AppendUint32(nil, uint32(len(frame))), frame...)); err != nil {
		r.t.Fatalf("the process has ended: %v", err)
	}
}

func (r *replay) receive() []byte {
	r.t.Helper()
	var size [4]byte
	_, err := io.ReadFull(r.out, size[:])
	b := make([]byte, binary.LittleEndian.Uint32(size[:]))
	if err == nil {
		_, err = io.ReadFull(r.out, b)
	}
	if err != nil {
		r.t.Fatalf("the process has ended: %v", err)
	}
	return b
}
