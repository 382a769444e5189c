//go:build redis

package redis

import (
	"context"
	"flag"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
)

var kills = flag.Int("kills", 3, "how often TestLinksSurviveKills kills the leader in each direction")

// keepCounting writes until it is stopped. Its commands show if one is lost or applied twice.
func keepCounting(t *testing.T, addr string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	c := goredis.NewClient(&goredis.Options{Addr: addr, MaxRetries: -1})
	var writer sync.WaitGroup
	writer.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
			_ = c.Eval(ctx, "redis.call('rpush', 'counted', redis.call('incr', 'count'))", nil).Err() // it fails during elections
		}
	})
	stop = func() {
		cancel()
		writer.Wait()
		c.Close()
	}
	t.Cleanup(stop)
	return stop
}

// service passes each connection to a random node that accepts it, as a Kubernetes Service does.
func service(t *testing.T, c *cluster.Cluster) (addr string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	var nodes []string
	for _, n := range c.Nodes {
		nodes = append(nodes, n.Redis)
	}
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		to.Close()
	}
	go func() {
		next := 0
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			var node net.Conn
			for last := next + len(nodes); node == nil && next < last; next++ {
				node, _ = net.Dial("tcp", nodes[next%len(nodes)])
			}
			if node == nil {
				client.Close()
				continue
			}
			go pass(node, client)
			go pass(client, node)
		}
	}()
	return l.Addr().String()
}

// killLeaders also waits for the replica after each kill, so that each one meets a running link.
func killLeaders(c *cluster.Cluster, caughtUp func()) {
	for range *kills {
		leader := c.Settled()
		leader.Kill()
		c.Leader()
		leader.Start()
		c.Settled()
		caughtUp()
	}
}

func TestLinksSurviveKills(t *testing.T) {
	c := cluster.Start(t, 3, "--on-follower", "forward", "--snapshot-bytes", "256kb") // so that starts stay short
	c.Leveled()
	addr, theirs := service(t, c), startRedis(t, noDelay, "repl-backlog-size 64mb")
	url := "redis://" + theirs.addr()

	trivet(t, 0, addr, "import", "--follow", url)
	stop := keepCounting(t, theirs.addr())
	killLeaders(c, func() { awaitCopy(c, theirs, dial(t, addr)) })
	stop()
	wantText(t, trivet(t, 0, addr, "verify", url), "3 keys, 0 different, 0 not compared")
	if full, resumed := theirs.info("sync_full"), theirs.info("sync_partial_ok"); full != "1" || resumed == "0" {
		t.Errorf("trivet has needed %s full syncs, and resumed %s times", full, resumed)
	}
	c.SameState()

	trivet(t, 0, addr, "cutover", url, "--reverse", addr)
	theirs = dial(t, theirs.addr())
	awaitCopy(c, dial(t, addr), theirs)
	theirs.must("CONFIG", "SET", "replica-read-only", "no")
	theirs.must("SET", "a full sync", "would delete this")
	stop = keepCounting(t, addr)
	killLeaders(c, func() { awaitCopy(c, dial(t, addr), theirs) })
	stop()
	if theirs.do("DEL", "a full sync").Int != 1 {
		t.Error("Redis has needed a full sync")
	}
	wantText(t, trivet(t, 0, addr, "verify", url), "3 keys, 0 different, 0 not compared")
	if info := dial(t, c.Settled().Redis).must("INFO", "replication"); !strings.Contains(info, "connected_slaves:2\r") {
		t.Errorf("Redis counts as a follower: %s", info)
	}
	c.SameState()
}
