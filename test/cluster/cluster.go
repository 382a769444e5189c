// Package cluster runs trivet nodes as processes on this machine, for tests
// that need the real program: its flags, its signals, its disk.
package cluster

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/internal/orphan"
	"github.com/trivetdb/trivet/test/raw"
)

// The client reports each refused connection, and these tests kill nodes.
func init() { logging.Disable() }

// A Cluster is some nodes, on loopback unless they are added elsewhere. Its processes end with the test.
type Cluster struct {
	Nodes []*Node
	// Dial, where not nil, is how nodes are reached.
	Dial  func(ctx context.Context, network, addr string) (net.Conn, error)
	t     testing.TB
	bin   string
	dir   string
	flags []string
	made  *made // shared with the copies that With makes
}

// made is what a cluster has to clean up, whatever a test does to Nodes.
type made struct {
	nodes  []*Node
	blocks []*block
}

// A Node is one process, or where one will run.
type Node struct {
	Name                               string
	Redis, Classic, Peer, Gossip, HTTP string // addresses
	Dir                                string
	Log                                string // path
	// Program, where not empty, is run in the place of this version's.
	Program string
	// Through, where not empty, is a command that the process is started by: it gets
	// the program and its flags as arguments, and runs them by exec.
	Through []string
	cluster *Cluster
	args    []string // of the program, for each start
	cmd     *exec.Cmd
	done    chan struct{} // closed when the process has ended
}

// Secret is what all nodes of all clusters prove to each other.
const Secret = "what all nodes of a test know"

// Patience is how long a test waits for what is bound to happen. It guards against a hang,
// and says nothing of speed: limits on time are for test/bench.
const Patience = 2 * time.Minute

// Start runs n nodes that form a cluster, each with the given flags, and waits
// until they have a leader and their level.
func Start(t testing.TB, n int, flags ...string) *Cluster {
	t.Helper()
	c := New(t, flags...)
	for range n {
		c.Add("--bootstrap-expect", strconv.Itoa(n)).Start()
	}
	c.Leveled()
	return c
}

// Steady is Start for tests that count on the leader to stay, however busy the machine is.
// The first node leads.
func Steady(t testing.TB, n int, flags ...string) *Cluster {
	t.Helper()
	c := New(t, flags...)
	for i := range n {
		if node := c.Add("--bootstrap-expect", strconv.Itoa(n)); i == 0 {
			node.Start()
		} else {
			node.StartLoyal()
		}
	}
	c.Leveled()
	return c
}

// StartLoyal starts a node that waits long for a silent leader. A leader adopts the timeouts of
// its voters, so it stays. The first node by name must start as usual: it founds the cluster, and
// would wait as long before it stands for election.
func (n *Node) StartLoyal() {
	n.cluster.t.Helper()
	n.Start("--heartbeat-timeout", "20s")
}

// New returns a cluster without nodes. Its logs are printed if the test fails.
func New(t testing.TB, flags ...string) *Cluster {
	t.Helper()
	return Of(t, Binary(t), flags...)
}

// Of is New for another build of the program.
func Of(t testing.TB, bin string, flags ...string) *Cluster {
	t.Helper()
	c := &Cluster{t: t, bin: bin, dir: t.TempDir(), flags: flags, made: &made{}}
	t.Cleanup(func() {
		for _, n := range c.made.nodes {
			n.Kill()
			if log, err := os.ReadFile(n.Log); err == nil {
				NoRace(t, n.Name, log)
			}
		}
		for _, b := range c.made.blocks {
			b.release()
		}
		if t.Failed() {
			for _, n := range c.made.nodes {
				log, _ := os.ReadFile(n.Log)
				t.Logf("--- log of %s, its end:\n%s", n.Name, log[max(0, len(log)-6000):])
			}
		}
	})
	return c
}

// NoRace fails the test if what a process has printed holds a report of the race detector.
// Clusters and Run see to that themselves.
func NoRace(t testing.TB, who string, printed []byte) {
	t.Helper()
	if at := bytes.Index(printed, []byte("WARNING: DATA RACE")); at >= 0 {
		report, _, _ := bytes.Cut(printed[at:], []byte("\n=================="))
		t.Errorf("%s has a data race:\n%s", who, report)
	}
}

// Add makes a node with ports of its own, not started yet.
func (c *Cluster) Add(flags ...string) *Node {
	c.t.Helper()
	b, err := reserve()
	if err != nil {
		c.t.Fatal(err)
	}
	c.made.blocks = append(c.made.blocks, b)
	return c.add(b.addrs, flags)
}

// AddAt makes a node on a host of its own, where the usual ports are free, not started yet.
func (c *Cluster) AddAt(host string, flags ...string) *Node {
	at := func(port string) string { return net.JoinHostPort(host, port) }
	return c.add([nodePorts]string{at("6379"), at("31337"), at("7379"), at("8379"), at("7946")}, flags)
}

func (c *Cluster) add(addrs [nodePorts]string, flags []string) *Node {
	name := fmt.Sprintf("n%d", len(c.Nodes)+1)
	n := &Node{
		Name: name, cluster: c, Dir: filepath.Join(c.dir, name), Log: filepath.Join(c.dir, name+".log"),
		Redis: addrs[0], Classic: addrs[1], Peer: addrs[2], HTTP: addrs[3], Gossip: addrs[4],
	}
	c.Nodes, c.made.nodes = append(c.Nodes, n), append(c.made.nodes, n)
	n.args = slices.Concat([]string{"serve", "--name", n.Name, "--data", n.Dir,
		"--redis", n.Redis, "--classic", n.Classic, "--peer", n.Peer, "--gossip", n.Gossip, "--http", n.HTTP,
		"--join", c.Nodes[0].Gossip, "--peer-secret", Secret}, flags, c.flags)
	return n
}

// Start runs the node's process, with the flags of the last time and more.
func (n *Node) Start(more ...string) {
	t := n.cluster.t
	t.Helper()
	log, err := os.OpenFile(n.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	n.args = append(n.args, more...)
	argv := slices.Concat(n.Through, []string{cmp.Or(n.Program, n.cluster.bin)}, n.args)
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = orphan.Prevent()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	n.cmd, n.done = cmd, make(chan struct{})
	go func(done chan struct{}) {
		cmd.Wait()
		close(done)
	}(n.done)
}

// Running reports whether the process runs.
func (n *Node) Running() bool {
	if n.done == nil {
		return false
	}
	select {
	case <-n.done:
		return false
	default:
		return true
	}
}

// Signal sends a signal to the process.
func (n *Node) Signal(s syscall.Signal) { n.cmd.Process.Signal(s) }

// Kill ends the process with SIGKILL and waits for its end.
func (n *Node) Kill() {
	if n.Running() {
		n.cmd.Process.Kill()
		<-n.done
	}
}

// Stop ends the process with SIGTERM, waits for its end and returns its exit
// status.
func (n *Node) Stop() int {
	n.cluster.t.Helper()
	n.Signal(syscall.SIGTERM)
	select {
	case <-n.done:
	case <-time.After(Patience):
		n.cluster.t.Errorf("%s does not stop", n.Name)
		n.Kill()
	}
	return n.cmd.ProcessState.ExitCode()
}

// timeouts returns how long a client waits for a connection, and for a reply.
func (c *Cluster) timeouts() (dial, read time.Duration) {
	if c.Dial != nil {
		return time.Second, 15 * time.Second // this network may lose all packets
	}
	return time.Minute, time.Minute // only a slow machine takes long on loopback
}

// Client returns a client of this node alone, which retries nothing.
func (n *Node) Client() *redis.Client {
	dial, read := n.cluster.timeouts()
	return redis.NewClient(&redis.Options{
		Addr: n.Redis, Dialer: n.cluster.Dial, MaxRetries: -1, DialerRetries: 1, DialTimeout: dial, ReadTimeout: read, PoolSize: 64,
	})
}

// Status asks the node for its view of the cluster.
func (n *Node) Status(ctx context.Context) (s server.ClusterStatus, err error) {
	v, err := n.ask(ctx, "RAFT", "STATUS")
	if err != nil {
		return s, err
	}
	if v.IsError() {
		return s, errors.New(v.Str)
	}
	return s, json.Unmarshal([]byte(v.Str), &s)
}

// ask sends one command on a connection of its own. Tests poll with it, and the handshake
// of a Client would take more time than the command.
func (n *Node) ask(ctx context.Context, words ...string) (resp.Value, error) {
	connect := n.cluster.Dial
	if connect == nil {
		connect = new(net.Dialer).DialContext
	}
	dial, read := n.cluster.timeouts()
	ctx, cancel := context.WithTimeout(ctx, dial)
	defer cancel()
	conn, err := connect(ctx, "tcp", n.Redis)
	if err != nil {
		return resp.Nil, err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(read))
	return raw.New(conn).Do(words...)
}

// Until waits until f answers true, or fails the test.
func (c *Cluster) Until(what string, within time.Duration, f func(ctx context.Context) bool) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	// Most waits are short. In a long one, frequent questions would be most of the nodes' work.
	for pause := 10 * time.Millisecond; !f(ctx); pause = min(pause+5*time.Millisecond, 50*time.Millisecond) {
		if ctx.Err() != nil {
			c.t.Fatalf("after %v still not: %s", within, what)
		}
		time.Sleep(pause)
	}
}

// Leader waits for a node that leads.
func (c *Cluster) Leader() *Node {
	c.t.Helper()
	var leader *Node
	c.Until("a leader", 2*time.Minute, func(ctx context.Context) bool {
		for _, n := range c.Nodes {
			if !n.Running() {
				continue
			}
			s, err := n.Status(ctx)
			if err == nil && s.Node.Role == "leader" {
				leader = n
				return true
			}
		}
		return false
	})
	return leader
}

// Settled waits until all nodes that run are voters of one cluster and have
// applied the same entry, and returns the leader.
func (c *Cluster) Settled() *Node {
	c.t.Helper()
	leader := c.Leader()
	c.Until("all nodes are voters and even", 2*time.Minute, func(ctx context.Context) bool {
		s, err := leader.Status(ctx)
		if err != nil || s.Node.Role != "leader" {
			leader = c.Leader()
			return false
		}
		voters := 0
		for _, m := range s.Members {
			if m.Alive && m.Voter && m.Applied > 0 && m.Applied == s.Members[0].Applied {
				voters++
			}
		}
		return voters == len(s.Members) && voters >= c.running()
	})
	return leader
}

// Leveled waits until all nodes have the newest level that they know, as a new cluster
// does about a second after its start.
func (c *Cluster) Leveled() {
	c.t.Helper()
	leader := c.Settled()
	c.Until("the newest level", time.Minute, func(ctx context.Context) bool {
		s, err := leader.Status(ctx)
		return err == nil && s.Node.NewestLevel > 0 &&
			!slices.ContainsFunc(s.Members, func(m server.Member) bool { return m.Level != s.Node.NewestLevel })
	})
}

func (c *Cluster) running() int {
	running := 0
	for _, n := range c.Nodes {
		if n.Running() {
			running++
		}
	}
	return running
}

// Others returns the nodes besides one.
func (c *Cluster) Others(than *Node) []*Node {
	var others []*Node
	for _, n := range c.Nodes {
		if n != than {
			others = append(others, n)
		}
	}
	return others
}

// Run runs the program with args and returns what it printed on standard
// output and standard error, and its exit status.
func Run(t testing.TB, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	bin := Binary(t)
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, bin, args...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	cmd.SysProcAttr = orphan.Prevent()
	cmd.Run()
	if ctx.Err() != nil {
		t.Errorf("trivet %s does not end", strings.Join(args, " "))
	}
	NoRace(t, "trivet "+strings.Join(args, " "), errs.Bytes())
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}

// SameState fails the test unless all running nodes hold the same bytes.
func (c *Cluster) SameState() {
	c.t.Helper()
	c.Until("the states are equal byte for byte", 2*time.Minute, func(ctx context.Context) bool {
		digests := map[string]int{}
		for _, n := range c.Nodes {
			if !n.Running() {
				continue
			}
			client := n.Client()
			d, err := client.Do(ctx, "RAFT", "DIGEST").Text()
			client.Close()
			if err != nil {
				return false
			}
			digests[strings.TrimSpace(d)]++
		}
		return len(digests) == 1
	})
}

// Drop takes a flag away from the node, from its next start on.
func (n *Node) Drop(flag string) {
	for i := slices.Index(n.args, flag); i >= 0; i = slices.Index(n.args, flag) {
		n.args = slices.Delete(n.args, i, i+2)
	}
}

// Arg gives the node a flag, from its next start on, in the place of what it had.
func (n *Node) Arg(flag, value string) {
	n.args = append(n.args, flag, value) // the last one counts
}
