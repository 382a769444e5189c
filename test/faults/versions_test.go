//go:build faults

package faults

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/test/cluster"
	clients "github.com/trivetdb/trivet/test/faults/load"
	"github.com/trivetdb/trivet/test/older"
)

// TestVersions rolls three nodes between each release from f45931dc on and this version, as
// docs/upgrading.md describes, while every command is sent to every
// node: up and down while the level is held back, for as long as -for says, then up for
// good. No node stops by itself, and clients lose nothing and see nothing done twice.
// With -short the last step is left out where there is no level to raise.
func TestVersions(t *testing.T) { older.EachRolling(t, rollVersions) }

func rollVersions(t *testing.T, before older.Release) {
	u := newUpgrade(t, before)
	hold := func(n *cluster.Node) { u.new(n, strconv.FormatUint(u.level, 10)) }
	for began := time.Now(); ; {
		u.under("up, and the level is held back", func() { u.roll(hold) })
		u.under("down again", func() { u.roll(u.old) })
		if time.Since(began) > *forFlag {
			break
		}
	}
	if !testing.Short() || u.level < fsm.NewestLevel {
		u.upForGood(hold)
	}
	u.healthy()
	u.all.report(t)
}

// upForGood ends with all nodes at this version and its newest level.
func (u *upgrade) upForGood(hold func(*cluster.Node)) {
	holder := u.c.Nodes[0]
	u.under("up, and one node holds the level back", func() {
		u.roll(func(n *cluster.Node) {
			if n == holder {
				hold(n)
			} else {
				u.new(n, "")
			}
		})
		u.has(u.level)
		u.healthy()
	})
	u.under("the level is raised", func() {
		u.restart(holder, func() { u.new(holder, "") })
		u.raised()
	})
	if u.level < fsm.NewestLevel {
		u.under("the old version is refused", u.refused)
	}
}

// An upgrade is a cluster whose nodes change their versions under load.
type upgrade struct {
	t       *testing.T
	c       *cluster.Cluster
	all     *everything
	seed    uint64
	program string                // of the old version
	level   uint64                // its newest one
	excused map[*cluster.Node]int // how much of their logs healthy leaves out
}

// newUpgrade starts a cluster of the old version.
func newUpgrade(t *testing.T, before older.Release) *upgrade {
	u := &upgrade{t: t, program: before.Build(t, "cmd/trivet"), excused: map[*cluster.Node]int{}}
	u.seed = cmp.Or(*seedFlag, uint64(time.Now().Unix()))
	u.all = newEverything(u.seed, voters)
	u.c = cluster.New(t, "--bootstrap-expect", fmt.Sprint(voters), "--on-follower", "forward")
	for range voters {
		n := u.c.Add()
		u.old(n)
		n.Start()
	}
	u.c.Until("the level of the old version", time.Minute, func(ctx context.Context) bool {
		s, err := u.c.Settled().Status(ctx)
		u.level = s.Node.NewestLevel
		return err == nil && s.Node.Level == u.level
	})
	t.Logf("to repeat this run: -seed %d; from %s, which knows level %d, to this version, which knows level %d", u.seed, before.Name, u.level, uint64(fsm.NewestLevel))
	u.forget()
	return u
}

// old makes a node one of the old version.
func (u *upgrade) old(n *cluster.Node) {
	n.Program = u.program
	n.Drop("--max-level")
}

// new makes a node one of this version, which lets the level rise up to one, or "" for any.
func (u *upgrade) new(n *cluster.Node, level string) {
	n.Program = ""
	n.Drop("--max-level")
	if level != "" {
		n.Arg("--max-level", level)
	}
}

// under does something under load, and checks what clients saw, and that the nodes'
// states are equal.
func (u *upgrade) under(what string, do func()) {
	u.t.Helper()
	config := clients.Config{Seed: u.seed, Log: u.t.Logf}
	for _, n := range u.c.Nodes {
		config.Addresses = append(config.Addresses, n.Redis)
	}
	earlier := u.resentStreams()
	load, err := clients.Start(config)
	if err != nil {
		u.t.Fatal(err)
	}
	// The check of the work resent needs its stream, however soon do returns.
	u.c.Until("the load has begun", wholeTime, func(context.Context) bool { return u.resentStreams() > earlier })
	stop := u.all.start(u.c.Nodes)
	began := time.Now()
	do()
	took := time.Since(began)
	stop()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	report, err := load.Stop(ctx)
	if err != nil {
		u.t.Errorf("%s: clients saw what may not be: %v", what, err)
	}
	u.c.SameState()
	u.t.Logf("%s: %v, checked in %v; %d requests, errors %v", what, took.Round(time.Second), (time.Since(began) - took).Round(time.Second), report.Requests, report.Errors)
}

// resentStreams counts the streams of the work resent. Each load makes one.
func (u *upgrade) resentStreams() int {
	conn := u.c.Leader().Client()
	defer conn.Close()
	return len(conn.Keys(u.t.Context(), "load:*:resent").Val())
}

// roll gives the nodes another version, one by one. The first has lost its disk, so a
// node of the other version sends it a snapshot; once the second is back, the leader is killed.
func (u *upgrade) roll(change func(*cluster.Node)) {
	u.t.Helper()
	for i, n := range u.c.Nodes {
		before := len(u.log(n))
		u.restart(n, func() {
			change(n)
			if i == 0 {
				if err := os.RemoveAll(n.Dir); err != nil {
					u.t.Fatal(err)
				}
			}
		})
		if i == 0 && !strings.Contains(u.log(n)[before:], "Installed remote snapshot") {
			u.t.Errorf("%s was not sent a snapshot", n.Name)
		}
		if i == 1 {
			leader := u.c.Leader()
			leader.Kill()
			leader.Start()
			u.whole()
		}
	}
}

// restart stops a node as an operator does, and starts it again after a change.
func (u *upgrade) restart(n *cluster.Node, change func()) {
	u.t.Helper()
	u.stop(n)
	change()
	n.Start()
	u.whole()
}

func (u *upgrade) stop(n *cluster.Node) {
	u.t.Helper()
	u.whole()
	if status := n.Stop(); status != 0 {
		said := u.log(n)
		u.t.Errorf("%s ends with status %d:\n%s", n.Name, status, said[max(0, len(said)-2000):])
	}
}

// whole waits until all nodes are ready and vote. None may have ended by itself.
func (u *upgrade) whole() {
	u.t.Helper()
	if err := until(wholeTime, u.notWhole); err != nil {
		u.t.Fatalf("after %v the cluster is not whole: %v", wholeTime, err)
	}
}

func (u *upgrade) notWhole() error {
	for _, n := range u.c.Nodes {
		if !n.Running() {
			u.t.Fatalf("%s has ended by itself: %s", n.Name, n.Ended())
		}
		r, err := http.Get("http://" + n.HTTP + "/readyz")
		if err != nil {
			return err
		}
		r.Body.Close()
		if r.StatusCode != http.StatusOK {
			return fmt.Errorf("%s is not ready", n.Name)
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	s, err := u.c.Leader().Status(ctx)
	if err != nil {
		return err
	}
	voting := 0
	for _, m := range s.Members {
		if m.Alive && m.Voter {
			voting++
		}
	}
	if voting != voters || len(s.Members) != voters {
		return fmt.Errorf("%d of %d members vote", voting, len(s.Members))
	}
	return nil
}

// forget has the nodes drop the beginning of their logs, which a node without data would need.
func (u *upgrade) forget() {
	u.t.Helper()
	conn := u.c.Leader().Client()
	defer conn.Close()
	filler := strings.Repeat("x", 256<<10)
	for range 100 { // a quarter of 64 MB stays in the log
		if err := conn.Set(u.t.Context(), "filler", filler, 0).Err(); err != nil {
			u.t.Fatal(err)
		}
	}
	u.c.Settled()
	for _, n := range u.c.Nodes {
		conn := n.Client()
		defer conn.Close()
		if err := conn.BgSave(u.t.Context()).Err(); err != nil {
			u.t.Fatal(err)
		}
		u.c.Until("a snapshot is taken", time.Minute, func(ctx context.Context) bool {
			info, err := conn.Info(ctx, "persistence").Result()
			return err == nil && strings.Contains(info, "rdb_bgsave_in_progress:0")
		})
	}
}

// log returns what a node has said.
func (u *upgrade) log(n *cluster.Node) string {
	u.t.Helper()
	b, err := os.ReadFile(n.Log)
	if err != nil {
		u.t.Fatal(err)
	}
	return string(b)
}

var broken = regexp.MustCompile(`(?i).*(panic|newer version|cannot go on|cannot continue|starting anew|node must restart|fault of trivet|bug in trivet|were cut off|disconnected clients|` +
	`has diverged|replicas? differ|different steps).*`)

// healthy looks for what no log may say.
func (u *upgrade) healthy() {
	u.t.Helper()
	for _, n := range u.c.Nodes {
		if said := broken.FindString(u.log(n)[u.excused[n]:]); said != "" {
			u.t.Errorf("%s says: %s", n.Name, said)
		}
	}
}

// has fails the test unless all nodes have a level.
func (u *upgrade) has(level uint64) {
	u.t.Helper()
	for _, n := range u.c.Nodes {
		if s, err := n.Status(u.t.Context()); err != nil || s.Node.Level != level {
			u.t.Errorf("%s has level %d, not %d: %v", n.Name, s.Node.Level, level, err)
		}
	}
}

// raised waits until the cluster has the newest level.
func (u *upgrade) raised() {
	u.t.Helper()
	u.c.Until("the newest level", time.Minute, func(ctx context.Context) bool {
		s, err := u.c.Leader().Status(ctx)
		return err == nil && !slices.ContainsFunc(s.Members, func(m server.Member) bool { return m.Level != fsm.NewestLevel })
	})
}

// refused starts a node with the old version, which does not know the cluster's level.
// It ends and says why, the others go on, and this version takes it up again.
func (u *upgrade) refused() {
	u.t.Helper()
	n := u.c.Others(u.c.Leader())[0]
	u.stop(n)
	u.old(n)
	before := len(u.log(n))
	n.Start()
	u.c.Until("the old version ends", time.Minute, func(context.Context) bool { return !n.Running() })
	said := u.log(n)[before:]
	if !strings.Contains(said, "newer version") && !strings.Contains(said, "knows levels up to") || strings.Contains(said, "panic") {
		u.t.Errorf("the old version ends, %s, and does not say that the data are of a newer one:\n%s", n.Ended(), said)
	}
	u.new(n, "")
	n.Start()
	u.whole()
	u.excused[n] = len(u.log(n))
}
