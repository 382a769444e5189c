//go:build servers || faults

package faults

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
	clients "github.com/trivetdb/trivet/test/faults/load"
	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/test/raw"
)

var killsFlag = flag.Int("kills", random.Size(3, 20), "how many nodes TestUndelivered kills")

// TestUndelivered ends workers' connections in the middle of their pops, and kills the nodes that they are connected to,
// one after the other. Each accepted job reaches a worker or is left.
func TestUndelivered(t *testing.T) {
	together(t)
	c := cluster.Start(t, 3, "--on-follower", "forward", "--snapshot-bytes", "256kb")
	c.Leveled()
	config := clients.Config{Only: []string{"returned"}, Pause: random.Size(10*time.Millisecond, 2*time.Millisecond), Seed: random.New(t).Uint64()}
	for _, n := range c.Nodes {
		config.Addresses = append(config.Addresses, n.Redis)
	}
	l, err := clients.Start(config)
	if err != nil {
		t.Fatal(err)
	}
	work := func(long time.Duration) {
		_, before := l.Progress()
		c.Until("connections end in the middle of pops", cluster.Patience, func(context.Context) bool {
			_, ends := l.Progress()
			return ends >= before+3
		})
		time.Sleep(random.Size(0, long))
	}
	work(3 * time.Second)
	for i := range *killsFlag {
		n := c.Nodes[i%len(c.Nodes)]
		n.Kill()
		writes(c, c.Others(n)[0])
		n.Start()
		writes(c, n)
		work(100 * time.Millisecond) // workers connect to it
	}
	c.Settled()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	r, err := l.Stop(ctx)
	if err != nil {
		t.Error(err)
	}
	c.SameState()
	if r.Pops.Jobs == 0 {
		t.Error("no job was accepted")
	}
	fmt.Printf("%19s %6s %6s %6s %8s\n", "ends of connections", "kills", "jobs", "lost", "doubled")
	fmt.Printf("%19d %6d %6d %6d %8d\n", r.Pops.Ends, *killsFlag, r.Pops.Jobs, r.Pops.Lost, r.Pops.Doubled)
}

// writes waits until a node takes a write.
func writes(c *cluster.Cluster, n *cluster.Node) {
	client := n.Client()
	defer client.Close()
	c.Until("a write at "+n.Name, time.Minute, func(ctx context.Context) bool { return client.Incr(ctx, "writes").Err() == nil })
}

// undelivered are pops, and the elements that they leave of a b c d.
var undelivered = []struct{ pop, left string }{
	{"LPOP list", "b c d"},
	{"LPOP list 3", "d"},
	{"RPOP list 2", "a b"},
	{"RPOP list 4", ""},
	{"BLPOP list 0", "b c d"},
	{"BRPOP none list 0", "a b c"},
	{"LMPOP 1 list LEFT COUNT 2", "c d"},
	{"BLMPOP 0 2 none list RIGHT COUNT 3", "a"},
	{"ZPOPMIN zset 2", "c d"},
	{"ZPOPMAX zset", "a b c"},
	{"BZPOPMIN zset 0", "b c d"},
	{"BZPOPMAX zset 0", "a b c"},
	{"ZMPOP 1 zset MAX COUNT 4", ""},
	{"BZMPOP 0 1 zset MIN COUNT 2", "c d"},
	{"EVAL return(redis.call('ZPOPMIN',KEYS[1],2)) 1 zset", "c d"},
}

// TestReturns has the reply of each pop not arrive, and then the worker's connection or its node end. What was popped comes
// back to where it was. What had arrived over the same connection does not.
func TestReturns(t *testing.T) {
	together(t)
	c := cluster.Start(t, 3, "--on-follower", "forward")
	c.Leveled()
	own, other := c.Nodes[1], c.Nodes[0].Client()
	defer other.Close()
	for _, end := range []string{"connection", "node"} {
		var workers []*raw.Client
		for i, u := range undelivered {
			key := fmt.Sprint(end, i)
			abcd(t, other, u.pop, key)
			worker := raw.Connect(t, own.Redis)
			workers = append(workers, worker)
			worker.Do("RPUSH", end, key)
			if v := worker.Do("LPOP", end); v.Str != key {
				t.Fatalf("LPOP: %v", v)
			}
			clients.Vanish(worker.Conn.Conn)
			worker.Send(strings.Fields(strings.NewReplacer("list", key, "zset", key).Replace(u.pop)))
			c.Until(u.pop+" has popped", cluster.Patience, func(context.Context) bool { return elements(t, other, u.pop, key) == u.left })
		}
		if end == "node" {
			witnesses(t, other)
			told(t, c, own)
			own.Kill()
			own.Start()
		}
		for _, worker := range workers {
			// The worker's own FIN can be stuck behind the retransmissions of its request.
			if end == "connection" {
				kill := other.ClientKillByFilter(t.Context(), "ADDR", worker.LocalAddr().String(), "LADDR", own.Redis)
				if kill.Val() != 1 {
					t.Fatal(kill)
				}
			}
			worker.Close()
		}
		for i, deadline := 0, time.Now().Add(time.Minute); i < len(undelivered); {
			u := undelivered[i]
			got := elements(t, other, u.pop, fmt.Sprint(end, i))
			if got != "a b c d" && time.Now().Before(deadline) {
				time.Sleep(20 * time.Millisecond)
				continue
			}
			if got != "a b c d" {
				t.Errorf("%s, whose %s ended before the reply arrived: of a b c d there are %q", u.pop, end, got)
			}
			i++
		}
		if got := elements(t, other, "", end); got != "" {
			t.Errorf("after the end of a %s there is again what had been delivered: %s", end, got)
		}
	}
	c.SameState()
}

// witnesses makes the list that told pops from.
func witnesses(t *testing.T, c *redis.Client) {
	t.Helper()
	if err := c.RPush(t.Context(), "witnesses", slices.Repeat([]any{"w"}, 10)...).Err(); err != nil {
		t.Fatal(err)
	}
}

// told waits until a node has told the others of the replies to pops that have arrived by now. Nobody else may write.
// After a pop it tells, in a log entry of its own, of all that has arrived. The first such entry may have been on
// its way already.
func told(t *testing.T, c *cluster.Cluster, n *cluster.Node) {
	t.Helper()
	conn := n.Client()
	defer conn.Close()
	applied := func() uint64 {
		s, err := n.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return s.Node.Applied
	}
	for range 2 {
		c.Settled()
		before := applied()
		if err := conn.LPop(t.Context(), "witnesses").Err(); err != nil {
			t.Fatal(err)
		}
		c.Until(n.Name+" tells what has arrived", cluster.Patience, func(context.Context) bool { return applied() >= before+2 })
	}
}

// abcd makes what a pop is to find: a list or a sorted set of a b c d.
func abcd(t *testing.T, c *redis.Client, pop, key string) {
	t.Helper()
	for i, e := range []string{"a", "b", "c", "d"} {
		var err error
		if strings.Contains(pop, "zset") {
			err = c.ZAdd(t.Context(), key, redis.Z{Score: float64(i), Member: e}).Err()
		} else {
			err = c.RPush(t.Context(), key, e).Err()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// elements returns what is at a key, in order, or an error.
func elements(t *testing.T, c *redis.Client, pop, key string) string {
	t.Helper()
	read := c.LRange
	if strings.Contains(pop, "zset") {
		read = c.ZRange
	}
	found, err := read(t.Context(), key, 0, -1).Result()
	if err != nil {
		return err.Error()
	}
	return strings.Join(found, " ")
}

// A node that thaws does not deliver the jobs that the others have returned meanwhile. Its workers go on waiting.
func TestThawedWaiters(t *testing.T) {
	together(t)
	c := cluster.Start(t, 3)
	c.Leveled()
	leader := c.Settled()
	frozen := c.Others(leader)[0]
	worker, producer := raw.Connect(t, frozen.Redis), raw.Connect(t, leader.Redis)
	worker.Send([]string{"BLMOVE", "q", "taken", "LEFT", "LEFT", "0"})
	c.Until("the worker waits", cluster.Patience, func(context.Context) bool {
		return strings.Contains(producer.Do("INFO", "clients").Str, "\nblocked_clients:1")
	})
	frozen.Suspend()
	producer.Do("RPUSH", "q", "returned")
	if job := producer.Do("BLPOP", "q", "0"); len(job.Elems) != 2 {
		t.Fatalf("another worker gets %v", job)
	}
	frozen.Signal(syscall.SIGCONT)
	producer.Do("RPUSH", "q", "next")
	if job := worker.Receive().Str; job != "next" {
		t.Errorf("the worker gets %q", job)
	}
}
