//go:build faults

package faults

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sys/unix"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/internal/confine"
	"github.com/trivetdb/trivet/test/random"
)

// A volume is a file system of its own, of a few hundred megabytes.
type volume struct {
	t   *testing.T
	dir string
}

// newVolume makes and mounts one.
func newVolume(t *testing.T, megabytes int) *volume {
	t.Helper()
	if os.Geteuid() != 0 {
		if os.Getenv("CI") != "" {
			t.Fatal("only root can mount a file system, and with CI set this test must run")
		}
		t.Skip("only root can mount a file system: run this as root")
	}
	return &volume{t, confine.NewVolume(t, megabytes).Dir}
}

// data is where a node is to store what it has.
func (v *volume) data() string { return filepath.Join(v.dir, "data") }

func (v *volume) filler() string { return filepath.Join(v.dir, "filler") }

// fill leaves no room.
func (v *volume) fill() {
	v.t.Helper()
	f, err := os.OpenFile(v.filler(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		v.t.Fatal(err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		v.t.Fatal(err)
	}
	for end, n := info.Size(), int64(64<<20); n > 0; {
		if err := unix.Fallocate(int(f.Fd()), 0, end, n); err != nil {
			n /= 2 // until not one byte fits
		} else {
			end += n
		}
	}
}

// free takes back what fill did.
func (v *volume) free() {
	v.t.Helper()
	if err := os.Remove(v.filler()); err != nil {
		v.t.Fatal(err)
	}
}

// onVolumes runs three nodes, each on a volume of its own.
func onVolumes(t *testing.T, flags ...string) (*cluster.Cluster, map[*cluster.Node]*volume) {
	t.Helper()
	var made []*volume // before the cluster, so that they are taken away after it
	for range 3 {
		made = append(made, newVolume(t, 448))
	}
	c := cluster.New(t, append(flags, "--on-follower", "forward")...)
	volumes := map[*cluster.Node]*volume{}
	for _, v := range made {
		n := c.Add("--bootstrap-expect", "3", "--data", v.data())
		volumes[n] = v
		n.Start()
	}
	c.Settled()
	return c, volumes
}

// value returns bytes that no disk can make small.
func value(r *rand.Rand, n int) []byte {
	b := make([]byte, 0, n)
	for len(b) < n {
		b = binary.LittleEndian.AppendUint64(b, r.Uint64())
	}
	return b[:n]
}

// allFull reports whether all nodes know that they have no room, and that writes are refused.
func allFull(t *testing.T, c *cluster.Cluster) bool {
	return !slices.ContainsFunc(c.Nodes, func(n *cluster.Node) bool {
		_, body := get(t, n, "/metrics")
		return !strings.Contains(body, "\ntrivet_disk_full 1\n") || !strings.Contains(body, "\ntrivet_writes_refused 1\n")
	})
}

// refused writes until a write is refused for want of room.
func refused(t *testing.T, r *rand.Rand, conn *redis.Client, most int) {
	t.Helper()
	for i := range most {
		err := conn.Set(t.Context(), fmt.Sprint("big", i%8), value(r, 512<<10), 0).Err()
		switch {
		case err == nil:
			continue
		case !strings.HasPrefix(err.Error(), "MISCONF"):
			t.Fatalf("write %d: %v", i, err)
		}
		t.Logf("after %d writes of 512 KB: %v", i, err)
		return
	}
	t.Fatalf("%d writes of 512 KB were let in", most)
}

// elsewhere returns a client of the same node from another address. A push from a worker's own is never refused.
func elsewhere(conn *redis.Client) *redis.Client {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}
	return redis.NewClient(&redis.Options{Addr: conn.Options().Addr, Dialer: dialer.DialContext, MaxRetries: -1})
}

// TestDiskFull fills the disks of all nodes: writes get an error, reads and
// what takes jobs out go on, and no node dies or has to be started again. Nor does it
// when all are killed. When there is room again, writes go on.
func TestDiskFull(t *testing.T) {
	for _, store := range []string{"wal", "bolt"} {
		t.Run(store, func(t *testing.T) { fillAll(t, store) })
	}
}

func fillAll(t *testing.T, store string) {
	c, volumes := onVolumes(t, "--log-store", store)
	r := random.New(t)
	ctx := context.Background()
	conn := c.Leader().Client()
	defer conn.Close()
	if err := conn.Set(ctx, "kept", "v", 0).Err(); err != nil {
		t.Fatal(err)
	}
	witnesses(t, conn)
	for i := range 500 {
		if err := conn.RPush(ctx, "jobs", i).Err(); err != nil {
			t.Fatal(err)
		}
	}
	c.Until("all nodes have room for the next segment", time.Minute, func(context.Context) bool {
		for _, v := range volumes {
			if _, err := os.Stat(filepath.Join(v.data(), "wal", "spare")); err != nil && store == "wal" {
				return false
			}
		}
		return true
	})
	// A node that removes old segments makes room, until that is taken, too.
	c.Until("no node has room", 2*time.Minute, func(context.Context) bool {
		for _, v := range volumes {
			v.fill()
		}
		refused(t, r, conn, 400)
		time.Sleep(3 * time.Second) // if room turns up meanwhile, or a node has not heard yet, there is another round
		return allFull(t, c)
	})
	next := 0
	serves := func(when string) {
		t.Helper()
		for _, n := range c.Nodes {
			conn := n.Client()
			if v, err := conn.Get(ctx, "kept").Result(); v != "v" || err != nil {
				t.Errorf("%s: %s reads %q, %v", when, n.Name, v, err)
			}
			for range 20 {
				v, err := conn.LPop(ctx, "jobs").Int()
				if v != next || err != nil {
					t.Errorf("%s: %s takes out %d, not %d, %v", when, n.Name, v, next, err)
				}
				next++
			}
			producer := elsewhere(conn)
			defer producer.Close()
			if err := producer.RPush(ctx, "jobs", "x").Err(); err == nil || !strings.HasPrefix(err.Error(), "MISCONF") {
				t.Errorf("%s: %s lets a job in: %v", when, n.Name, err)
			}
			c.Until(when+": "+n.Name+" is ready", cluster.Patience, func(context.Context) bool {
				code, _ := get(t, n, "/readyz")
				return code == http.StatusOK
			})
			if _, body := get(t, n, "/metrics"); !strings.Contains(body, "\ntrivet_disk_full 1\n") || !strings.Contains(body, "\ntrivet_writes_refused 1\n") {
				t.Errorf("%s: the metrics of %s do not say so", when, n.Name)
			}
			conn.Close()
		}
	}
	serves("full")
	for _, n := range c.Nodes {
		told(t, c, n) // else what was just taken out may return, see docs/jobs.md
	}
	for _, n := range c.Nodes {
		n.Kill()
	}
	for _, n := range c.Nodes {
		n.Start()
	}
	c.Settled()
	c.Until("all nodes have heard of it", cluster.Patience, func(context.Context) bool { return allFull(t, c) })
	serves("full, started again")
	for _, v := range volumes {
		v.free()
	}
	again := c.Leader().Client()
	defer again.Close()
	c.Until("writes go on", cluster.Patience, func(ctx context.Context) bool { return again.Set(ctx, "more", value(r, 1<<20), 0).Err() == nil })
	for i := range 560 { // more than the disks have room for: the log has to be cut meanwhile
		if err := again.Set(ctx, fmt.Sprint("big", i%8), value(r, 512<<10), 0).Err(); err != nil {
			t.Fatalf("write %d: %v", i, err)
		}
	}
	c.Settled()
	c.SameState()
	for _, n := range c.Nodes {
		if log, err := os.ReadFile(n.Log); err != nil || bytes.Contains(log, []byte("panic")) {
			t.Errorf("%s panicked, or %v", n.Name, err)
		}
	}
}

// TestDiskFullLeader fills the leader's disk alone: another leads, and writes go on.
func TestDiskFullLeader(t *testing.T) {
	c, volumes := onVolumes(t)
	r := random.New(t)
	leader := c.Leader()
	conn := c.Others(leader)[0].Client()
	defer conn.Close()
	volumes[leader].fill()
	for i := range 500 {
		if err := conn.Set(t.Context(), fmt.Sprint("big", i%8), value(r, 512<<10), 0).Err(); err != nil {
			t.Fatalf("write %d: %v", i, err)
		}
	}
	if now := c.Leader(); now == leader {
		t.Error("the node without room still leads")
	}
	if !testing.Short() {
		staysBehind(t, conn, leader)
	}
	volumes[leader].free()
	c.Settled()
	c.SameState()
}

// staysBehind writes for as long as a node may fall behind that has room. One that has
// none is not started anew for it, which would close its clients.
func staysBehind(t *testing.T, conn *redis.Client, full *cluster.Node) {
	own := full.Client()
	defer own.Close()
	id := own.ClientID(t.Context()).Val()
	for began := time.Now(); time.Since(began) < 40*time.Second; time.Sleep(100 * time.Millisecond) {
		if err := conn.Incr(t.Context(), "n").Err(); err != nil {
			t.Fatal(err)
		}
	}
	if now, err := own.ClientID(t.Context()).Result(); now != id || err != nil {
		t.Errorf("the node without room has closed its client %d, which is %d now, %v", id, now, err)
	}
}
