package sim

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node"
	"github.com/trivetdb/trivet/node/internal/sim/virtual"
	"github.com/trivetdb/trivet/test/raw"
)

// foreignKey is written to copies only.
const foreignKey = "foreign"

func copyHost(m *member) string { return "copy-of-" + m.Name }

// copies restores volumes beside the cluster, as for staging: some or all of them, each copied and started at a moment
// of its own. They have the same secret and other addresses, and their --join names only one another.
func (f *fault) copies() {
	if !f.copying.TryLock() {
		return
	}
	defer f.copying.Unlock()
	originals := append([]*member{f.victim}, f.others[:f.rand.IntN(len(f.others)+1)]...)
	var join []string
	for _, m := range originals {
		f.world.Machine(copyHost(m))
		join = append(join, copyHost(m)+gossipPort)
	}
	f.lasts += 5 * time.Second // enough for some elections
	ctx, cancel := context.WithCancel(f.ctx)
	var running sync.WaitGroup
	for _, m := range originals {
		c := &clone{original: m, Machine: f.world.Machine(copyHost(m)), join: join}
		copied, started := between(f.rand, time.Millisecond, f.lasts/4), between(f.rand, time.Millisecond, f.lasts/4)
		r := fork(f.rand)
		running.Go(func() { c.run(ctx, copied, started) })
		running.Go(func() { c.use(ctx, r) })
	}
	f.hold(strings.Join(names(originals), ", ")+" have copies", cancel)
	running.Wait()
}

// A clone is a machine with a copy of a member's disk. Its node may do anything but affect the cluster.
type clone struct {
	*virtual.Machine
	original *member
	join     []string
}

// run copies the disk after a time, and after another keeps a node running on it until ctx ends.
func (c *clone) run(ctx context.Context, copied, started time.Duration) {
	if !sleep(ctx, copied) {
		return
	}
	c.RestoreDisk(c.original.CopyDisk())
	for pause := started; sleep(ctx, pause); pause = time.Second {
		c.original.cluster.trace.add(kindRun, c.Name, "has ended: %v", c.serve(ctx))
	}
}

func (c *clone) serve(ctx context.Context) error {
	p, config, own := c.Start(nil), c.original.config, baseConfig(c.Name)
	defer context.AfterFunc(ctx, p.Kill)()
	config.Redis, config.Classic, config.HTTP, config.Peer, config.Gossip, config.Join = own.Redis, own.Classic, own.HTTP, own.Peer, own.Gossip, c.join
	config.Host, config.Network, config.Log = p.Host, p.Network, slog.New(slog.DiscardHandler)
	n, err := node.Open(config)
	if err != nil {
		p.Kill()
		return err
	}
	select {
	case <-p.Ended():
	case err = <-n.Fatal():
	}
	p.Kill()
	n.Kill()
	return err
}

// use sends the copy what must never reach the cluster, until ctx ends.
func (c *clone) use(ctx context.Context, r *rand.Rand) {
	cluster := c.original.cluster
	for sleep(ctx, around(r, 300*time.Millisecond)) {
		conn, err := cluster.world.Dial(ctx, "tcp", c.Name+redisPort)
		if err != nil {
			continue
		}
		staging := &client{cluster: cluster, name: "staging", node: c.Name, conn: raw.New(conn)}
		writes := []command{{"SET", foreignKey, c.Name}}
		if r.IntN(4) == 0 {
			writes = append([]command{{"FLUSHALL"}}, writes...)
		}
		reply, _, err := staging.exchange(time.Second, writes)
		cluster.trace.add(kindCall, staging.name, "at %s: %s -> %s, %v", c.Name, writes, show(reply), err)
		staging.close()
	}
}

// originals look for the writes of copies in the cluster. The other workloads notice what it has lost.
type originals struct{}

func (o originals) work(ctx context.Context, c *client) {
	for c.think(ctx) {
		if reply, result := c.do(command{"GET", foreignKey}); result == done && !isNil(reply) {
			c.trace.violate("a copy affects the cluster: %s has a write that was sent to %s", c.node, show(reply))
		}
	}
}

func (o originals) check(c *client) {
	if reply, _ := c.insist("GET", foreignKey); !isNil(reply) {
		c.trace.violate("a copy affects the cluster: it has a write that was sent to %s", show(reply))
	}
}

func TestCopies(t *testing.T) {
	runUntil(t, "[SET foreign copy-of-a]] -> OK", (*scenario).onlyCopies)
}
