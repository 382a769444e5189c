package node

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/server"
)

// TestNodeStops has a node find damage while it runs: it says so, refuses
// reads and can be closed.
func TestNodeStops(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 1, nil)
		a := c.members[0]
		conn := a.client()
		if err := conn.Set(t.Context(), "k", "v", 0).Err(); err != nil {
			t.Fatal(err)
		}
		a.replica.Halt(fsm.ErrDamaged)
		select {
		case err := <-a.Fatal():
			if !errors.Is(err, fsm.ErrDamaged) {
				t.Errorf("fatal: %v", err)
			}
		case <-time.After(patience):
			t.Fatal("the node did not say that it cannot go on")
		}
		if err := conn.Get(t.Context(), "k").Err(); kindOf(err) != "loading" {
			t.Errorf("read: %v", err)
		}
		if _, err := a.Read(t.Context(), fsm.Request{Command: fsm.Lookup("GET"), Args: [][]byte{nil, []byte("k")}}, true); !errors.Is(err, server.ErrNoLeader) {
			t.Errorf("linearizable read: %v", err)
		}
		a.stop()
		a.start() // what is on the disk is sound
		c.settled()
		if got, err := a.client().Get(t.Context(), "k").Result(); got != "v" {
			t.Errorf("after a restart: %q, %v", got, err)
		}
	})
}

// TestDamagedDisk changes one entry or another in a stopped node's log.
func TestDamagedDisk(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	a := c.members[0]
	conn := a.client()
	for i := range 40 {
		if err := conn.Set(t.Context(), "k", fmt.Sprintf("value %02d to be found", i), 0).Err(); err != nil {
			t.Fatal(err)
		}
	}
	a.stop()
	segments, err := filepath.Glob(filepath.Join(a.conf.DataDir, "wal", "*.wal"))
	if err != nil || len(segments) != 1 {
		t.Fatalf("segments of the log: %v, %v", segments, err)
	}
	path := segments[0]
	sound, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < 40; i += 4 {
		value := fmt.Sprintf("value %02d to be found", i)
		damaged := bytes.ReplaceAll(sound, []byte(value), []byte(strings.Replace(value, "found", "fount", 1)))
		if err := os.WriteFile(path, damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(a.conf); !errors.Is(err, store.ErrDamaged) {
			t.Fatalf("%s: %v", value, err)
		}
	}
	if err := os.WriteFile(path, sound, 0o600); err != nil {
		t.Fatal(err)
	}
	a.start()
	c.settled()
	if got, err := a.client().Get(t.Context(), "k").Result(); got != "value 39 to be found" {
		t.Errorf("mended: %q, %v", got, err)
	}
}
