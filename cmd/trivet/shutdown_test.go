//go:build unix

package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/test/cluster"
)

// TestShutdown stops a node by a client's command: the process ends as after a
// SIGTERM. systemd hears of both its start and its end.
func TestShutdown(t *testing.T) {
	n := cluster.New(t).Add()
	systemd, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(t.TempDir(), "notify"), Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	t.Setenv("NOTIFY_SOCKET", systemd.LocalAddr().String())
	ended := make(chan error, 1)
	go func() { ended <- run(context.Background(), args(n), io.Discard) }()
	c := admin.Dialer{}.Open(n.Redis)
	defer c.Close()
	for end := time.Now().Add(2 * time.Minute); c.Set(t.Context(), "k", "v", 0).Err() != nil; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the node serves no writes")
		}
	}
	c.Shutdown(t.Context()) // has no reply
	select {
	case err := <-ended:
		if err != nil {
			t.Errorf("serve: %v", err)
		}
	case <-time.After(2 * time.Minute):
		t.Fatal("the process goes on")
	}
	systemd.SetReadDeadline(time.Now().Add(cluster.Patience))
	for _, want := range []string{"READY=1", "STOPPING=1"} {
		heard := make([]byte, 100)
		if size, err := systemd.Read(heard); string(heard[:size]) != want {
			t.Errorf("systemd heard %q, %v, not %s", heard[:size], err, want)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if err := c.Ping(ctx).Err(); err == nil {
		t.Error("the node still answers")
	}
}

// TestStopWithoutMajority stops a node whose client waits for an answer that cannot come: it waits with it for a while,
// and ends as it was told to.
func TestStopWithoutMajority(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, 3, "--on-follower", "forward")
	n := c.Others(c.Settled())[0]
	conn, err := net.Dial("tcp", n.Redis)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	for _, other := range c.Others(n) {
		other.Suspend() // the leader gets the write, and says nothing
	}
	io.WriteString(conn, "SET k v\r\n")
	if code := n.Stop(); code != 0 {
		t.Errorf("exit status %d", code)
	}
	if answer, _ := io.ReadAll(conn); strings.HasPrefix(string(answer), "+") {
		t.Errorf("a write without a majority is answered %q", answer)
	}
}

// TestStopWhileOpening stops a process that waits for its name to be known: it is
// alive, not ready, and ends without the name.
func TestStopWhileOpening(t *testing.T) {
	t.Parallel()
	c := cluster.New(t)
	n := c.Add("--bootstrap-expect", "1", "--advertise", "nowhere..invalid") // no resolver asks a server for such a name
	n.Start()
	status := func(page string) int {
		r, err := http.Get("http://" + n.HTTP + page)
		if err != nil {
			return 0
		}
		r.Body.Close()
		return r.StatusCode
	}
	c.Until("it waits", time.Minute, func(context.Context) bool {
		log, _ := os.ReadFile(n.Log)
		return strings.Contains(string(log), "gossip is waiting for a name to resolve")
	})
	if live, ready := status("/livez"), status("/readyz"); live != http.StatusOK || ready != http.StatusServiceUnavailable {
		t.Errorf("/livez %d, /readyz %d", live, ready)
	}
	if code := n.Stop(); code != 0 || !logged(n, "stopping before the node was open") {
		t.Errorf("exit status %d, or it did not stop while it waited", code)
	}
}
