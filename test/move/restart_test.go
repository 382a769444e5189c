//go:build redis

package move

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/reference"
)

// restartable returns a cluster that follows a Redis whose keys outlast a restart.
func restartable(t *testing.T) (ours, theirs *side, process *reference.Redis) {
	process = config("appendonly yes", "appendfsync always").Start(t)
	at := ofRedis(process)
	fill(t, at)
	ours, theirs = start(t, reference.Setup{}, emptyTrivet), &side{server: at, all: []*server{at}, shards: []*server{at}}
	relate(t, ours, theirs, follows)
	return ours, theirs, process
}

func wantRoles(t *testing.T, when string, writable, fenced *side) {
	t.Helper()
	if !writable.writable() || fenced.writable() {
		t.Fatalf("%s, %s is writable: %v, and %s: %v", when, writable.name(), writable.writable(), fenced.name(), fenced.writable())
	}
}

func TestCutoverOutlastsRestartsOfRedis(t *testing.T) {
	t.Parallel()
	ours, theirs, process := restartable(t)
	for _, flags := range [][]string{nil, {"--finish"}, {"--finish", "--reverse", ours.addr}, {"--finish", "--reverse", ours.addr}} {
		trivet(t, ours.server, append([]string{"cutover", theirs.url()}, flags...)...).want(t, 0)
		process.Restart()
		wantRoles(t, "after a cutover with "+strings.Join(flags, " "), ours, theirs)
		fill(t, ours.server)
	}
	data := ours.data()
	trivet(t, ours.server, "cutover", theirs.url(), "--back", "--timeout", "1m").want(t, 0)
	if !slices.Equal(theirs.data(), data) {
		t.Fatalf("before its restart Redis has %q, want %q", theirs.data(), data)
	}
	reference.Until(t, "Redis has written the full sync to its append-only file", func(context.Context) bool {
		return theirs.info("aof_rewrite_scheduled") == "0" && theirs.info("aof_rewrite_in_progress") == "0"
	})
	process.Restart()
	wantRoles(t, "after the way back", theirs, ours)
	if !slices.Equal(theirs.data(), data) {
		t.Errorf("Redis has %q, want %q", theirs.data(), data)
	}
}

// The command is killed at each of its steps, and Redis restarts.
func TestRedisRestartsDuringACutover(t *testing.T) {
	t.Parallel()
	for at, ended := 1, false; !ended; at++ {
		t.Run(strconv.Itoa(at), func(t *testing.T) {
			ended = true // if it fails
			ours, theirs, process := restartable(t)
			wire := &tripwire{t: t}
			o, _ := wire.run(t, wire.front(ours.addr), []string{"cutover", "redis://" + wire.front(theirs.addr)}, kill, at)
			process.Restart()
			writable, fenced, flag := theirs, ours, "--abort"
			if ours.primary() == "" {
				writable, fenced, flag = ours, theirs, "--finish"
				wantRoles(t, "after the restart", ours, theirs)
			}
			if !theirs.writable() {
				trivet(t, ours.server, "cutover", theirs.url(), flag).want(t, 0)
			}
			process.Restart()
			wantRoles(t, "after "+flag, writable, fenced)
			ended = o.status == 0
		})
	}
}

// Only the Redis that this cutover has fenced may lose its data by following the cluster.
func TestFinishKnowsItsOwnFence(t *testing.T) {
	t.Parallel()
	ours, theirs, _ := restartable(t)
	trivet(t, ours.server, "cutover", theirs.url()).want(t, 0)
	other := start(t, reference.Setup{}, primary)
	other.must(t, "CONFIG", "SET", "min-replicas-to-write", 1000000)
	refused(t, []*side{ours, other}, "took over from another server", "cutover", other.url(), "--finish", "--reverse", ours.addr)
}

func TestFenceThatCannotBeSaved(t *testing.T) {
	t.Parallel()
	for cause, begin := range map[string]func(*testing.T) *server{
		"no configuration file": func(t *testing.T) *server {
			program, err := exec.LookPath(reference.Server(t))
			script := filepath.Join(t.TempDir(), "redis")
			if err == nil {
				err = os.WriteFile(script, []byte("#!/bin/sh\nexec '"+program+"' - < \"$1\"\n"), 0o700)
			}
			if err != nil {
				t.Fatal(err)
			}
			return ofRedis(reference.Setup{Program: script}.Start(t))
		},
		"does not let this user run CONFIG REWRITE": func(t *testing.T) *server {
			return ofRedis(config("user default on nopass ~* &* +@all -config|rewrite").Start(t))
		},
		"Rewriting config file": func(t *testing.T) *server { // no mode keeps root from writing it
			s := ofRedis(reference.Setup{}.Start(t))
			if err := os.RemoveAll(filepath.Dir(s.info("config_file"))); err != nil {
				t.Fatal(err)
			}
			return s
		},
	} {
		t.Run(cause, func(t *testing.T) {
			ours, theirs := start(t, reference.Setup{}, emptyTrivet), &side{server: begin(t)}
			theirs.all = []*server{theirs.server}
			relate(t, ours, theirs, follows)
			before := stateOf(ours, theirs)
			trivet(t, ours.server, "cutover", theirs.url()).want(t, 1, cause, "--volatile-fence", "Nothing was changed")
			if after := stateOf(ours, theirs); after != before {
				t.Fatalf("the refusal has changed\n%s\nto\n%s", before, after)
			}
			trivet(t, ours.server, "cutover", theirs.url(), "--volatile-fence").want(t, 0, "a restart would make it writable again")
			reference.Until(t, "only the cluster is writable", func(context.Context) bool { return ours.writable() && !theirs.writable() })
		})
	}
}
