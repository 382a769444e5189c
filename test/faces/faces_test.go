//go:build servers

// Package faces drives a cluster with the clients that find
// the leader by themselves, through Sentinel's commands and through Cluster's.
package faces

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/random"
)

func addresses(c *cluster.Cluster) []string {
	var list []string
	for _, n := range c.Nodes {
		list = append(list, n.Redis)
	}
	return list
}

// clients make the two that find the leader.
var clients = map[string]func(c *cluster.Cluster) redis.UniversalClient{
	// Where the sentinel that it talks to is the node that is gone, this client
	// dials that MaxRetries+1 times, five dials each, before it asks another.
	"sentinel": func(c *cluster.Cluster) redis.UniversalClient {
		return redis.NewFailoverClient(&redis.FailoverOptions{
			MasterName: server.MasterName, SentinelAddrs: addresses(c),
			DialerRetryTimeout: random.Size(5*time.Millisecond, 0), // between those dials; 0 is its default
		})
	},
	// This client asks who owns the slots once a minute, or when a node says
	// MOVED; a node that is gone says nothing.
	"cluster": func(c *cluster.Cluster) redis.UniversalClient {
		return redis.NewClusterClient(&redis.ClusterOptions{
			Addrs: addresses(c), MaxRedirects: 10, ClusterStateReloadInterval: 500 * time.Millisecond,
			DialerRetryTimeout: random.Size(5*time.Millisecond, 0),
		})
	},
}

// TestLeaderAwareClients kills and stops the leader under each client.
func TestLeaderAwareClients(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"auto", "redirect"} {
		t.Run(mode, func(t *testing.T) { testLeaderAwareClients(t, mode) })
	}
}

func testLeaderAwareClients(t *testing.T, mode string) {
	for name, newClient := range clients {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, ctx := cluster.Start(t, 3, "--on-follower", mode), t.Context()
			client := newClient(c)
			defer client.Close()
			for round := range random.Size(2, 4) {
				leader := c.Settled()
				if err := client.Set(ctx, "k", round, 0).Err(); err != nil {
					t.Fatalf("round %d: %v", round, err)
				}
				if round%2 == 0 {
					leader.Kill()
				} else {
					leader.Stop()
				}
				began := time.Now()
				for i := 0; ; i++ {
					err := client.Set(ctx, fmt.Sprintf("%s:%d", name, round), i, 0).Err()
					if err == nil {
						break
					}
					if time.Since(began) > cluster.Patience {
						t.Fatalf("round %d: still %v", round, err)
					}
					time.Sleep(20 * time.Millisecond)
				}
				t.Logf("round %d: a write after %v", round, time.Since(began).Round(time.Millisecond))
				if got, err := client.Get(ctx, "k").Int(); err != nil || got != round {
					t.Errorf("round %d: k is %d, %v", round, got, err)
				}
				leader.Start()
			}
		})
	}
}

// TestSwitchMaster hears of a new leader as a Sentinel's client does.
func TestSwitchMaster(t *testing.T) {
	t.Parallel()
	c := cluster.Steady(t, 3)
	leader := c.Settled()
	other := c.Others(leader)[0].Client()
	defer other.Close()
	sub := other.Subscribe(t.Context(), "+switch-master")
	defer sub.Close()
	if _, err := sub.Receive(t.Context()); err != nil {
		t.Fatal(err)
	}
	leader.Kill()
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	m, err := sub.ReceiveMessage(ctx)
	if err != nil {
		t.Fatal(err)
	}
	from := server.MasterName + " " + strings.Replace(leader.Redis, ":", " ", 1) + " "
	to := strings.Replace(c.Leader().Redis, ":", " ", 1)
	if m.Payload != from+to {
		t.Errorf("%q, want %q", m.Payload, from+to)
	}
}

// TestTransferByDefault hands over the leadership under clients of each kind. None sees an
// error, and only a connection that has asked for the topology is redirected.
func TestTransferByDefault(t *testing.T) {
	t.Parallel()
	c, ctx := cluster.Steady(t, 3), t.Context()
	leader := c.Settled()
	plain, aware := leader.Client().Conn(), leader.Client().Conn()
	defer plain.Close()
	defer aware.Close()
	if err := aware.ClusterShards(ctx).Err(); err != nil {
		t.Fatal(err)
	}
	writers := map[string]redis.Cmdable{"plain": plain}
	for name, newClient := range clients {
		client := newClient(c)
		defer client.Close()
		writers[name] = client
	}
	write := func(want int64) {
		t.Helper()
		for name, w := range writers {
			got, err := w.Incr(ctx, name).Result()
			// At +switch-master go-redis closes its connections to the old leader, even under a command, and sends that again.
			resent := name == "sentinel" && want > 1 && got == want+1
			if err != nil || got != want && !resent {
				t.Errorf("%s: %d, %v, want %d", name, got, err, want)
			}
		}
	}
	write(1)
	if out, errs, status := cluster.Run(t, "transfer-leader", "--addr", leader.Redis); status != 0 {
		t.Fatal(out, errs)
	}
	moved := "MOVED 0 " + c.Settled().Redis
	write(2)
	if err := aware.Incr(ctx, "aware").Err(); err == nil || err.Error() != moved {
		t.Errorf("after CLUSTER SLOTS: %v, want %s", err, moved)
	}
}

// TestDemotionEndsConnections shows a plain client of a leader that redirects, and hands over.
func TestDemotionEndsConnections(t *testing.T) {
	t.Parallel()
	c := cluster.Steady(t, 3, "--on-follower", "redirect")
	leader := c.Settled()
	sub := leader.Client().Subscribe(t.Context(), "x")
	defer sub.Close()
	if _, err := sub.Receive(t.Context()); err != nil {
		t.Fatal(err)
	}
	conn := leader.Client().Conn()
	defer conn.Close()
	if err := conn.Set(t.Context(), "k", 1, 0).Err(); err != nil {
		t.Fatal(err)
	}
	if out, errs, status := cluster.Run(t, "transfer-leader", "--addr", leader.Redis); status != 0 {
		t.Fatal(out, errs)
	}
	c.Until("the connection is closed", 2*time.Minute, func(ctx context.Context) bool {
		err := conn.Ping(ctx).Err()
		var refused redis.Error
		return err != nil && !errors.As(err, &refused)
	})
	former := leader.Client()
	defer former.Close()
	var err error
	c.Until("the former leader knows its successor", cluster.Patience, func(ctx context.Context) bool {
		err = former.Set(ctx, "k", 2, 0).Err()
		return !redis.IsLoadingError(err)
	})
	if c.Leader() != c.Nodes[0] && (err == nil || !strings.HasPrefix(err.Error(), "MOVED 0 ")) {
		t.Errorf("a follower answered %v", err)
	}
}
