//go:build redis

package move

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/test/raw"
	"github.com/trivetdb/trivet/test/reference"
)

// duringSwitch runs a cutover, and calls f while its --switch command runs.
func duringSwitch(t *testing.T, at *server, f func(), args ...string) outcome {
	dir := t.TempDir()
	began, done := filepath.Join(dir, "began"), filepath.Join(dir, "done")
	command := fmt.Sprintf("touch '%s'; until [ -e '%s' ]; do sleep 0.01; done", began, done)
	result := make(chan outcome, 1)
	go func() { result <- trivet(t, at, append(args, "--switch", command, "--switch-timeout", "2m")...) }()
	reference.Until(t, "the switch runs", func(context.Context) bool {
		_, err := os.Stat(began)
		return err == nil || len(result) > 0
	})
	if len(result) == 0 {
		f()
	}
	if err := os.WriteFile(done, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return <-result
}

// pushes sends jobs to a server, each in a random way on a connection of its own, and reads no reply.
func pushes(t *testing.T, to *server, n int) (jobs []string) {
	r := random.New(t)
	for i := range n {
		job := fmt.Sprint(to.addr, "/", i)
		ways := [][][]string{
			{{"RPUSH", "jobs", job}}, {{"MULTI"}, {"LPUSH", "jobs", job}, {"EXEC"}},
			{{"EVAL", "return redis.call('RPUSH', KEYS[1], ARGV[1])", "1", "jobs", job}},
		}
		raw.Connect(t, to.addr).Send(ways[r.IntN(len(ways))]...)
		jobs = append(jobs, job)
	}
	return jobs
}

func awaitBlocked(t *testing.T, at *server, n int) {
	reference.Until(t, fmt.Sprint(n, " clients wait"), func(context.Context) bool {
		return len(slices.DeleteFunc(strings.Fields(at.do("CLIENT", "LIST")), func(field string) bool {
			return !strings.HasPrefix(field, "flags=") || !strings.Contains(field, "b")
		})) == n
	})
}

// Clients that have not been switched yet write to the old side, and the others to the new one. None tries again.
func TestWritesDuringTheSwitchAreKept(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{primary, fullTrivet} {
		t.Run(kind, func(t *testing.T) {
			ours, theirs := start(t, reference.Setup{}, emptyTrivet), start(t, reference.Setup{}, kind)
			relate(t, ours, theirs, follows)
			raw.Connect(t, theirs.addr).Send([]string{"BRPOP", "other", "0"})
			awaitBlocked(t, theirs.server, 1)
			var jobs []string
			duringSwitch(t, ours.server, func() {
				jobs = pushes(t, ours.server, 4)
				awaitBlocked(t, ours.server, 4)
				theirs.must(t, "CLIENT", "PAUSE", cluster.Patience.Milliseconds(), "WRITE") // so they are still held afterwards
				jobs = append(jobs, pushes(t, theirs.server, 8)...)
				awaitBlocked(t, theirs.server, 9)
			}, "cutover", theirs.url(), "--reverse", ours.addr).want(t, 0)
			reference.Until(t, "the cluster has all jobs", func(ctx context.Context) bool { return subset(jobs, ours.client.LRange(ctx, "jobs", 0, -1).Val()) })
			wantRoles(t, "afterwards", ours, theirs)
			if !theirs.trivet {
				return
			}
			log, err := os.ReadFile(theirs.log)
			if before, _, fenced := strings.Cut(string(log), "action=FOLLOW"); !fenced || strings.Contains(before, "replica has left") {
				t.Errorf("the link did not last until the fence (%v):\n%s", err, log)
			}
		})
	}
}

// A Redis cannot hold its clients before it is promoted, so the writes during the switch are disconnected.
func TestDisconnectedWritesAreCounted(t *testing.T) {
	t.Parallel()
	ours, theirs, _ := following(t, reference.Setup{})
	for status, flags := range [][]string{{"--clients-retry"}, nil} {
		trivet(t, ours.server, "cutover", theirs.url(), "--reverse", ours.addr).want(t, 0)
		duringSwitch(t, ours.server, func() {
			pushes(t, ours.server, 5)
			raw.Connect(t, ours.addr).Send([]string{"BRPOP", "other", "0"})
			awaitBlocked(t, ours.server, 6)
		}, append([]string{"cutover", theirs.url(), "--back"}, flags...)...).want(t, status, "5 connections closed with a write unanswered")
		wantRoles(t, "afterwards", theirs, ours)
	}
}

func TestCutoverRefusesToCutOffWorkers(t *testing.T) {
	t.Parallel()
	ours, theirs, both := following(t, reference.Setup{})
	raw.Connect(t, theirs.addr).Send([]string{"BZPOPMIN", "other", "0"})
	awaitBlocked(t, theirs.server, 1)
	refused(t, both, "workers have 1 connection", "cutover", theirs.url())
	trivet(t, ours.server, "cutover", theirs.url(), "--clients-retry").want(t, 0)
}

func TestCutoverGivesUpWhileClientsKeepWriting(t *testing.T) {
	t.Parallel()
	ours, theirs, _ := following(t, reference.Setup{})
	producer := raw.Connect(t, theirs.addr)
	producer.Do("MULTI")
	producer.Do("RPUSH", "jobs", "one")
	trivet(t, ours.server, "cutover", theirs.url()).want(t, 1, "clients keep writing", "undone")
	if reply := producer.Do("EXEC"); reply.IsError() {
		t.Error(reply.Str)
	}
}

func TestFailedSwitchUndoesTheCutover(t *testing.T) {
	t.Parallel()
	ours, theirs, _ := following(t, reference.Setup{})
	before := stateOf(ours, theirs)
	trivet(t, ours.server, "cutover", theirs.url(), "--switch", "false").want(t, 1, "--switch command has failed", "point them at "+theirs.name(), "undone")
	if after := stateOf(ours, theirs); after != before || ours.info("paused_actions") != "none" {
		t.Errorf("it has changed\n%s\nto\n%s", before, after)
	}

	// On the way back it runs after the promotion, which cannot be undone.
	trivet(t, ours.server, "cutover", theirs.url(), "--reverse", ours.addr).want(t, 0)
	trivet(t, ours.server, "cutover", theirs.url(), "--back", "--switch", "false").want(t, 1, "--switch command has failed", "Only "+theirs.name()+" is writable", "--finish")
}

func TestWayBackLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	node := cluster.Start(t, 1, "--classic-dialect", "simpledb").Nodes[0]
	at := &server{node.Redis, node.Client(), true, node.Kill, node.Log}
	t.Cleanup(func() { at.client.Close() })
	ours, theirs := &side{server: at, all: []*server{at}}, start(t, reference.Setup{}, primary)
	relate(t, ours, theirs, leads)

	wire := &tripwire{t: t}
	wire.atPause = func() { ours.must(t, "QUEUE", "ADD", "later", "job", "DELAY", time.Hour.Milliseconds()) } // after the command has looked
	o, _ := wire.run(t, wire.front(ours.addr), []string{"cutover", theirs.url(), "--back"}, "", 0)
	o.want(t, 1, "1 leased or delayed job", "undone")

	ours.must(t, "FLUSHALL")
	if reply := raw.Connect(t, node.Classic).Do("ADD", "2099-01-01 00:00:00", "job"); reply.IsError() {
		t.Fatal(reply.Str)
	}
	reference.Until(t, "Redis has the flush", func(context.Context) bool { return len(theirs.data()) == 0 })
	refused(t, []*side{ours, theirs}, "scheduled jobs: 1", "cutover", theirs.url(), "--back")
	trivet(t, ours.server, "cutover", theirs.url(), "--back", "--force").want(t, 0, "lacks leased, delayed or scheduled jobs: 1")
}
