//go:build faults

package faults

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/faults/disk"
)

// onDisks runs three nodes, each on a disk of its own that can have faults.
func onDisks(t *testing.T) (*cluster.Cluster, map[*cluster.Node]*disk.Disk) {
	t.Helper()
	var made []*disk.Disk // before the cluster, so that they are taken away after it
	for range 3 {
		d, err := disk.Mount(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { check(t, d.Close()) })
		made = append(made, d)
	}
	c := cluster.New(t, "--on-follower", "forward")
	disks := map[*cluster.Node]*disk.Disk{}
	for _, d := range made {
		n := c.Add("--bootstrap-expect", "3", "--data", d.Path())
		disks[n] = d
		n.Start()
	}
	c.Settled()
	return c, disks
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Error(err)
	}
}

// TestDiskFaults gives the leader and a follower bad disks, one after the other: the
// others go on, and when the disk works again so does its node.
func TestDiskFaults(t *testing.T) {
	faults := []struct {
		name string
		give func(*disk.Disk) error
	}{
		{"slow", func(d *disk.Disk) error { return d.Slow(500 * time.Millisecond) }},
		{"hung", (*disk.Disk).Hang},
		{"sync fails", func(d *disk.Disk) error { return d.Fail(syscall.EIO, 1, disk.Sync) }},
		{"fails at times", func(d *disk.Disk) error { return d.Fail(syscall.EIO, 0.05) }},
		{"full", func(d *disk.Disk) error { return d.Full(0) }},
	}
	for _, fault := range faults {
		t.Run(fault.name, func(t *testing.T) {
			c, disks := onDisks(t)
			l := startLoad(t, c.Nodes, 2)
			for _, role := range []string{"leader", "follower"} {
				time.Sleep(500 * time.Millisecond)
				leader := c.Settled()
				ill := leader
				if role == "follower" {
					ill = c.Others(leader)[0]
				}
				l.mayFail(ill, true)
				check(t, fault.give(disks[ill]))
				began := time.Now()
				l.untilAck(c.Others(ill)...)
				pause := time.Since(began)
				for time.Since(began) < 8*time.Second {
					time.Sleep(time.Second)
					l.untilAck(c.Others(ill)...)
				}
				check(t, disks[ill].Heal())
				if !ill.Running() { // as a supervisor does
					t.Logf("%s has ended: %s", ill.Name, ill.Ended())
					ill.Start()
				}
				c.Settled()
				t.Logf("%s of the %s: all others have written after %v, all even after %v", fault.name, role, pause, time.Since(began))
				l.back(ill)
			}
			l.finish(c)
		})
	}
}

var (
	powerLosses = flag.Int("power-losses", 6, "how often TestLosePower takes the power")
	powerSeed   = flag.Uint64("power-seed", 1, "what decides which blocks it loses")
)

// TestLosePower takes the power from all nodes at once under load, again and again: all
// that was acknowledged is there.
func TestLosePower(t *testing.T) {
	c, disks := onDisks(t)
	l := startLoad(t, c.Nodes, 4)
	t.Logf("random choices come from -power-seed %d", *powerSeed)
	random := rand.New(rand.NewPCG(*powerSeed, 0))
	stop := fill(c, rand.New(rand.NewPCG(*powerSeed, 1)))
	defer stop()
	for range *powerLosses {
		time.Sleep(time.Duration(200+random.IntN(4000)) * time.Millisecond)
		for _, n := range c.Nodes {
			l.mayFail(n, true)
		}
		for _, n := range c.Nodes {
			n.Signal(syscall.SIGKILL)
		}
		for _, n := range c.Nodes {
			n.Kill()
			check(t, disks[n].LosePower(random.Uint64()))
			n.Start()
		}
		c.Settled()
		l.back(c.Nodes...)
	}
	stop()
	l.finish(c)
}

// fill writes large values until it is stopped, so that segments of the log are completed
// and snapshots are taken.
func fill(c *cluster.Cluster, r *rand.Rand) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for i := 0; ctx.Err() == nil; i++ {
			conn := c.Nodes[i%len(c.Nodes)].Client()
			for j := range 50 {
				if conn.Set(ctx, fmt.Sprint("big", j%8), value(r, 256<<10), 0).Err() != nil {
					time.Sleep(20 * time.Millisecond)
					break
				}
			}
			conn.Close()
		}
	}()
	return func() { cancel(); <-done }
}
