package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/test/raw"
)

// nobody is an address that refuses connections.
const nobody = "127.0.0.1:1"

// A fakeNode answers commands from a table, and all others with an error.
type fakeNode struct {
	addr     string
	mu       sync.Mutex
	received []string // the commands that are in the table
}

// startFake starts a fakeNode. replies maps a command line to its raw reply.
func startFake(t *testing.T, replies map[string]string) *fakeNode {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	f := &fakeNode{addr: l.Addr().String()}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go f.serve(conn, replies)
		}
	}()
	return f
}

func (f *fakeNode) serve(conn net.Conn, replies map[string]string) {
	defer conn.Close()
	for r := raw.New(conn); ; {
		command, err := r.Receive()
		if err != nil {
			return
		}
		line := strings.Join(texts(command), " ")
		reply, ok := replies[line]
		if ok {
			f.mu.Lock()
			f.received = append(f.received, line)
			f.mu.Unlock()
		}
		io.WriteString(conn, cmp.Or(reply, "-ERR unknown command\r\n"))
	}
}

func (f *fakeNode) commands() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Join(f.received, ", ")
}

func bulk(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }

// TestDo skips a node that is down, and stops at one that replies with an error.
func TestDo(t *testing.T) {
	first := startFake(t, map[string]string{"GOOD": "+first\r\n", "BAD": "-ERR no\r\n"})
	second := startFake(t, map[string]string{"GOOD": "+second\r\n", "BAD": "+second\r\n"})
	c := &Client{Addresses: []string{nobody, first.addr, second.addr}}
	if reply, err := c.Do(t.Context(), "GOOD"); reply != "first" || err != nil {
		t.Errorf("got %q, %v", reply, err)
	}
	if _, err := c.Do(t.Context(), "BAD"); err == nil || err.Error() != "ERR no" {
		t.Errorf("got %v", err)
	}
	if got := second.commands(); got != "" {
		t.Errorf("the last node received %s", got)
	}
}

func TestRemoveMember(t *testing.T) {
	n := startFake(t, map[string]string{
		"RAFT REMOVE n1":     "-ERR not without YES: n1 is the leader\r\n",
		"RAFT REMOVE n1 YES": "+OK\r\n",
	})
	c := &Client{Addresses: []string{n.addr}}
	if _, err := c.RemoveMember(t.Context(), "n1", false); err == nil || err.Error() != "not without --yes: n1 is the leader" {
		t.Errorf("unconfirmed: %v", err)
	}
	if reply, err := c.RemoveMember(t.Context(), "n1", true); reply != "OK" || err != nil {
		t.Errorf("confirmed: %q, %v", reply, err)
	}
	if got := n.commands(); got != "RAFT REMOVE n1, RAFT REMOVE n1 YES" {
		t.Errorf("the node received %s", got)
	}
}

// TestEachMember reaches the answering node at the given address, not its advertised one.
func TestEachMember(t *testing.T) {
	other := startFake(t, map[string]string{"WHO": "+other\r\n"})
	status, err := json.Marshal(server.ClusterStatus{
		Node:    server.Status{Member: server.Member{ID: "b"}},
		Members: []server.Member{{ID: "a", Redis: other.addr}, {ID: "b", Redis: nobody}},
	})
	if err != nil {
		t.Fatal(err)
	}
	asked := startFake(t, map[string]string{"RAFT STATUS": bulk(string(status)), "WHO": "+asked\r\n"})
	_, got, err := EachMember(t.Context(), &Client{Addresses: []string{asked.addr}}, func(ctx context.Context, m Member) any {
		return m.Client.Do(ctx, "WHO").Val()
	})
	if err != nil || fmt.Sprint(got) != "[other asked]" {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestNodeThatIsLoadingIsSkipped(t *testing.T) {
	const loading = "-LOADING this node is catching up with the cluster\r\n"
	behind := startFake(t, map[string]string{"DBSIZE": loading, "RAFT BACKUP": loading})
	ready := startFake(t, map[string]string{"DBSIZE": ":0\r\n", "RAFT BACKUP": bulk("")})
	c := &Client{Addresses: []string{nobody, behind.addr, ready.addr}}
	conn, addr, err := c.Connect(t.Context())
	if err != nil || addr != ready.addr {
		t.Fatalf("connected to %s: %v", addr, err)
	}
	conn.Close()
	d, err := c.Backup(t.Context())
	if err != nil || ready.commands() != "DBSIZE, RAFT BACKUP" {
		t.Fatalf("the node that is ready got %s: %v", ready.commands(), err)
	}
	d.Close()
	c.Addresses = []string{behind.addr, nobody}
	if _, _, err := c.Connect(t.Context()); !isLoading(err) {
		t.Errorf("without another node: %v", err)
	}
}

func TestConnectWithoutDBSize(t *testing.T) {
	for reply, connects := range map[string]bool{
		"-ERR unknown command 'DBSIZE', with args beginning with: \r\n":       true, // rename-command
		"-NOPERM User ops has no permissions to run the 'dbsize' command\r\n": true,
		"-NOAUTH Authentication required.\r\n":                                false,
	} {
		c := &Client{Addresses: []string{startFake(t, map[string]string{"DBSIZE": reply}).addr}}
		conn, _, err := c.Connect(t.Context())
		if (err == nil) != connects {
			t.Errorf("after %q: %v", reply, err)
		}
		if err == nil {
			conn.Close()
		}
	}
}
