package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/test/certs"
	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/test/raw"
)

// TestUndelivered has workers die between a pop and its reply: no job may be lost, and none be
// in its list twice.
func TestUndelivered(t *testing.T) {
	t.Parallel()
	t.Run("plain", func(t *testing.T) { testUndelivered(t, nil, nil) })
	t.Run("TLS", func(t *testing.T) {
		authority, dir := certs.New(t), t.TempDir()
		authority.Issue(t, dir)
		secure := authority.Client(t, dir)
		secure.ServerName = "127.0.0.1"
		testUndelivered(t, func(conf *Config) { conf.TLS = certificate(dir) }, secure)
	})
}

func testUndelivered(t *testing.T, change func(*Config), secure *tls.Config) {
	t.Parallel()
	c := startCluster(t, 3, change)
	leader := c.settled()
	ctx := context.Background()
	for _, m := range c.members {
		jobs := make([]any, 50)
		want := make([]string, 0, len(jobs))
		for i := range jobs {
			jobs[i] = fmt.Sprint(i)
			want = append(want, fmt.Sprint(i))
		}
		slices.Sort(want)
		conn := redis.NewClient(&redis.Options{Addr: m.Addr(), TLSConfig: secure, PoolSize: 1, ReadTimeout: patience, MaxRetries: -1})
		defer conn.Close()
		if err := conn.RPush(ctx, "jobs", jobs...).Err(); err != nil {
			t.Fatal(err)
		}
		for i := range 30 {
			socket, err := net.Dial("tcp", m.Addr())
			if err != nil {
				t.Fatal(err)
			}
			worker := socket
			if secure != nil {
				worker = tls.Client(socket, secure)
			}
			if i%2 == 0 {
				socket.(*net.TCPConn).SetLinger(0)
			}
			raw.NewClient(t, worker).Ask("PING\r\n", "+PONG\r\n") // the handshake is then over
			// However slow this test is, no reply comes before the connection is closed.
			release := leader.stopProposing()
			fmt.Fprintf(worker, "%s\r\n", []string{"LPOP jobs 3", "BLPOP jobs 0", "RPOP jobs", "BRPOP none jobs 0", "BLMPOP 0 1 jobs LEFT COUNT 2"}[i%5])
			socket.Close()
			release()
		}
		last := redis.NewClient(conn.Options()) // it is accepted after all workers
		defer last.Close()
		until(t, "the sessions of the workers have ended", func() bool {
			return strings.Contains(last.Info(ctx, "clients").Val(), "\r\nnode_connected_clients:2\r\n")
		})
		until(t, "all jobs are in their list again", func() bool {
			got, err := conn.LRange(ctx, "jobs", 0, -1).Result()
			slices.Sort(got) // others may have popped between a pop and its return
			return err == nil && slices.Equal(got, want)
		})
		untilScraped(t, "elements are counted as returned", func() bool { return m.metric("trivet_returned_elements_total") != "0" })
		conn.Del(ctx, "jobs")
	}
	c.sameState()
}

// TestLostNode loses nodes whose clients may not have got what they popped.
func TestLostNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		ctx := context.Background()
		conn := leader.client()
		defer conn.Close()
		for _, again := range []bool{true, false} {
			lost := c.others(leader)[0]
			conn.RPush(ctx, "jobs", "a", "b")
			var g fsm.Group
			g.AddPop(1<<40, fsm.Lookup("LPOP"), [][]byte{nil, []byte("jobs")}, nil)
			if replies, _, err := lost.Write(ctx, 0, &g); err != nil || replies[0].Str != "a" {
				t.Fatal(replies, err)
			}
			never(t, "the element returns while its node lives", 700*time.Millisecond, func() bool { return conn.LLen(ctx, "jobs").Val() != 1 })
			lost.kill()
			if again {
				lost.start()
			}
			until(t, "the element is in its list again", func() bool {
				got := conn.LRange(ctx, "jobs", 0, -1).Val()
				return slices.Equal(got, []string{"a", "b"})
			})
			conn.Del(ctx, "jobs")
		}
	})
}

// BenchmarkDelivery measures the time from a pop to its confirmation, with a client that then
// sends nothing.
func BenchmarkDelivery(b *testing.B) {
	c := startCluster(b, 3, nil)
	m := c.settled()
	ctx := context.Background()
	worker, err := net.Dial("tcp", m.Addr())
	if err != nil {
		b.Fatal(err)
	}
	defer worker.Close()
	conn := m.client()
	defer conn.Close()
	reply := make([]byte, 100)
	for b.Loop() {
		conn.RPush(ctx, "jobs", "job")
		fmt.Fprint(worker, "LPOP jobs\r\n")
		for got := 0; got < len("$3\r\njob\r\n"); {
			n, err := worker.Read(reply)
			if err != nil {
				b.Fatal(err)
			}
			got += n
		}
		for waits := 1; waits > 0; time.Sleep(time.Millisecond) {
			m.replica.View(func(s *fsm.State) { waits = len(s.Undelivered()) })
		}
	}
}

// TestExecReplies has a session leave the replies alone that the state keeps.
func TestExecReplies(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		conn := c.settled().client()
		defer conn.Close()
		_, err := conn.TxPipelined(t.Context(), func(p redis.Pipeliner) error {
			return p.Eval(t.Context(), "return {'a', {'b', 'c'}}", []string{"k"}).Err()
		})
		if err != nil {
			t.Fatal(err)
		}
		c.sameState()
	})
}

// TestMaintenanceDoublesNothing has a worker take jobs without a pause while an operator works on
// the cluster. No node fails, so each job is taken once or is still in the list.
func TestMaintenanceDoublesNothing(t *testing.T) {
	t.Parallel()
	for name, maintain := range map[string]func(c *cluster, own *member) error{
		"restart": func(_ *cluster, own *member) error {
			own.stop()
			own.start()
			return nil
		},
		"transfer": func(c *cluster, own *member) error { return own.Transfer(c.t.Context(), "") },
		"removal": func(c *cluster, own *member) error {
			err := c.others(own)[0].remove(own, true)
			time.Sleep(time.Second)
			own.stop()
			own.start()
			until(c.t, "the node is a voter again", func() bool { return own.status.self().Voter })
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				c := startCluster(t, 3, nil)
				for round := range random.Size(4, 40) {
					own := c.settled()
					if round%2 == 1 {
						own = c.others(own)[0]
					}
					popDuring(c, own, func() error { return maintain(c, own) })
				}
			})
		})
	}
}

// popDuring takes jobs at one node while something happens, and then counts them.
func popDuring(c *cluster, own *member, happen func() error) {
	const jobs = 2000
	ctx, other := c.t.Context(), c.others(own)[0]
	until(c.t, "pops are tracked", func() bool { return own.Level() >= fsm.LevelAnswers })
	other.must("DEL", "jobs")
	other.must(append([]any{"RPUSH", "jobs"}, slices.Repeat([]any{"job"}, jobs)...)...)
	worker := own.client()
	defer worker.Close()
	var taken atomic.Int64
	var stop atomic.Bool
	var working sync.WaitGroup
	working.Go(func() {
		for !stop.Load() && worker.LPop(ctx, "jobs").Err() == nil {
			taken.Add(1)
			time.Sleep(time.Millisecond)
		}
	})
	until(c.t, "the worker is busy", func() bool { return taken.Load() >= 20 })
	err := happen()
	stop.Store(true)
	if working.Wait(); err != nil {
		c.t.Fatal(err)
	}
	leader := c.settled()
	until(c.t, "every pop is settled", func() (settled bool) {
		leader.replica.View(func(s *fsm.State) { settled = len(s.Undelivered()) == 0 })
		return settled
	})
	if left := leader.must("LLEN", "jobs").(int64); taken.Load()+left != jobs {
		c.t.Errorf("of %d jobs %d were taken, and %d are left", jobs, taken.Load(), left)
	}
}

// TestRemovedNodeMayStillReport removes a node that has a pop under way. The leader gives it time to
// report the delivery, and returns the element if it does not.
func TestRemovedNodeMayStillReport(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		removed := c.others(leader)[0]
		leader.must("RPUSH", "jobs", "a")
		var g fsm.Group
		g.AddPop(1<<40, fsm.Lookup("LPOP"), [][]byte{nil, []byte("jobs")}, nil)
		if _, _, err := removed.Write(t.Context(), 0, &g); err != nil {
			t.Fatal(err)
		}
		if err := leader.remove(removed, true); err != nil {
			t.Fatal(err)
		}
		returned := func() bool { return leader.must("LLEN", "jobs") == int64(1) }
		never(t, "the element returns while the node may still report its delivery", 2*time.Second, returned)
		until(t, "the element returns", returned)
	})
}
