//go:build servers

package wire

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"
)

// A talker sends a command, and returns all that arrives up to a line that begins with last. Either may be empty.
type talker func(command, last string) string

// talk connects to database 13.
func talk(t *testing.T, addr string) talker {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	lines := bufio.NewScanner(conn)
	say := func(command, last string) (all string) {
		conn.SetDeadline(time.Now().Add(time.Minute))
		if command != "" {
			fmt.Fprintf(conn, "%s\r\n", command)
		}
		for last != "" && lines.Scan() {
			if all += lines.Text() + " "; strings.HasPrefix(lines.Text(), last) {
				return all
			}
		}
		if last != "" {
			t.Fatalf("%s: got %q, %v", command, all, lines.Err())
		}
		return ""
	}
	say("SELECT 13", "+")
	return say
}

// A race counts the replies that differ from those of Redis.
type race map[string]int

func (r race) expect(got, text string, want bool, what string) {
	if strings.Contains(got, text) != want {
		r[what]++
	}
}

// inTime repeats a round until it has been quick enough n times. In a slow round, a node may have stopped
// waiting for blocked clients, so the round's wrong replies do not count.
func (r race) inTime(t *testing.T, n int, round func(i int, r race) time.Duration) {
	for i, slow := 0, 0; i < n; {
		wrong := race{}
		if round(i, wrong) < 50*time.Millisecond {
			for what, times := range wrong {
				r[what] += times
			}
			i++
		} else if slow++; slow == 1000 {
			t.Fatalf("%d rounds were too slow to check, and only %d were not", slow, i)
		}
	}
}

// onEachPair runs a test for clients at the leader and at a follower, with a writer at either.
func onEachPair(t *testing.T, test func(t *testing.T, r race, addr string, writer talker)) {
	leader, follower, _ := roles(t)
	nodes := map[string]string{"leader": leader.Redis, "follower": follower.Redis}
	for name, addr := range nodes {
		for writers, other := range nodes {
			t.Run(name+"/"+writers, func(t *testing.T) {
				writer, wrong := talk(t, other), race{}
				defer writer("FLUSHDB", "+")
				if test(t, wrong, addr, writer); len(wrong) > 0 {
					t.Errorf("wrong replies: %v", wrong)
				}
			})
		}
	}
}

// A write is answered before a follower has applied it, which no later command may show.
func TestLocalCommandsFollowWrites(t *testing.T) {
	onEachPair(t, func(t *testing.T, r race, addr string, writer talker) {
		reader := talk(t, addr)
		reader("HELLO 3\r\nCLIENT READS LINEARIZABLE\r\nCLIENT TRACKING ON\r\nPING", "+PONG")
		for i := range 60 {
			writer("PUBLISH applied early", ":")
			reader("SUBSCRIBE applied", ":")
			writer("PUBLISH applied counted", ":")
			got := reader("UNSUBSCRIBE applied", ":")
			r.expect(got, "early", false, "SUBSCRIBE")
			r.expect(got, "counted", true, "UNSUBSCRIBE")

			writer(fmt.Sprintf("SET k%d 1", i), "+")
			r.expect(writer("INFO keyspace\r\nPING", "+PONG"), fmt.Sprintf("db13:keys=%d,", i+1), true, "INFO")
			writer(fmt.Sprintf("SET k%d 1\r\nDEL k%d", i+1, i+1), ":")

			for command, reply := range map[string]string{"PING": "+PONG", "ECHO said": "said", "CLIENT ID": ":"} {
				reader("EXISTS k0", ":")
				writer("SET k0 1", "+")
				r.expect(reader(command, reply), "invalidate", true, command)
			}
		}
	})
}

// block sends a blocking command, and waits until the node has so many blocked clients.
func block(client, observer talker, command string, blocked int) {
	client(command, "")
	for want := fmt.Sprintf("node_blocked_clients:%d ", blocked); !strings.Contains(observer("INFO clients\r\nPING", "+PONG"), want); {
	}
}

// The clients of a node that one push wakes get its elements in the order in which they came.
func TestBlockedInOrder(t *testing.T) {
	onEachPair(t, func(t *testing.T, r race, addr string, writer talker) {
		observer := talk(t, addr)
		var clients []talker
		for range 5 {
			clients = append(clients, talk(t, addr))
		}
		r.inTime(t, 60, func(round int, r race) time.Duration {
			waiting, push := clients[:2+round%4], "RPUSH q"
			for i, c := range waiting {
				block(c, observer, "BLPOP q 0", i+1)
				push += fmt.Sprint(" job", i)
			}
			began := time.Now()
			writer(push, ":")
			for i, c := range waiting {
				r.expect(c("", "job"), fmt.Sprint("job", i), true, "BLPOP")
			}
			return time.Since(began)
		})
	})
}

// What blocked clients move is at its last destination when the client that pushed it looks.
func TestPushedElementsHaveMoved(t *testing.T) {
	onEachPair(t, func(t *testing.T, r race, addr string, writer talker) {
		observer := talk(t, addr)
		clients := []talker{talk(t, addr), talk(t, addr), talk(t, addr)}
		commands := []string{"BLMOVE k0 k1 LEFT LEFT 0", "BRPOPLPUSH k1 k2 0", "BLPOP k2 0"}
		writer("CLIENT READS LINEARIZABLE", "+")
		r.inTime(t, 36, func(round int, r race) time.Duration {
			n := 1 + round%3
			for i := range n {
				block(clients[i], observer, commands[i], i+1)
			}
			observer("BLPOP nothing 0.001", "*-1") // the leader hears of it after the others
			writer([]string{"RPUSH k0 job", "MULTI\r\nRPUSH k0 job\r\nEXEC"}[round/3%2], ":")
			look := []string{"LLEN %s", "EXPIRE %s 1000"}[round/6%2]
			began := time.Now()
			got := writer(fmt.Sprintf(look, fmt.Sprint("k", min(n, 2))), ":")
			took := time.Since(began)
			r.expect(got, ":1", n < 3, fmt.Sprint(look, " behind ", n))
			for i := range n {
				clients[i]("", "job")
			}
			writer("DEL k1 k2", ":")
			return took
		})
	})
}

// An invalidation follows the reply to the command that caused it, even if that was blocked.
func TestInvalidationFollowsBlockedReply(t *testing.T) {
	onEachPair(t, func(t *testing.T, r race, addr string, writer talker) {
		client, observer := talk(t, addr), talk(t, addr)
		client("HELLO 3\r\nCLIENT TRACKING ON\r\nPING", "+PONG")
		for range 10 {
			client("LLEN y", ":")
			block(client, observer, "BLMOVE x y LEFT LEFT 0", 1)
			writer("RPUSH x job", ":")
			r.expect(client("", "job"), "invalidate", false, "before the reply")
			r.expect(client("PING", "+PONG"), "invalidate", true, "after the reply")
		}
	})
}
