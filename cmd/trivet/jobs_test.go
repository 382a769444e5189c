package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/test/cluster"
)

// TestJobCommands finds and fixes failed jobs as an operator would. Package queues tests the
// actions themselves.
func TestJobCommands(t *testing.T) {
	t.Parallel()
	node := cluster.Start(t, 1).Nodes[0]
	c := node.Client()
	defer c.Close()
	const hostile = "\x1b[31mRED\x1b]0;TITLE\a\nnext"
	for _, args := range [][]any{
		{"HSET", "bull:mail:meta", "version", "bullmq:6.7.0"},
		{"HSET", "bull:mail:1", "name", hostile, "data", "{\n\"to\": \"\u009b\"}", "failedReason", hostile, "atm", 3, "stacktrace", `["Error\n  at send \u001b[2J"]`},
		{"RPUSH", "bull:mail:1:logs", "connecting " + hostile},
		{"HSET", "bull:mail:2", "name", "send", "failedReason", "timeout after 5 ms"},
		{"HSET", "bull:mail:3", "name", "send", "failedReason", "timeout after 7 ms"},
		{"HSET", "bull:mail:4", "name", "remind"},
		{"ZADD", "bull:mail:failed", 1, 1, 2, 2, 3, 3},
		{"ZADD", "bull:mail:delayed", 1 << 53, 4},
		{"HSET", "bull:parts:meta", "version", "bullmq:6.7.0"},
		{"HSET", "bull:parts:c", "name", "child", "parentKey", "bull:mail:p"},
		{"HSET", "bull:mail:p", "name", "parent"},
		{"LPUSH", "bull:parts:wait", "c"},
		{"SADD", "bull:mail:p:dependencies", "bull:parts:c"},
		{"ZADD", "bull:mail:waiting-children", 1, "p"},
		{"RPUSH", "odd\xff\x1b[2J", "job"},
		{"ACL", "SETUSER", "reader", "on", ">pw", "~*", "+@read"},
		{"RPUSH", "reports", "a", "b"},
		{"SADD", "queues", "reports"},
		{"SADD", "_kombu.binding.tasks", "tasks::tasks"},
		{"COPY", "_kombu.binding.tasks", "_kombu.binding.tasks", "DB", 1},
		{"RPUSH", "jobs[eu]", "a"},
		{"LPUSH", "huey.redis.large", "\x80\x05\x8c\rhuey.registry\x94\x8c\x07Message\x94\x93\x94(\x8c\x02i1\x94\x8c\x06resize\x94" + strings.Repeat("x", 1e5)},
		{"RPUSH", "dramatiq:sums", "m"},
		{"HSET", "dramatiq:sums.msgs", "m", `{"message_id":"d1","actor_name":"divide","args":[NaN]}`},
	} {
		if err := c.Do(t.Context(), args...).Err(); err != nil {
			t.Fatal(err)
		}
	}
	const ok, failed, misused = 0, 1, 2
	for _, step := range []struct {
		line   string
		status int
		want   string // in the output or the error, with single spaces
	}{
		{"peek mail --state failed", failed, "no queue is called mail; did you mean bull:mail?"},
		{"queues --user reader --password pw", ok, "bull:mail"},
		{"retry tasks 1 --yes", failed, "name that of the broker with --db"},
		{"retry tasks 1 --db 0 --yes", failed, "no failed job 1"},
		{"delete bull:mail 4 --yes", failed, "add --state"},
		{"job large i1", ok, "resize"},
		{"move large small --dry-run", ok, "any task that the workers of small do not know"},
		{"job sums d1", ok, "divide"},
		{"limit jobs[eu] --jobs 1", ok, "@0/jobs[eu] 1"},
		{"limit jobs[eu] --remove -o json", ok, "[]"},
		{"purge nosuch --yes", failed, "no queue is called nosuch"},
		{"peek bull:mail --db 2", failed, "did you mean bull:mail with --db 0?"},
		{"peek reports", failed, "choose one with --library"},
		{"peek reports --library list --skip 1", ok, `DATA - - - "b"`},
		{"peek reports --library list --state failed", failed, "does not record them"},
		{"peek bull:mail --state dead", misused, "use waiting, running, delayed, deferred, failed or completed"},
		{"job bull:parts c", ok, "Parents: └─ deferred: parent p in bull:mail"},
		{"job bull:mail p", ok, "Children: └─ waiting: child c in bull:parts"},
		{"schedulers reports --library list", failed, "are not known"},
		{"retry bull:mail 2 --new-data {to:1} --yes", failed, "not JSON"},
		{"retry bull:mail --all --new-data {} --yes", failed, "one job by its ID"},
		{"limit bull:* --jobs 4", ok, "bull:* 4 any"},
		{"limit bull:* --bytes 1Gi", ok, "bull:* 4 1"},
		{"queues", ok, "25%-full"},
		{"limit bull:mail --remove", failed, "no limit of its own"},
		{"limit bull:parts --bytes 5", ok, "@0/bull:parts:wait 4 5"},
		{"limit bull:parts:wait --jobs 9", ok, "@0/bull:parts:wait 9 5"},
		{"limit bull:parts --remove", ok, "BYTES bull:*"},
		{"limit bull:*", misused, "use --jobs or --bytes"},
		{"limit bull:* --remove -o json", ok, "[]"},
		{"peek bull:mail --state failed --count 1", ok, "3 send - 0 timeout after 7 ms"},
		{"peek bull:mail --state failed --search red", ok, `3 \x1b[31mRED\x1b]0;TITLE\a\nnext`},
		{"peek bull:mail --state failed -o json", ok, `"attempts": 3`},
		{"peek bull:mail --state failed -o yaml", ok, `attempts: 3`},
		{"job bull:mail 1", ok, `Stack: Error at send \x1b[2J Log: connecting`},
		{"job bull:mail 4", ok, "State: delayed"},
		{"job bull:mail 9", failed, "has no job 9"},
		{"failures bull:mail", ok, "3 timeout after # ms"},
		{"workers bull:mail", ok, "NAME HOST"},
		{"retry bull:mail --group timeout --yes", failed, `"trivet failures" lists the groups`},
		{"retry bull:mail", misused, "--all"},
		{"retry bull:mail 1 --all", misused, "cannot be combined"},
		{"retry bull:mail 1 9 --yes", failed, "bull:mail has no failed job 9 Nothing was changed"},
		{"delete bull:mail --all --search= --yes", misused, "search is empty"},
		{"delete bull:mail --search timeout --group= --yes", misused, "group is empty"},
		{"retry bull:mail --all --count 0 --yes", misused, "use 1 or more"},
		{"purge bull:mail --parents keep", misused, "use delete or run"},
		{"delete bull:mail --all --dry-run --yes", ok, "Delete 3 failed jobs of bull:mail permanently Would be lost: 3 failed jobs of bull:mail This was a dry run"},
		{"delete bull:mail 1 --dry-run", ok, "Found: " + node.Redis + " is trivet"},
		{"purge bull:parts --yes", failed, "1 waiting parent in bull:mail; add --parents delete"},
		{"delete bull:parts c --state waiting", failed, "This starts 1 parent job in bull:mail"},
		{"purge bull:parts --yes --parents delete", ok, "deleted 1 waiting jobs of bull:parts; deleted 1 parents"},
		{"retry bull:mail --search timeout", failed, "nothing was retried: answer yes, or give --yes. Retry 2 failed jobs of bull:mail?"},
		{"retry bull:mail --search timeout --yes", ok, "retried 2 failed jobs of bull:mail"},
		{"delete bull:mail 1 --yes", ok, "deleted 1 failed jobs"},
		{"run-now bull:mail --all --yes", ok, "queued 1 delayed jobs"},
		{"pause bull:mail", failed, "Pause bull:mail?"},
		{"pause bull:mail --yes", ok, "paused bull:mail"},
		{"queues --search BULL", ok, "bullmq bull:mail 3 0 0 0"},
		{"queues", ok, " paused"},
		{"resume bull:mail --yes", ok, "resumed bull:mail"},
		{"purge bull:mail --yes", ok, "deleted 3 waiting jobs of bull:mail"},
		{"move reports reprots --library list", failed, "No queue is called reprots, so no worker may be reading it; did you mean reports? Move 2 waiting jobs"},
		{"move reports archive --library list --yes --count 0", ok, "moved 2 jobs from reports to archive"},
		{"move archive archive", failed, "already"},
		{"move archive bull:mail:meta", failed, "bull:mail:meta is a hash"},
		{`purge odd\xff\x1b[2J --yes`, ok, `deleted 1 jobs of odd\xff\x1b[2J`},
	} {
		out, err := call(t, append(strings.Fields(step.line), "--addr", node.Redis)...)
		status := ok
		if err != nil {
			if status, out = failed, out+err.Error(); usage.Is(err) {
				status = misused
			}
		}
		if status != step.status || !strings.Contains(strings.Join(strings.Fields(out), " "), step.want) {
			t.Errorf("%s: status %d, want %d and %q in:\n%s", step.line, status, step.status, step.want, out)
		}
		if display.EscapeLines(out) != out {
			t.Errorf("%s prints control characters: %q", step.line, out)
		}
	}
}

// An empty variable is refused before the command connects.
func TestEmptySelection(t *testing.T) {
	for _, c := range [][2]string{{"TRIVET_SEARCH", ""}, {"TRIVET_GROUP", ""}, {"TRIVET_COUNT", "0"}} {
		t.Run(c[0], func(t *testing.T) {
			t.Setenv(c[0], c[1])
			if _, err := call(t, "delete", "mail", "--all", "--yes", "--addr", filepath.Join(t.TempDir(), "none")); !usage.Is(err) {
				t.Error(err)
			}
		})
	}
	if _, err := call(t, "delete", "mail", "1", "", "--yes", "--addr", filepath.Join(t.TempDir(), "none")); !usage.Is(err) {
		t.Error(err)
	}
}

// Operators run these commands in a node's container, where the variables of serve are set.
func TestJobFlagsAreNotThoseOfServe(t *testing.T) {
	serve, connection := serveCommand().Flags(), queuesCommand().Flags()
	for _, cmd := range []*cobra.Command{retryCommand(), deleteCommand(), peekCommand(), limitCommand(), schedulersCommand()} {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if serve.Lookup(f.Name) != nil && connection.Lookup(f.Name) == nil {
				t.Errorf("%s would read %s", cmd.Name(), environmentName(f.Name))
			}
		})
	}
}
