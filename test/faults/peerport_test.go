//go:build faults

package faults

import (
	"context"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/older"
	"github.com/trivetdb/trivet/transport"
)

// noPassword is in the log of a node that knows why it cannot join.
const noPassword = "a password, and this one has no" // "not" in older versions, "none" now

// TestVersionsWithPassword upgrades a cluster on loopback that has a password and no peer secret,
// with unchanged command lines. Its peer ports stay closed.
func TestVersionsWithPassword(t *testing.T) {
	older.EachRolling(t, func(t *testing.T, before older.Release) {
		old := before.Build(t, "cmd/trivet")
		l := &localCluster{t: t, c: cluster.New(t, "--bootstrap-expect", "3", "--on-follower", "forward"), passwords: map[*cluster.Node]string{}}
		a, b, c := l.add(old, "first"), l.add(old, "first"), l.add(old, "first")
		l.whole()
		closed := func(context.Context) bool { return !l.admits(a) && !l.admits(b) && !l.admits(c) }
		l.c.Until("the release closes its peer ports", cluster.Patience, closed)

		// The first node goes up and back. The second loses its disk, and joins the old ones.
		l.restart(a, func() { a.Program = "" })
		l.restart(a, func() { a.Program = old })
		l.restart(b, func() {
			if b.Program = ""; os.RemoveAll(b.Dir) != nil {
				t.Fatal("cannot remove", b.Dir)
			}
		})
		l.restart(a, func() { a.Program = "" })
		if l.admits(a) || !strings.Contains(l.get(a, "/metrics"), "\ntrivet_peer_port_open 0\n") {
			t.Error("while a member is old, the peer port admits strangers, or the metric says so")
		}
		l.restart(c, func() { c.Program = "" })
		l.c.Until("the peer ports close", cluster.Patience, closed)

		for _, n := range l.c.Nodes {
			l.restart(n, func() { l.setPassword(n, "second") })
			if l.admits(n) {
				t.Errorf("%s is open during a change of the password", n.Name)
			}
		}
		for _, program := range []string{old, ""} {
			stranger := l.add(program, "")
			l.c.Until("a node without the password is refused", cluster.Patience, func(context.Context) bool {
				log, _ := os.ReadFile(stranger.Log)
				return strings.Contains(string(log), noPassword)
			})
			stranger.Kill()
		}
	})
}

// A localCluster is nodes with passwords and without a peer secret.
type localCluster struct {
	t         *testing.T
	c         *cluster.Cluster
	passwords map[*cluster.Node]string
	count     int64 // of the writes so far
}

func (l *localCluster) add(program, password string) *cluster.Node {
	n := l.c.Add()
	n.Program = program
	n.Drop("--peer-secret")
	l.setPassword(n, password)
	n.Start()
	return n
}

func (l *localCluster) setPassword(n *cluster.Node, password string) {
	l.passwords[n] = password
	n.Arg("--password", password)
}

func (l *localCluster) restart(n *cluster.Node, change func()) {
	l.t.Helper()
	n.Stop()
	change()
	n.Start()
	l.whole()
}

// whole waits until every node is ready and votes, and checks that each has all earlier writes.
func (l *localCluster) whole() {
	l.t.Helper()
	for _, n := range l.c.Nodes {
		conn := redis.NewClient(&redis.Options{Addr: n.Redis, Password: l.passwords[n], MaxRetries: -1, DialerRetries: 1, ReadTimeout: cluster.Patience})
		defer conn.Close()
		l.c.Until(n.Name+" is ready and writes", cluster.Patience, func(ctx context.Context) bool {
			status, _ := conn.Do(ctx, "RAFT", "STATUS").Text()
			status = strings.ReplaceAll(status, " ", "")
			// The node itself is listed once more than the members.
			return strings.Count(status, `"voter":true`) == len(l.c.Nodes)+1 && !strings.Contains(status, `"alive":false`) &&
				strings.Contains(l.get(n, "/readyz"), "check passed") && conn.SAdd(ctx, "writes", l.count).Err() == nil
		})
		l.count++
		l.c.Until(n.Name+" has all writes", cluster.Patience, func(ctx context.Context) bool { return conn.SCard(ctx, "writes").Val() == l.count })
	}
}

// get returns the body of a page, or "" if the node does not answer.
func (l *localCluster) get(n *cluster.Node, path string) string {
	r, err := http.Get("http://" + n.HTTP + path)
	if err != nil {
		return ""
	}
	defer r.Body.Close()
	body, _ := io.ReadAll(r.Body)
	return string(body)
}

// admits reports whether a node's peer port accepts a process that knows no secret.
func (l *localCluster) admits(n *cluster.Node) bool {
	l.t.Helper()
	mux, err := transport.Listen(transport.TCP{}, "127.0.0.1:0", transport.Options{DialTimeout: cluster.Patience})
	if err != nil {
		l.t.Fatal(err)
	}
	defer mux.Close()
	admitted := false
	// On a busy machine, the node may hang up before it has read the hello.
	l.c.Until(n.Name+" admits or refuses a peer", cluster.Patience, func(ctx context.Context) bool {
		conn, err := mux.DialRaft(ctx, n.Peer, "")
		if admitted = err == nil; admitted {
			conn.Close()
		}
		return admitted || strings.Contains(err.Error(), "must know its password")
	})
	return admitted
}
