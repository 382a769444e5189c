//go:build redis

package move

import (
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/reference"
)

// movedIn returns a cluster of three that has taken over from a Redis, and a follower that the sides do not name.
func movedIn(t *testing.T) (ours, theirs *side, other *cluster.Node) {
	c := cluster.Start(t, 3, "--on-follower", "forward")
	leader := c.Settled()
	at := &server{leader.Redis, leader.Client(), true, leader.Kill, leader.Log}
	t.Cleanup(func() { at.client.Close() })
	ours, theirs = &side{server: at, all: []*server{at}, shards: []*server{at}}, start(t, reference.Setup{}, primary)
	trivet(t, at, "import", "--follow", theirs.url()).want(t, 0)
	trivet(t, at, "cutover", theirs.url(), "--reverse", at.addr).want(t, 0)
	other = c.Others(leader)[0]
	t.Cleanup(func() { other.Signal(syscall.SIGCONT) })
	return ours, theirs, other
}

// The clients of a node that misses the pause would get READONLY, and stay there.
func TestCutoverNeedsEveryRunningNode(t *testing.T) {
	t.Parallel()
	ours, theirs, other := movedIn(t)
	other.Suspend()
	trivet(t, ours.server, "cutover", theirs.url(), "--back").want(t, 1, "1 node", "undone")
	trivet(t, ours.server, "cutover", theirs.url(), "--back", "--force").want(t, 0, "Jobs may be lost", "1 node")

	trivet(t, ours.server, "cutover", theirs.url(), "--reverse", ours.addr).want(t, 0)
	other.Kill() // so it has no clients
	trivet(t, ours.server, "cutover", theirs.url(), "--back").want(t, 0)
}

// The node has the pause, and misses the rest. Its clients must not get READONLY, whatever they send and whenever it is back.
func TestNodeThatStallsInACutoverDisconnectsItsClients(t *testing.T) {
	t.Parallel()
	ours, theirs, other := movedIn(t)
	requests := []string{"RPUSH q job", "BRPOP q 0", "MULTI\r\nZADD z 1 job\r\nEXEC", `EVAL "return redis.call('RPUSH', 'q', 'job')" 0`}
	for _, stall := range []time.Duration{0, 4 * time.Second} {
		var clients []net.Conn
		for range 2 * len(requests) {
			client, err := net.Dial("tcp", other.Redis)
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			client.SetDeadline(time.Now().Add(cluster.Patience))
			fmt.Fprint(client, "PING\r\n")
			if _, err := io.ReadFull(client, make([]byte, len("+PONG\r\n"))); err != nil {
				t.Fatal(err)
			}
			clients = append(clients, client)
		}
		trivet(t, ours.server, "cutover", theirs.url(), "--back", "--switch", fmt.Sprintf("kill -STOP %d; sleep %v", other.PID(), stall.Seconds())).want(t, 0)
		for i, client := range clients {
			if i == len(requests) {
				other.Signal(syscall.SIGCONT)
			}
			fmt.Fprint(client, requests[i%len(requests)], "\r\n")
		}
		for i, client := range clients {
			if got, err := io.ReadAll(client); os.IsTimeout(err) || strings.Contains(string(got), "READONLY") {
				t.Fatalf("after a stall of %v, %q got %q, %v", stall, requests[i%len(requests)], got, err)
			}
		}
		trivet(t, ours.server, "cutover", theirs.url(), "--reverse", ours.addr).want(t, 0)
	}
}
