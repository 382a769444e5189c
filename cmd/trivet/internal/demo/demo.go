package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"strings"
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
	d.watch(ctx)
	fmt.Fprintln(d.Out, "\nStopping the nodes ...")
	return nil
}

// start picks free ports and starts the nodes.
func (d *demo) start() error {
	ports := portPicker{}
	for i := range 3 {
		n := &child{name: fmt.Sprintf("node-%d", i+1)}
		for _, p := range []struct {
			to   *string
			base int
		}{{&n.redis, 6379}, {&n.classic, 31337}, {&n.peer, 7379}, {&n.gossip, 7946}, {&n.http, 8379}} {
			var err error
			if *p.to, err = ports.next(p.base); err != nil {
				return err
			}
		}
		d.nodes = append(d.nodes, n)
	}
	d.secret = node.NewSecret()
	d.exits = make(chan *child, len(d.nodes))
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	for _, n := range d.nodes {
		if err := n.start(binary, d, d.nodes[0].gossip); err != nil {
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

// watch prints the table again whenever the roles change, until ctx ends.
func (d *demo) watch(ctx context.Context) {
	shown := d.roles()
	for {
		select {
		case <-ctx.Done():
			return
		case n := <-d.exits:
			n.exit, n.role = n.cmd.ProcessState.String(), "gone"
			fmt.Fprintf(d.Out, "\n%s (process %d) has ended: %s\n", n.name, n.cmd.Process.Pid, n.exit)
		case <-time.After(300 * time.Millisecond):
		}
		d.pollRoles(ctx)
		if now := d.roles(); now != shown && ctx.Err() == nil && d.stable() {
			shown = now
			fmt.Fprintln(d.Out)
			d.print()
		}
	}
}

// stable reports whether there is one leader, or too few nodes to elect one. The states in between
// are not worth a table.
func (d *demo) stable() bool {
	running, leaders := 0, 0
	for _, n := range d.nodes {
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
		s += n.role + " "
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

// printHints prints commands that work in their order. The classic session comes first because it
// needs an empty database, and the last two use nodes that outlive the leader.
func (d *demo) printHints(leader *child) {
	var addresses []string
	var follower *child
	for _, n := range d.nodes {
		addresses = append(addresses, n.redis)
		if n != leader {
			follower = n
		}
	}
	fmt.Fprintf(d.Out, "\nSee the cluster in a browser: http://%s\nTry, in another terminal:\n", follower.http)
	for _, h := range []struct{ command, comment string }{
		{"python3 docs/classic_client.py --port " + port(leader.classic), "a session of the classic protocol"},
		{"redis-cli -c -p " + port(follower.redis) + " set greeting hello", "write through a follower"},
		{fmt.Sprint("kill -9 ", leader.cmd.Process.Pid), "the leader: watch another take over"},
		{"redis-cli -c -p " + port(follower.redis) + " append greeting ,again", "nothing is lost, and writes go on"},
	} {
		fmt.Fprintf(d.Out, "  %-44s # %s\n", h.command, h.comment)
	}
	fmt.Fprintf(d.Out, "  %s status --addr %s\nLogs are in %s. Ctrl-C stops the nodes.\n", os.Args[0], strings.Join(addresses, ","), d.DataDir)
}

func port(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}

// stop signals the leader last, so that it does not hand over to a node that is about to stop.
func (d *demo) stop() {
	running := 0
	for _, leads := range []bool{false, true} {
		for _, n := range d.nodes {
			if n.cmd != nil && n.cmd.Process != nil && n.exit == "" && (n.role == "leader") == leads {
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
