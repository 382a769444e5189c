package node

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/sim/virtual"
	processes "github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/pipenet"
	"github.com/trivetdb/trivet/test/random"
)

func init() {
	logging.Disable() // the client reports each refused connection, and these tests stop nodes
	nextPort.Store(uint32(os.Getpid()) * 2003)
}

// Ports of nodes are from firstPort on, below those of test/cluster. Processes that test at
// once begin at some place of their own.
const firstPort, ports = 10000, 10000

var nextPort atomic.Uint32

// testSecret is what the nodes of all tests know.
const testSecret = "what all nodes of a test know"

// A cluster is some nodes in this process. Inside simulate they run on virtual time and on machines
// in memory; elsewhere on real time, files and loopback ports. Either way their peer ports are on
// net, where a test can cut them apart while gossip and clients still get through.
type cluster struct {
	t       testing.TB
	world   *virtual.World // nil on real time
	net     *pipenet.Network
	members []*member
}

// A member is a node, or where one will run. Its addresses stay.
type member struct {
	*Node // nil while it does not run
	c     *cluster
	host  string
	conf  Config

	machine *virtual.Machine // nil on real time
	process *virtual.Process // the latest on machine
}

// newCluster returns n nodes, a, b, c and so on, that do not run yet.
func newCluster(t testing.TB, n int, change func(*Config)) *cluster {
	c := &cluster{t: t, world: worldOf(t), net: pipenet.New()}
	for range n {
		c.add(func(conf *Config) {
			conf.BootstrapExpect = n
			if change != nil {
				change(conf)
			}
		})
	}
	t.Cleanup(c.close)
	return c
}

// startCluster runs n nodes and waits until all are voters with one leader, and the
// cluster has its level: an entry of the test's is then the next.
func startCluster(t testing.TB, n int, change func(*Config)) *cluster {
	c := newCluster(t, n, change)
	c.start()
	c.raised()
	c.settled()
	return c
}

// start runs all nodes, and has the first campaign as soon as it has made a cluster of them,
// where it would wait for a heartbeat timeout.
func (c *cluster) start() {
	c.t.Helper()
	for _, m := range c.members {
		m.start()
	}
	first := c.members[0]
	until(c.t, "a cluster", first.inConfiguration)
	first.group.Campaign()
}

// On real time, nodes are so patient that a busy machine causes no election and no client is
// refused. A test then sees only the faults that it makes. On virtual time they have the defaults.
const patientHeartbeat = 2 * time.Second

var patientTiming = Timing{Hold: patience / 2, HoldBehind: patience / 2, HoldSent: patience / 2}

// add makes room for one more node. It joins the first.
func (c *cluster) add(change func(*Config)) *member {
	name := string(rune('a' + len(c.members)))
	m := &member{c: c, host: name, conf: Config{
		Name: name, DataDir: c.t.TempDir(), Network: c.net.Host(name), Log: testLog(name),
		Peer: name + ":1", PeerSecret: testSecret,
	}}
	conf := &m.conf
	if c.world != nil {
		m.machine = c.world.Machine(name)
		conf.Redis, conf.Classic, conf.HTTP, conf.Gossip = name+":6379", name+":6380", name+":8080", name+":7946"
		conf.ProtectedMode = "no" // clients come from another host
	} else {
		conf.Redis, conf.Classic, conf.HTTP, conf.Gossip = freeAddr(c.t), freeAddr(c.t), freeAddr(c.t), freeAddr(c.t)
		conf.HeartbeatTimeout, conf.Timing = patientHeartbeat, patientTiming
		if !random.Long {
			small := *host.OS
			small.SegmentSize = 2 << 20 // each start reads all of the last segment
			conf.Files, conf.Host = &cachedFiles{}, &small
		}
	}
	if len(c.members) > 0 {
		conf.Join = []string{c.members[0].conf.Gossip}
	}
	change(conf)
	c.members = append(c.members, m)
	return m
}

// testLog shows the nodes' logs where TRIVET_TEST_LOG is set.
func testLog(host string) *slog.Logger {
	if os.Getenv("TRIVET_TEST_LOG") == "" {
		return nil
	}
	return slog.New(slog.NewTextHandler(os.Stderr, nil)).With("on", host)
}

// freeAddr returns an address to listen on, by TCP and UDP. It is below the ports that the
// kernel gives out, and no other test gets it, so it stays free while its node is down.
func freeAddr(t testing.TB) string {
	t.Helper()
	for range 100 {
		addr := fmt.Sprintf("127.0.0.1:%d", firstPort+nextPort.Add(1)%ports)
		tcp, err := net.Listen("tcp", addr)
		if err != nil {
			continue
		}
		udp, err := net.ListenPacket("udp", addr)
		tcp.Close()
		if err == nil {
			udp.Close()
			return addr
		}
	}
	t.Fatal("no free port")
	return ""
}

// open starts a process of the node, with the given configuration.
func (m *member) open(conf Config) (*Node, error) {
	if m.machine != nil {
		m.process = m.machine.Start(nil)
		if h := m.process.Host; conf.Host != nil { // only its sizes count
			h.SegmentSize, h.ColdSegmentSize, h.DataMemory = cmp.Or(conf.Host.SegmentSize, h.SegmentSize), conf.Host.ColdSegmentSize, conf.Host.DataMemory
			h.Gauge = conf.Host.Gauge
		}
		conf.Host = m.process.Host
		return Open(conf)
	}
	// Meanwhile another process may have been given the port that was free.
	n, err := Open(conf)
	for end := time.Now().Add(30 * time.Second); errors.Is(err, syscall.EADDRINUSE) && time.Now().Before(end); n, err = Open(conf) {
		time.Sleep(100 * time.Millisecond)
	}
	return n, err
}

func (m *member) start() {
	m.c.t.Helper()
	n, err := m.open(m.conf)
	if err != nil {
		m.c.t.Fatalf("open %s: %v", m.conf.Name, err)
	}
	m.Node = n
}

// stop ends the node in order.
func (m *member) stop() {
	m.c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := m.Close(ctx); err != nil {
		m.c.t.Errorf("close %s: %v", m.conf.Name, err)
	}
	m.Node = nil
}

// kill ends the node as a crash would.
func (m *member) kill() {
	if m.process != nil {
		m.process.Kill()
	}
	m.c.net.Kill(m.host)
	m.Kill()
	m.Node = nil
}

func (c *cluster) close() {
	c.net.HealAll()
	var wait sync.WaitGroup // one after the other, the last would look for the rest
	for _, m := range c.members {
		if m.Node != nil {
			wait.Go(m.kill)
		} else {
			c.net.Kill(m.host) // the end of a process closes the connections that Close has left
		}
	}
	done := make(chan struct{})
	go func() {
		wait.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(patience):
		c.t.Errorf("nodes do not end:\n%s", stacks())
	}
}

// isolate cuts a node off from all others; gossip goes on.
func (c *cluster) isolate(m *member) {
	for _, other := range c.others(m) {
		c.net.Partition(m.host, other.host)
	}
}

func (c *cluster) others(than *member) (others []*member) {
	for _, m := range c.members {
		if m != than {
			others = append(others, m)
		}
	}
	return others
}

// leaderOf waits until all of the nodes follow one of them, and returns that.
func (c *cluster) leaderOf(members ...*member) (leader *member) {
	c.t.Helper()
	until(c.t, "a leader", func() bool {
		leader = nil
		for _, m := range members {
			if now, _ := m.group.Leaders().Current(); m.Leads() && string(now.ID) == m.id() {
				leader = m
			}
		}
		for _, m := range members {
			if leader == nil || !m.follows(leader) {
				return false
			}
		}
		return true
	})
	return leader
}

func (m *member) follows(leader *member) bool {
	now, _ := m.group.Leaders().Current()
	return string(now.ID) == leader.id() && m.group.Term() == leader.group.Term()
}

// settled waits until all nodes that run are voters, know it, and follow one leader.
func (c *cluster) settled() *member {
	c.t.Helper()
	var running []*member
	for _, m := range c.members {
		if m.Node != nil {
			running = append(running, m)
		}
	}
	until(c.t, "all nodes voters", func() bool {
		for _, m := range running {
			if !m.status.self().Voter || !m.membership.Joined() {
				return false
			}
		}
		return true
	})
	return c.leaderOf(running...)
}

// patience is long, since machines can be busy, and costs nothing where all is well.
const patience = 2 * time.Minute

// instant is how long something may take on virtual time that needs a few messages and syncs, but
// no timer of the product.
const instant = 20 * time.Millisecond

// took fails the test unless the time since began is between least and most. Use it on virtual
// time only.
func took(t testing.TB, what string, began time.Time, least, most time.Duration) {
	t.Helper()
	if d := time.Since(began); d < least || d > most {
		t.Errorf("%s took %v, want %v to %v", what, d, least, most)
	}
}

// until waits for what a test needs to go on.
func until(t testing.TB, what string, ok func() bool) {
	t.Helper()
	pause := time.Millisecond / 2
	for end := time.Now().Add(patience); !ok(); time.Sleep(pause) {
		pause = min(2*pause, 20*time.Millisecond)
		if time.Now().After(end) {
			t.Fatalf("not within %v: %s", patience, what)
		}
	}
}

// untilScraped is until for a condition on metrics. It asks less often, since each scrape takes
// milliseconds of real time.
func untilScraped(t testing.TB, what string, ok func() bool) {
	t.Helper()
	until(t, what, func() bool {
		if ok() {
			return true
		}
		time.Sleep(500 * time.Millisecond)
		return false
	})
}

// never fails the test if something happens within a time.
func never(t testing.TB, what string, within time.Duration, happens func() bool) {
	t.Helper()
	for end := time.Now().Add(within); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if happens() {
			t.Fatal(what)
		}
	}
}

// digest asks the node over the wire, as an operator would.
func (m *member) digest() string {
	conn := m.client()
	defer conn.Close()
	s, err := conn.Do(context.Background(), "RAFT", "DIGEST").Text()
	return cmp.Or(s, fmt.Sprint(err))
}

// sameState waits until all nodes that run hold the same state at the same
// index, and checks the invariants of it.
func (c *cluster) sameState() {
	c.t.Helper()
	var last []string
	defer func() {
		if c.t.Failed() {
			c.t.Logf("digests: %s", strings.Join(last, "\n\t"))
		}
	}()
	until(c.t, "the same state everywhere", func() bool {
		last = nil
		same := true
		for _, m := range c.members {
			if m.Node != nil {
				last = append(last, m.digest())
				same = same && last[0] == last[len(last)-1]
			}
		}
		return same && !strings.HasPrefix(last[0], "ERR")
	})
	for _, m := range c.members {
		if m.Node != nil {
			m.replica.View(func(s *fsm.State) {
				if err := s.Check(); err != nil {
					c.t.Errorf("%s: %v", m.host, err)
				}
			})
		}
	}
}

func (m *member) id() string { return m.group.ID() }

// waiters returns how many blocked clients of all nodes are in the member's state.
func (m *member) waiters() (n int) {
	m.replica.View(func(s *fsm.State) { n = s.Waiting() })
	return n
}

func (m *member) inConfiguration() bool {
	_, listed := m.group.Self()
	return listed
}

// stateTime returns the time of the node's state.
func (m *member) stateTime() (now int64) {
	m.replica.View(func(s *fsm.State) { now = s.Now() })
	return now
}

// stopApplying keeps the node from applying entries until release is called. It works on real time
// only: the node then waits for a sync.RWMutex, which stops virtual time.
func (m *member) stopApplying() (release func()) {
	return holding(func(wait func()) { m.replica.View(func(*fsm.State) { wait() }) })
}

// stopProposing keeps the node from proposing entries until release is called, as an entry in
// flight would.
func (m *member) stopProposing() (release func()) {
	return holding(func(wait func()) {
		m.group.Propose(func() ([]byte, error) {
			wait()
			return nil, consensus.ErrNotProposed
		})
	})
}

// holding returns once f has called wait, which blocks until release is called.
func holding(f func(wait func())) (release func()) {
	held, released := make(chan struct{}), make(chan struct{})
	go f(func() {
		close(held)
		<-released
	})
	<-held
	return func() { close(released) }
}

// command returns a group of one command.
func command(words ...string) *fsm.Group {
	var args [][]byte
	for _, w := range words {
		args = append(args, []byte(w))
	}
	g := &fsm.Group{}
	g.Add(fsm.Lookup(words[0]), args, nil)
	return g
}

// peek reads a string from the node's state as it is.
func (m *member) peek(key string) string {
	v, err := m.replica.Peek(fsm.Request{Command: fsm.Lookup("GET"), Args: [][]byte{[]byte("GET"), []byte(key)}})
	if err != nil {
		return err.Error()
	}
	return v.Str
}

// TestMain lets more tests wait at once than there are cores: that is what those on real time
// do most of the time. Fewer do in long tests, which share the real disk, and with the race
// detector, where even idle nodes take much CPU. The flag -parallel overrides it.
func TestMain(m *testing.M) {
	parallel := random.Size("16", "6")
	if processes.Race {
		parallel = "5"
	}
	flag.Set("test.parallel", parallel)
	debug.SetGCPercent(300) // all nodes share one heap
	os.Exit(m.Run())
}
