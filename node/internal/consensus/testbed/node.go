// Package testbed gives the tests of a node's parts what those are built on: a data directory and
// links to other nodes, on a machine of package virtual.
package testbed

import (
	"fmt"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/sim/virtual"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/transport"
)

// A Node is one process with an open data directory and peer port.
type Node struct {
	ID, Addr string
	Process  *virtual.Process
	Dir      *store.Dir
	Mux      *transport.Mux
	Router   *peer.Router
	Call     peer.Client
	Tasks    *task.Group
	Log      *slog.Logger // silent unless TRIVET_TEST_LOG is set
}

// Start begins a process on a machine. Handlers can be added to its Router at any time.
func Start(t testing.TB, m *virtual.Machine) *Node {
	t.Helper()
	n := &Node{Addr: m.Name + ":1", Process: m.Start(nil), Router: &peer.Router{}, Tasks: task.NewGroup(), Log: slog.New(slog.DiscardHandler)}
	if os.Getenv("TRIVET_TEST_LOG") != "" {
		n.Log = slog.New(slog.NewTextHandler(os.Stderr, nil)).With("on", m.Name)
	}
	var err error
	if n.Dir, err = store.Open(store.Options{Path: "/data", Name: m.Name, Host: n.Process.Host, Log: n.Log, NewestLevel: fsm.NewestLevel}); err != nil {
		t.Fatal(err)
	}
	n.ID = string(n.Dir.RaftID())
	n.Mux, err = transport.Listen(n.Process.Network, n.Addr, transport.Options{
		Logger: n.Log, Quick: n.Router.Inline,
		Admit: func(_ byte, _, id string) error {
			if id != "" && id != n.ID {
				return fmt.Errorf("this node is %s", n.ID)
			}
			return nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	n.Call = peer.NewClient(n.Mux)
	n.Mux.Serve(n.Router.Serve)
	return n
}

// Stop stops the tasks, calls closePart for what the test has opened, and closes the rest.
func (n *Node) Stop(closePart func()) {
	n.Tasks.Stop()
	closePart()
	n.Mux.Close()
	n.Dir.Close()
}

// Until waits for a condition, for two minutes of virtual time at most.
func Until(t testing.TB, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("timed out waiting for: " + what)
		}
	}
}
