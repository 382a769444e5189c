//go:build long

package node

import (
	"errors"
	"log/slog"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/sim/memfs"
)

// An absence is a cluster of small nodes, one of which is stopped.
type absence struct {
	*cluster
	*coldQueue
	leader, absent *member
	logs           map[*member]*notes
}

// startAbsence pushes some jobs, stops a follower, and pushes more.
func startAbsence(t *testing.T, before, meanwhile int) *absence {
	t.Helper()
	a := &absence{cluster: newCluster(t, 3, smallNode), coldQueue: &coldQueue{t: t}, logs: map[*member]*notes{}}
	for _, m := range a.members {
		a.logs[m] = &notes{}
		m.conf.Log = slog.New(slog.NewTextHandler(a.logs[m], nil))
	}
	a.start()
	a.raised()
	a.leader = a.settled()
	a.absent = a.others(a.leader)[0]
	a.push(a.leader, before)
	a.save()
	a.absent.stop()
	a.push(a.leader, meanwhile)
	a.save()
	return a
}

func (a *absence) log(m *member) string {
	log := a.logs[m]
	log.mu.Lock()
	defer log.mu.Unlock()
	return log.b.String()
}

func (a *absence) installs() int { return strings.Count(a.log(a.absent), "Installed remote snapshot") }

// received returns the bytes of the segments that the absent member has in full.
func (a *absence) received() (bytes int64) {
	for path, size := range a.absent.coldFiles() {
		if filepath.Ext(path) == ".seg" {
			bytes += size
		}
	}
	return bytes
}

func TestColdCatchUpFromLog(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		a := startAbsence(t, coldDepth, coldDepth/6)
		a.absent.start()
		a.sameState()
		if n := a.installs(); n > 0 {
			t.Errorf("a follower that was briefly absent installs %d snapshots", n)
		}
	})
}

// TestColdCatchUpUnderLoad has the leader take new snapshots while it sends one.
func TestColdCatchUpUnderLoad(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		a := startAbsence(t, 0, 2*coldDepth)
		a.absent.machine.OnDisk(func(op memfs.Op, path string) {
			if op == memfs.Sync && filepath.Ext(path) == ".part" {
				time.Sleep(200 * time.Millisecond)
			}
		})
		a.absent.start()
		until(t, "the transfer begins", func() bool { return a.received() > 0 })
		sent := a.leader.dir.NewestSnapshot().Index
		until(t, "the follower catches up", func() bool {
			index := a.leader.replica.Applied()
			a.push(a.leader, 5)
			a.take(a.leader, 5)
			time.Sleep(100 * time.Millisecond)
			return a.absent.replica.Applied() >= index
		})
		if now := a.leader.dir.NewestSnapshot().Index; now == sent || a.installs() != 1 {
			t.Errorf("the leader's snapshot went from %d to %d, and the follower installs %d", sent, now, a.installs())
		}
		a.sameState()
		a.absent.mustBeCold(a.coldQueue)
		a.drain(a.absent)
		a.shrinksTo(0)
	})
}

func TestColdTransferResumes(t *testing.T) {
	t.Parallel()
	offered := regexp.MustCompile(`sending cold data to a member.* bytes=(\d+) of=(\d+)`)
	for name, interrupt := range map[string]func(*testing.T, *absence){
		"link cut": func(t *testing.T, a *absence) {
			a.isolate(a.absent)
			attempts := func() int { return strings.Count(a.log(a.leader), "installing snapshot on") }
			before := attempts()
			until(t, "the transfer fails, and the leader tries again", func() bool { return attempts() > before })
			a.net.HealAll()
		},
		"power loss": func(_ *testing.T, a *absence) {
			a.absent.process.LosePower()
			a.absent.kill()
			a.absent.start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				const finished = coldDepth * coldJobSize / 3
				a := startAbsence(t, 0, coldDepth)
				a.absent.machine.SlowDisk(50 * time.Millisecond)
				a.absent.start()
				until(t, "half is there", func() bool { return a.received() > coldDepth*coldJobSize/2 })
				interrupt(t, a)
				a.absent.machine.SlowDisk(0)
				a.sameState()
				offers := offered.FindAllStringSubmatch(a.log(a.leader), -1)
				last := offers[len(offers)-1]
				sent, _ := strconv.Atoi(last[1])
				all, _ := strconv.Atoi(last[2])
				if len(offers) < 2 || sent == 0 || all-sent < finished {
					t.Errorf("attempt %d sends %d of %d bytes", len(offers), sent, all)
				}
			})
		})
	}
}

// TestColdTransferEnds kills a follower that has installed a snapshot and still has the record of its transfer.
func TestColdTransferEnds(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		a := startAbsence(t, 0, coldDepth)
		a.absent.start()
		process := a.absent.process
		a.absent.machine.OnDisk(func(op memfs.Op, path string) {
			if op == memfs.Remove && filepath.Base(path) == "transfer" {
				process.Kill()
			}
		})
		<-process.Ended()
		a.absent.machine.OnDisk(nil)
		a.absent.kill()
		a.absent.start()
		a.sameState()
		a.drain(a.leader)
		a.shrinksTo(0)
	})
}

// TestColdFollowerOutgrown has a follower come back whose disk holds the leader's data only in place of its own.
func TestColdFollowerOutgrown(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*absence){
		"cold data": func(a *absence) { a.take(a.leader, coldDepth) },
		"no cold data": func(a *absence) {
			a.drain(a.leader)
			members := []any{"SADD", "short members"}
			for i := range 14_000 { // more than the ballast takes
				members = append(members, coldJob(i)[:100])
			}
			a.leader.must(members...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				a := startAbsence(t, coldDepth, coldDepth)
				change(a)
				a.save()
				third := a.others(a.leader)[1]
				third.stop()
				a.absent.start()
				a.absent.machine.FillDisk(coldDepth * coldJobSize / 8)
				id := a.absent.id()
				until(t, "the leader says why it waits", func() bool { return a.logs[a.leader].has("until a majority answers without it") })
				if len(a.absent.Fatal()) > 0 {
					t.Fatalf("the follower gives up data that the cluster needs: %v", <-a.absent.Fatal())
				}

				third.start()
				if why := a.absent.restartOnRequest(); !errors.Is(why, consensus.ErrOutgrown) || a.absent.id() == id {
					t.Fatalf("%s has become %s: %v", id, a.absent.id(), why)
				}
				a.settled()
				a.sameState()
				a.drain(a.absent)
			})
		})
	}
}

// TestColdFollowerTooSmall keeps the data of a follower whose disk could not hold the leader's anyway.
func TestColdFollowerTooSmall(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		a := startAbsence(t, coldDepth/4, coldDepth)
		a.absent.start()
		a.absent.machine.FillDisk(coldDepth * coldJobSize / 4)
		until(t, "the leader says what to do", func() bool { return a.logs[a.leader].has("enlarge this node's volume") })
		if !a.absent.Status().Stranded {
			t.Error("the follower's status does not say why it is behind")
		}
		a.absent.machine.UnfillDisk()
		a.sameState()
		if a.absent.Status().Stranded {
			t.Error("the follower has caught up, and says that it cannot")
		}
		if len(a.absent.Fatal()) > 0 {
			t.Errorf("the follower restarts: %v", <-a.absent.Fatal())
		}
	})
}
