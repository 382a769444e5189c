package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/test/certs"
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
			ping := &rawConn{worker, t, "PING"} // the handshake is over when this is answered
			ping.ask("PING")
			ping.says("+PONG\r\n")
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
		until(t, "elements are counted as returned", func() bool { return m.metric("trivet_returned_elements_total") != "0" })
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
