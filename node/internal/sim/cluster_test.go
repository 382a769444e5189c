package sim

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/trivetdb/trivet/node"
	"github.com/trivetdb/trivet/node/internal/sim/safety"
	"github.com/trivetdb/trivet/node/internal/sim/virtual"
)

// A cluster is the members of a run.
type cluster struct {
	scenario scenario
	world    *virtual.World
	trace    *trace
	checker  *safety.Checker
	ctx      context.Context // ends all members
	tasks    sync.WaitGroup

	mu    sync.Mutex
	all   []*member // without those that have left for good
	added int
}

const (
	redisPort  = ":6379"
	gossipPort = ":7946"
)

// baseConfig has what does not depend on the scenario.
func baseConfig(name string) node.Config {
	return node.Config{
		Name: name, DataDir: "/data", PeerSecret: "the secret of a simulated cluster", ProtectedMode: "no",
		Redis: name + redisPort, Classic: name + ":31337", HTTP: name + ":8080", Peer: name + ":7000", Gossip: name + gossipPort,
		Reads: node.Linearizable, MaxClientMemory: "256mb",
	}
}

// add starts a member on a new machine. Founders expect each other, and later members join.
func (c *cluster) add(founder bool) *member {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, name := c.scenario, hostName(c.added)
	ctx, quit := context.WithCancel(c.ctx)
	m := &member{Machine: c.world.Machine(name), cluster: c, number: c.added, quit: quit, config: baseConfig(name)}
	if len(s.Hosts) > 0 {
		m.size = s.Hosts[c.added%len(s.Hosts)]
	}
	c.added++
	m.config.OnFollower, m.config.SnapshotBytes = s.OnFollower, strconv.Itoa(s.SnapshotBytes)
	m.config.HeartbeatTimeout, m.config.DeadAfter = s.Heartbeat, s.DeadAfter
	if s.Open {
		m.config.PeerSecret, m.config.PeerAuth = "", node.AuthOff
	}
	if founder {
		m.config.BootstrapExpect = s.Nodes
	}
	for i := range max(c.added, s.Nodes) {
		m.config.Join = append(m.config.Join, hostName(i)+gossipPort)
	}
	c.all = append(c.all, m)
	c.tasks.Go(func() { m.supervise(ctx) })
	return m
}

// hostName returns a to z, then a1 to z1, and so on.
func hostName(i int) string {
	name := string(rune('a' + i%26))
	if i >= 26 {
		name += strconv.Itoa(i / 26)
	}
	return name
}

// drop turns a member off for good.
func (c *cluster) drop(m *member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all = slices.DeleteFunc(c.all, func(other *member) bool { return other == m })
	m.quit()
}

func (c *cluster) members() []*member {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.all)
}

// leader returns a member that believes it leads, or nil.
func (c *cluster) leader() *member {
	for _, m := range c.members() {
		if n := m.running(); n != nil && n.Leads() {
			return m
		}
	}
	return nil
}

// level returns the level that all running nodes have applied, or 0 if none runs.
func (c *cluster) level() uint64 {
	var levels []uint64
	for _, m := range c.members() {
		if n := m.running(); n != nil {
			levels = append(levels, n.Level())
		}
	}
	if len(levels) == 0 {
		return 0
	}
	return slices.Min(levels)
}

// whole returns nil if all members are ready, and each knows all others as voters that answer.
func (c *cluster) whole(ctx context.Context) error {
	members := c.members()
	for _, m := range members {
		n := m.running()
		if n == nil {
			return fmt.Errorf("%s does not run", m.Name)
		}
		if !n.Serves() {
			return fmt.Errorf("%s is not ready: %+v", m.Name, n.Status())
		}
		known := n.Members(ctx)
		if len(known) != len(members) {
			return fmt.Errorf("%s knows %d members instead of %d", m.Name, len(known), len(members))
		}
		for _, k := range known {
			if !k.Alive || !k.Voter {
				return fmt.Errorf("%s sees %s with alive=%t and voter=%t", m.Name, k.ID, k.Alive, k.Voter)
			}
		}
	}
	return nil
}

const (
	statusEvery = 100 * time.Millisecond
	digestEvery = 5 // statuses
	// A digest reads all cold data. That takes long, and would find each fault before a client can.
	coldDigestEvery = 40
)

// inspect shows the checker what the nodes have in memory, until ctx ends.
func (c *cluster) inspect(ctx context.Context) {
	for round := 0; sleep(ctx, statusEvery); round++ {
		for _, m := range c.members() {
			n := m.running()
			if n == nil {
				continue
			}
			// A node that was killed meanwhile runs on with a disk that does not count.
			if s := n.Status(); m.running() == n {
				c.checker.Status(s.ID, s.Term, s.Role == "leader")
				if s.Diverged || s.Disputed {
					c.trace.violate("replicas differ, or the audit is wrong: %s has diverged=%t and disputed=%t", m.Name, s.Diverged, s.Disputed)
				}
				if s.Dropped != "" && !c.scenario.Forgetful {
					c.trace.violate("a node believes that committed writes are lost: %s keeps %s", m.Name, s.Dropped)
				}
			}
			if round%digestEvery != 0 || len(c.scenario.Hosts) > 0 && round%coldDigestEvery != 0 {
				continue
			}
			if index, sum, err := n.Digest(); err == nil && m.running() == n {
				c.checker.Digest(m.Name, index, sum)
			}
		}
	}
}

// converged returns nil if all members are at the same index, with the same digest.
func (c *cluster) converged(context.Context) error {
	var indexes []uint64
	sums := map[string]bool{}
	for _, m := range c.members() {
		n := m.running()
		if n == nil {
			return fmt.Errorf("%s does not run", m.Name)
		}
		index, sum, err := n.Digest()
		if err != nil {
			return fmt.Errorf("%s has no digest: %w", m.Name, err)
		}
		c.checker.Digest(m.Name, index, sum)
		indexes, sums[sum] = append(indexes, index), true
	}
	if slices.Min(indexes) != slices.Max(indexes) {
		return fmt.Errorf("the members are at the indexes %v", indexes)
	}
	if len(sums) > 1 {
		return fmt.Errorf("the members differ at index %d", indexes[0])
	}
	return nil
}
