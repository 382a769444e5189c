package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/node"
	"github.com/trivetdb/trivet/node/server"
)

// startTimeout is how long the nodes may take to elect their first leader.
const startTimeout = 30 * time.Second

// Config describes a demo.
type Config struct {
	DataDir     string        // "" for a temporary directory that is removed at the end
	OnFollower  string        // node.Auto, node.Redirect or node.Forward
	BasePort    int           // the first of all ports; 0 for the usual ones
	Jobs        bool          // keep sample queues busy
	StopTimeout time.Duration // how long nodes get to stop before they are killed
	Out         io.Writer
}

type demo struct {
	Config
	secret string // the peer secret
	nodes  []*child
	exits  chan *child // nodes whose processes have ended
}

// Run runs the cluster until ctx ends.
func Run(ctx context.Context, cfg Config) error {
	d := &demo{Config: cfg}
	if d.DataDir == "" {
		dir, err := os.MkdirTemp("", "trivet-demo-")
		if err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		d.DataDir = dir
	}
	// Linux sends the nodes their parent-death signal when the thread that started them exits,
	// so that thread must live as long as the demo.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer d.stop()
	began := time.Now()
	fmt.Fprintf(d.Out, "Starting three nodes, data in %s ...\n", d.DataDir)
	if err := d.start(); err != nil {
		return err
	}
	leader, err := d.awaitLeader(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintf(d.Out, "%s leads, %.1f s after the start.\n\n", leader.name, time.Since(began).Seconds())
	d.print()
	d.printHints(leader)
	if d.Jobs {
		defer startSamples(ctx, d.addresses())()
	}
	d.watch(ctx)
	fmt.Fprintln(d.Out, "\nStopping the nodes ...")
	return nil
}

// start picks free ports and starts the nodes.
func (d *demo) start() error {
	for i := range 3 {
		d.nodes = append(d.nodes, &child{name: fmt.Sprintf("node-%d", i+1)})
	}
	if err := assignPorts(d.nodes, d.BasePort); err != nil {
		return err
	}
	d.secret = node.NewSecret()
	d.exits = make(chan *child, len(d.nodes))
	for _, n := range d.nodes {
		if err := n.start(d); err != nil {
			return err
		}
	}
	return nil
}

// awaitLeader waits until a node leads and is ready.
func (d *demo) awaitLeader(ctx context.Context) (*child, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for {
		d.pollRoles(ctx)
		for _, n := range d.nodes {
			if n.role == "leader" && n.ready(ctx) {
				return n, nil
			}
		}
		select {
		case n := <-d.exits:
			return nil, fmt.Errorf("%s did not start: %s", n.name, lastLine(n.log))
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.Canceled) {
				return nil, errors.New("stopped before there was a leader")
			}
			return nil, fmt.Errorf("no leader after %v; see the logs in %s", startTimeout, d.DataDir)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// pollRoles asks each running node for its role.
func (d *demo) pollRoles(ctx context.Context) {
	for _, n := range d.nodes {
		if n.exit != "" {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		c := admin.Client{Addresses: []string{n.redis}}
		s, _, err := c.Status(ctx)
		cancel()
		n.role = "starting"
		if err == nil {
			n.role = role(s.Node)
		}
	}
}

// role shows both a candidate and a follower without a leader as "no leader".
func role(s server.Status) string {
	if s.Role == "candidate" || s.LeaderID == "" {
		return "no leader"
	}
	return s.Role
}

// watch prints the table again whenever the roles change, and restarts nodes, until ctx ends.
func (d *demo) watch(ctx context.Context) {
	shown := d.roles()
	for {
		select {
		case <-ctx.Done():
			return
		case n := <-d.exits:
			d.ended(n)
		case <-time.After(300 * time.Millisecond):
		}
		d.revive(ctx)
		d.pollRoles(ctx)
		if now := d.roles(); now != shown && ctx.Err() == nil && d.stable() {
			shown = now
			fmt.Fprintln(d.Out)
			d.print()
		}
	}
}

// stable reports whether there is one leader, or too few nodes to elect one, and no node is catching up.
// The states in between are not worth a table.
func (d *demo) stable() bool {
	running, leaders := 0, 0
	for _, n := range d.nodes {
		if n.returning {
			return false
		}
		if n.exit == "" {
			running++
		}
		if n.role == "leader" {
			leaders++
		}
	}
	return leaders == 1 || running < 2
}

func (d *demo) roles() string {
	s := ""
	for _, n := range d.nodes {
		s += fmt.Sprintln(n.role, n.cmd.Process.Pid)
	}
	return s
}

func (d *demo) print() {
	shown := display.Table{Header: []string{"NODE", "ROLE", "PROCESS", "REDIS", "CLASSIC", "HTTP"}}
	for _, n := range d.nodes {
		shown.Add(n.name, n.role, n.cmd.Process.Pid, n.redis, n.classic, n.http)
	}
	shown.Print(d.Out, false)
}

func (d *demo) addresses() (all []string) {
	for _, n := range d.nodes {
		all = append(all, n.redis)
	}
	return all
}

// stop signals the leader last, so that it does not hand over to a node that is about to stop.
func (d *demo) stop() {
	running := 0
	for _, leads := range []bool{false, true} {
		for _, n := range d.nodes {
			if n.cmd != nil && n.exit == "" && (n.role == "leader") == leads {
				n.cmd.Process.Signal(syscall.SIGTERM)
				running++
			}
		}
	}
	timeout := time.After(d.StopTimeout)
	for ; running > 0; running-- {
		select {
		case <-d.exits:
		case <-timeout:
			for _, n := range d.nodes {
				n.cmd.Process.Kill()
			}
			return
		}
	}
}
