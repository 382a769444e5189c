package demo

import (
	"context"
	"fmt"
	"time"
)

// restartDelay leaves time to see the cluster work without the node.
const restartDelay = 5 * time.Second

// ended notes the end of a node's process. One whose restart has failed would only fail again, so it stays down.
func (d *demo) ended(n *child) {
	state := n.cmd.ProcessState
	failedToStart := n.returning && state.ExitCode() > 0
	n.exit, n.role, n.returning = state.String(), "gone", false
	fmt.Fprintf(d.Out, "\n%s (process %d) has ended: %s\n", n.name, state.Pid(), n.exit)
	if failedToStart {
		fmt.Fprintf(d.Out, "It stays down: %s\n", lastLine(n.log))
		return
	}
	n.restartAt = time.Now().Add(restartDelay)
	fmt.Fprintf(d.Out, "It restarts in %v.\n", restartDelay)
}

// revive restarts the nodes whose time has come, and reports those that have caught up since.
func (d *demo) revive(ctx context.Context) {
	for _, n := range d.nodes {
		switch {
		case !n.restartAt.IsZero() && time.Now().After(n.restartAt):
			d.restart(n)
		case n.returning && n.ready(ctx):
			n.returning = false
			fmt.Fprintf(d.Out, "%s has caught up.\n", n.name)
		}
	}
}

func (d *demo) restart(n *child) {
	n.restartAt = time.Time{}
	if err := n.start(d); err != nil {
		fmt.Fprintf(d.Out, "\n%s cannot be restarted: %v\n", n.name, err)
		return
	}
	n.exit, n.returning = "", true
	fmt.Fprintf(d.Out, "\nRestarted %s as process %d.\n", n.name, n.cmd.Process.Pid)
}
