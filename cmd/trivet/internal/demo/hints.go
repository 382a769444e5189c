package demo

import (
	"fmt"
	"net"
	"os"
	"strings"
)

// A hint is a command to try.
type hint struct{ command, comment string }

// printHints prints commands that work in their order. They use a follower, which outlives the leader.
func (d *demo) printHints(leader *child) {
	follower := d.nodes[0]
	if follower == leader {
		follower = d.nodes[1]
	}
	cli, trivet := "redis-cli -c -p "+port(follower.redis), os.Args[0]
	hints := []hint{{cli + " lpush orders hello", "add a job, through a follower"}}
	page := ""
	if d.Jobs {
		page = "/#/queues"
		hints = append(hints, hint{fmt.Sprintf("%s failures %s --addr %s", trivet, sampleQueues[0].fullName(), follower.redis), "see why sample jobs fail"})
	}
	hints = append(hints,
		hint{fmt.Sprint("kill -9 ", leader.cmd.Process.Pid), "the leader: another takes over, and this one returns"},
		hint{cli + " rpop orders", "the job is still there"},
		hint{trivet + " status --addr " + strings.Join(d.addresses(), ","), "see it catch up"})
	if !d.Jobs { // this session needs an empty database
		hints = append(hints, hint{"python3 docs/classic_client.py --port " + port(follower.classic), "the classic protocol"})
	}

	fmt.Fprintf(d.Out, "\nSee the cluster in a browser: http://%s%s\nTry, in another terminal:\n", follower.http, page)
	for _, h := range hints {
		fmt.Fprintf(d.Out, "  %-44s # %s\n", h.command, h.comment)
	}
	if !d.Jobs {
		fmt.Fprintln(d.Out, "For sample queues with failed and delayed jobs, start the demo with --jobs.")
	}
	fmt.Fprintf(d.Out, "Logs are in %s. Ctrl-C stops the nodes.\n", d.DataDir)
}

func port(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}
