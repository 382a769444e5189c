//go:build redis

package move

import (
	"context"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/reference"
)

// movedIn returns a cluster of three that has taken over from a Redis, and a follower that the sides do not name.
func movedIn(t *testing.T) (ours, theirs *side, other *cluster.Node) {
	c := cluster.Start(t, 3, "--on-follower", "forward")
	leader := c.Settled()
	at := &server{leader.Redis, leader.Client(), true, leader.Kill}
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

func TestCutoverNoticesANodeThatStallsMeanwhile(t *testing.T) {
	t.Parallel()
	ours, theirs, other := movedIn(t)
	worker := other.Client()
	defer worker.Close()
	held := worker.Conn()
	if err := held.ClientSetName(t.Context(), "worker").Err(); err != nil {
		t.Fatal(err)
	}
	stall := "kill -STOP " + strconv.Itoa(other.PID())
	trivet(t, ours.server, "cutover", theirs.url(), "--back", "--switch", stall).want(t, 1, "1 node", "--finish")
	other.Signal(syscall.SIGCONT)
	reference.Until(t, "the node answers", func(context.Context) bool { return worker.Ping(t.Context()).Err() == nil })
	trivet(t, ours.server, "cutover", theirs.url(), "--back", "--finish").want(t, 0)
	if list := worker.ClientList(t.Context()).Val(); list == "" || strings.Contains(list, "name=worker") {
		t.Errorf("the clients are %q", list)
	}
}
