//go:build faults

package faults

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/faults/clock"
	"github.com/trivetdb/trivet/test/faults/disk"
	clients "github.com/trivetdb/trivet/test/faults/load"
	"github.com/trivetdb/trivet/test/faults/network"
)

const (
	voters = 3 // nodes that are always there
	spares = 2 // that come and go

	// wholeTime is how long the cluster may take to become whole after a fault.
	wholeTime = 2 * time.Minute
)

// A lab is a cluster, each node on a host of its own, and clients on another host.
type lab struct {
	t       testing.TB
	net     *network.Network
	clients *network.Host
	http    http.Client
	cluster *cluster.Cluster
	nodes   []*node // voters, then spares, which do not run
	load    *clients.Load
	steps   []*hit // since the load began
	restart bool   // nodes that end by themselves, as a supervisor does
}

// A node is a process with a host, a clock and a disk.
type node struct {
	*cluster.Node
	host  *network.Host
	clock *clock.Clock
	disk  *disk.Disk // of one that is always there
}

// newLab starts a cluster.
func newLab(t testing.TB, seed uint64, bin string) *lab {
	t.Helper()
	t.TempDir() // the first call registers the removal of all, which has to follow the end of the nodes and disks
	net, err := network.New(seed, 1+voters+spares)
	if err != nil {
		t.Fatalf("these tests need root, /dev/net/tun and /dev/fuse: %v", err)
	}
	t.Cleanup(net.Close)
	l := &lab{t: t, net: net, clients: net.Hosts[0]}
	l.http = http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{DialContext: l.clients.Dial, DisableKeepAlives: true}}
	var unmount []func() error
	t.Cleanup(func() { // after the nodes have ended
		for _, f := range unmount {
			if err := f(); err != nil {
				t.Error(err)
			}
		}
	})
	l.cluster = cluster.Of(t, bin, "--on-follower", "forward", "--protected-mode", "no")
	l.cluster.Dial = l.clients.Dial
	var join []string
	for _, h := range net.Hosts[1 : 1+voters] {
		join = append(join, h.IP.String()+":7946")
	}
	logs := logsDir(t)
	for i, h := range net.Hosts[1:] {
		n := &node{Node: l.cluster.AddAt(h.IP.String(), "--join", strings.Join(join, ",")), host: h}
		n.Log = filepath.Join(logs, n.Name+".log")
		if n.clock, err = clock.New(filepath.Join(t.TempDir(), "clock")); err != nil {
			t.Fatal(err)
		}
		n.Through = slices.Concat(h.Through(), []string{"env", n.clock.Variable()})
		l.nodes = append(l.nodes, n)
		if i < voters {
			if n.disk, err = disk.Mount(t.TempDir()); err != nil {
				t.Fatalf("%v; these tests need root and /dev/fuse", err)
			}
			unmount = append(unmount, n.disk.Close)
			n.Dir = n.disk.Path()
			n.Start("--data", n.Dir, "--bootstrap-expect", fmt.Sprint(voters))
		}
	}
	if err := l.whole(wholeTime); err != nil {
		t.Fatal(err)
	}
	return l
}

// build makes a program for the faults. One whose clock can be moved has to be compiled from scratch.
func build(t *testing.T, faults []fault) string {
	t.Helper()
	if !slices.ContainsFunc(faults, func(f fault) bool { return f.of == clocks }) {
		return cluster.Binary(t)
	}
	overlay, err := clock.Overlay(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return cluster.Build(t, "-overlay", overlay)
}

// logsDir makes a directory for the nodes' logs, which stays if the test fails.
func logsDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "trivet-faults-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the nodes' logs are in %s", dir)
			return
		}
		os.RemoveAll(dir)
	})
	return dir
}

// whole waits until each node that is always there is ready, and takes a write, and all of them vote.
func (l *lab) whole(within time.Duration) error {
	end := time.Now().Add(within)
	for {
		err := l.notWhole()
		if err == nil || errors.Is(err, errEnded) || time.Now().After(end) {
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
}

var errEnded = errors.New("has ended by itself")

// notWhole says what is missing.
func (l *lab) notWhole() error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	for _, n := range l.nodes[:voters] {
		if !n.Running() && !l.restart {
			return fmt.Errorf("%s %w: %s", n.Name, errEnded, n.Ended())
		}
		if !n.Running() {
			l.t.Logf("%s %v: %s", n.Name, errEnded, n.Ended())
			n.Start()
		}
		if err := l.ready(ctx, n); err != nil {
			return fmt.Errorf("%s is not ready: %w", n.Name, err)
		}
		conn := n.Client()
		err := conn.Incr(ctx, "whole:"+n.Name).Err()
		conn.Close()
		if err != nil {
			return fmt.Errorf("%s takes no write: %w", n.Name, err)
		}
	}
	s, err := l.nodes[0].Status(ctx)
	if err != nil {
		return err
	}
	for _, m := range s.Members {
		if !m.Alive || !m.Voter {
			return fmt.Errorf("%s of %d members: alive %v, voter %v", m.Name, len(s.Members), m.Alive, m.Voter)
		}
	}
	if len(s.Members) != voters {
		return fmt.Errorf("%d members, not %d", len(s.Members), voters)
	}
	return nil
}

// ready asks a node whether it is.
func (l *lab) ready(ctx context.Context, n *node) error {
	r, err := http.NewRequestWithContext(ctx, "GET", "http://"+n.HTTP+"/readyz", nil)
	if err != nil {
		return err
	}
	reply, err := l.http.Do(r)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	if err == nil && reply.StatusCode != http.StatusOK {
		err = errors.New(strings.TrimSpace(string(body)))
	}
	return err
}

// leader waits for a node that leads.
func (l *lab) leader() (*node, error) {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		for _, n := range l.nodes {
			if !n.Running() {
				continue
			}
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
			s, err := n.Status(ctx)
			cancel()
			if err == nil && s.Node.Role == "leader" {
				return n, nil
			}
		}
	}
	return nil, errors.New("no node leads for a minute")
}

func (l *lab) startLoad(seed uint64) {
	l.t.Helper()
	config := clients.Config{Dial: l.clients.Dial, Seed: seed, Pause: *pauseFlag, Log: l.t.Logf, Clocks: 2 * time.Second}
	for _, n := range l.nodes[:voters] {
		config.Addresses = append(config.Addresses, n.Redis)
	}
	var err error
	if l.load, err = clients.Start(config); err != nil {
		l.t.Fatal(err)
	}
	l.steps = nil
}

// stopLoad checks what clients saw, and that all nodes hold the same.
func (l *lab) stopLoad(table *table) {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	report, err := l.load.Stop(ctx)
	table.add(l.steps, report)
	if err != nil {
		l.t.Errorf("clients saw what may not be: %v", err)
	}
	l.cluster.SameState()
}
