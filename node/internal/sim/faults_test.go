package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node"
	"github.com/trivetdb/trivet/node/internal/sim/memfs"
	"github.com/trivetdb/trivet/node/internal/sim/memnet"
	"github.com/trivetdb/trivet/node/internal/sim/virtual"
)

// faults are all that can happen to a cluster. Each function returns when its fault is over.
var faults = []struct {
	name   string
	inject func(*fault)
}{
	{"isolate", (*fault).isolate},
	{"split", (*fault).split},
	{"pair", (*fault).pair},
	{"cut", (*fault).cut},
	{"one-way", (*fault).oneWay},
	{"loss", (*fault).loss},
	{"delay", (*fault).delay},
	{"reset", (*fault).reset},
	{"pause", (*fault).pause},
	{"kill", func(f *fault) { f.end("is killed", kill) }},
	{"power", func(f *fault) { f.end("loses power", losePower) }},
	{"stop", func(f *fault) { f.end("is stopped", stop) }},
	{"crash-at-disk", (*fault).crashAtDisk},
	{"blackout", (*fault).blackout},
	{"slow-disk", (*fault).slowDisk},
	{"frozen-disk", (*fault).frozenDisk},
	{"full-disk", (*fault).fullDisk},
	{"read-error", (*fault).readError},
	{"flipped-bit", func(f *fault) { f.damage("a bit is flipped", 1<<f.rand.IntN(8)) }},
	{"bad-sector", func(f *fault) { f.damage("a byte is unreadable", 0) }},
	{"clock", (*fault).skewClock},
	{"clocks", (*fault).skewClocks},
	{"transfer", (*fault).transfer},
	{"snapshot", (*fault).snapshot},
	{"remove", (*fault).remove},
	{"grow", (*fault).grow},
	{"new-disk", (*fault).newDisk},
	{"damage-and-new-disk", (*fault).damageAndNewDisk},
	{"copies", (*fault).copies},
	{"long-entry", (*fault).longEntry},
}

// A nemesis injects the faults of a scenario. They overlap.
type nemesis struct {
	*cluster
	clocks    wrongClocks
	changing  sync.Mutex // held during a change of the members; only tried
	computing sync.Mutex // held during a long entry; only tried
	copying   sync.Mutex // held while copies run; only tried
	// Damage and a full disk can each cost a node its data, and one at a time is the budget. Full disks share
	// this lock; it is only tried.
	risking sync.RWMutex
}

// A fault is one that is being injected.
type fault struct {
	*nemesis
	ctx    context.Context // ends it early
	rand   *rand.Rand
	victim *member   // the leader more often than the others
	others []*member // in random order
	lasts  time.Duration
}

// run injects faults until ctx ends, and returns when all are over.
func (n *nemesis) run(ctx context.Context, r *rand.Rand) {
	var active sync.WaitGroup
	for sleep(ctx, around(r, n.interval())) {
		f := &fault{nemesis: n, ctx: ctx, rand: fork(r)}
		f.aim()
		if n.scenario.Forgetful {
			active.Go(f.olderCopy)
			continue
		}
		name := pick(r, n.scenario.Faults...)
		for _, kind := range faults {
			if kind.name == name {
				active.Go(func() { kind.inject(f) })
			}
		}
	}
	active.Wait()
	n.world.Net.HealAll()
	n.world.Settle()
	for _, m := range n.members() {
		m.keepDown(0)
	}
}

// interval returns the mean time to the next fault. It is short while a cluster forms, since that
// takes less than a second.
func (n *nemesis) interval() time.Duration {
	if n.scenario.ColdStart && n.trace.now() < time.Second {
		return 100 * time.Millisecond
	}
	return n.scenario.FaultEvery
}

func (f *fault) aim() {
	f.lasts = between(f.rand, 50*time.Millisecond, 10*f.scenario.FaultEvery).Round(time.Millisecond)
	members, atLeader := f.members(), f.rand.IntN(3) == 0
	f.rand.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	if i := slices.Index(members, f.leader()); i >= 0 && atLeader {
		members[0], members[i] = members[i], members[0]
	}
	f.victim, f.others = members[0], members[1:]
}

func (f *fault) note(format string, args ...any) {
	f.trace.add(kindFault, f.victim.Name, format, args...)
}

// hold waits until the fault is over, and undoes it.
func (f *fault) hold(what string, undo func()) {
	f.note("%s for %v", what, f.lasts)
	sleep(f.ctx, f.lasts)
	undo()
	f.note("over: %s", what)
}

func names(members []*member) (hosts []string) {
	for _, m := range members {
		hosts = append(hosts, m.Name)
	}
	return hosts
}

// peer picks a host that the victim talks to.
func (f *fault) peer() string { return pick(f.rand, append(names(f.others), virtual.ClientHost)...) }

// degrade changes the links from some hosts to others while the fault lasts.
func (f *fault) degrade(from, to []string, link memnet.Link, bothWays bool) {
	set := func(link memnet.Link) {
		for _, a := range from {
			for _, b := range to {
				f.world.Net.SetLink(a, b, link)
				if bothWays {
					f.world.Net.SetLink(b, a, link)
				}
			}
		}
	}
	set(link)
	arrow := "->"
	if bothWays {
		arrow = "<->"
	}
	f.hold(fmt.Sprintf("%v %s %v %+v", from, arrow, to, link), func() { set(memnet.Link{}) })
}

var cutLink = memnet.Link{Cut: true}

func (f *fault) self() []string { return []string{f.victim.Name} }

// isolate leaves the victim its clients.
func (f *fault) isolate() { f.degrade(f.self(), names(f.others), cutLink, true) }
func (f *fault) cut()     { f.degrade(f.self(), []string{f.peer()}, cutLink, true) }

func (f *fault) split() {
	with := len(f.others) / 2
	f.degrade(append(f.self(), names(f.others[:with])...), names(f.others[with:]), cutLink, true)
}

// pair leaves the leader with one follower and a slow disk. Then the leader loses power and that follower is isolated, so
// the next leader lacks whatever only those two have seen.
func (f *fault) pair() {
	leader := f.leader()
	rest := slices.DeleteFunc(append(f.others, f.victim), func(m *member) bool { return m == leader })
	if leader == nil || len(rest) < 2 {
		return
	}
	f.victim, f.others = rest[0], append(rest[1:], leader)

	f.lasts = between(f.rand, 100*time.Millisecond, time.Second)
	leader.SlowDisk(pick(f.rand, 0, time.Second))
	f.degrade([]string{leader.Name, f.victim.Name}, names(rest[1:]), cutLink, true)
	f.note("its leader %s loses power", leader.Name)
	leader.end(losePower, 0)
	leader.SlowDisk(0)

	f.lasts = between(f.rand, time.Second, 5*time.Second)
	f.isolate()
}

func (f *fault) oneWay() {
	from, to := f.self(), pick(f.rand, names(f.others), []string{f.peer()})
	if f.rand.IntN(2) == 0 {
		from, to = to, from
	}
	f.degrade(from, to, cutLink, false)
}

func (f *fault) loss() {
	f.degrade(f.self(), append(names(f.others), virtual.ClientHost), memnet.Link{Loss: pick(f.rand, 0.02, 0.1, 0.4)}, true)
}

func (f *fault) delay() {
	slow := memnet.Link{Delay: between(f.rand, 10*time.Millisecond, 2*time.Second)}
	f.degrade(pick(f.rand, names(f.others), []string{f.peer()}), f.self(), slow, f.rand.IntN(2) == 0)
}

func (f *fault) reset() {
	peer := f.peer()
	f.note("its connections with %s break", peer)
	f.world.Net.Reset(f.victim.Name, peer)
}

func (f *fault) pause() {
	f.victim.Pause(f.lasts)
	f.hold("is paused", func() {})
}

func (f *fault) end(what string, how func(*process)) {
	f.note("%s, and is down for %v", what, f.lasts)
	f.victim.end(how, f.lasts)
}

// crashAtDisk ends the victim in the middle of its work on the disk. It aims at one kind of
// file, since nearly all accesses are to the log.
func (f *fault) crashAtDisk() {
	part := pick(f.rand, "/data", "/wal/", "/raft.db/", "/snapshots", "/cold")
	how := pick(f.rand, kill, losePower, losePower)
	down := between(f.rand, time.Millisecond, time.Second)
	var left atomic.Int64
	left.Store(1 + f.rand.Int64N(12))
	f.victim.OnDisk(func(op memfs.Op, path string) {
		if op != memfs.Read && strings.Contains(path, part) && !strings.HasSuffix(path, "/applying") && !strings.HasSuffix(path, "/timeline") && left.Add(-1) == 0 {
			f.note("crashes at %s %s, and is down for %v", op, path, down)
			f.victim.end(how, down)
		}
	})
	sleep(f.ctx, 5*f.lasts)
	f.victim.OnDisk(nil)
}

func (f *fault) blackout() {
	f.note("all machines lose power")
	for _, m := range append(f.others, f.victim) {
		m.end(losePower, between(f.rand, time.Millisecond, f.lasts))
	}
}

func (f *fault) slowDisk() {
	by := between(f.rand, 5*time.Millisecond, time.Second)
	f.victim.SlowDisk(by)
	f.hold(fmt.Sprintf("each sync takes %v longer", by), func() { f.victim.SlowDisk(0) })
}

func (f *fault) frozenDisk() {
	f.victim.FreezeDisk(f.lasts)
	f.hold("the disk hangs", func() {})
}

// fullDisk lasts longer than other faults, since a node has a segment to spare.
func (f *fault) fullDisk() {
	if !f.risking.TryRLock() {
		return
	}
	defer f.risking.RUnlock()
	leave := pick(f.rand, 0, 0, f.rand.Int64N(4*f.scenario.World.SegmentSize))
	f.lasts *= 4
	f.victim.FillDisk(leave)
	f.hold(fmt.Sprintf("the disk has %d bytes free", leave), f.victim.UnfillDisk)
}

// operate has an operator give a command to the victim, if it runs.
func (f *fault) operate(what string, command func(context.Context, *node.Node) error) (done bool) {
	n := f.victim.running()
	if n == nil {
		return false
	}
	f.note("%s", what)
	err := command(f.ctx, n)
	f.note("over: %s: %v", what, err)
	return err == nil
}

// transfer moves the leadership several times in a row, so that messages of several terms are on
// their way at once.
func (f *fault) transfer() {
	for range 1 + f.rand.IntN(4) {
		to := pick(f.rand, append(names(f.others), f.victim.Name, "")...)
		f.operate(fmt.Sprintf("transfer the leadership to %q", to), func(ctx context.Context, n *node.Node) error { return n.Transfer(ctx, to) })
	}
}

func (f *fault) snapshot() {
	f.operate("take a snapshot", func(ctx context.Context, n *node.Node) error { return n.Save(ctx) })
}

// changeMembers runs a change if the cluster is whole. An operator who removes a member or
// discards a disk at any other time may lose the majority for good.
func (f *fault) changeMembers(change func()) {
	if f.scenario.Nodes < 3 || !f.changing.TryLock() {
		return
	}
	defer f.changing.Unlock()
	if f.whole(f.ctx) == nil && len(f.members()) == 1+len(f.others) {
		change()
	}
}

// remove takes a member out. It leaves for good if the cluster has grown, or else comes back.
func (f *fault) remove() {
	f.changeMembers(func() {
		m := pick(f.rand, f.members()...)
		removed := f.operate("remove "+m.Name, func(ctx context.Context, n *node.Node) error { return n.Remove(ctx, m.Name, true) })
		sleep(f.ctx, f.lasts)
		if removed && len(f.others) >= f.scenario.Nodes && m.config.BootstrapExpect == 0 && m.isRemoved() {
			f.note("%s is turned off for good", m.Name)
			f.drop(m)
		} else {
			f.note("%s is restarted", m.Name)
			m.end(stop, 0)
		}
	})
}

func (f *fault) grow() {
	if len(f.others) <= f.scenario.Nodes {
		f.changeMembers(func() { f.note("%s is added", f.add(false).Name) })
	}
}

func (f *fault) newDisk() {
	f.changeMembers(func() {
		f.note("gets an empty disk, and is down for %v", f.lasts)
		f.victim.replaceDisk(f.lasts)
	})
}
