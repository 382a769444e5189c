package health

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
)

// facts are how the node a, of the voters a to c, is doing, and what its Monitor has done about it.
type facts struct {
	leads, applying, refused, full bool
	lag                            uint64
	busy                           time.Duration
	fault, transferErr, resignErr  error
	aside                          []string
	others                         map[string]peer.Status

	transfers, resignations int
	restart                 error
	refuses, published      bool
}

// A fakeNode is everything that a Monitor looks at.
type fakeNode struct {
	monitor *Monitor
	mu      sync.Mutex
	facts
}

func (n *fakeNode) get() facts {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.facts
}

func (n *fakeNode) set(change func(*facts)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change(&n.facts)
}

// after lets time pass, and returns the facts then.
func (n *fakeNode) after(d time.Duration) facts {
	time.Sleep(d)
	synctest.Wait()
	return n.get()
}

func (n *fakeNode) Leads() bool                      { return n.get().leads }
func (n *fakeNode) Self() (peer.Member, bool)        { return n.Members()[0], true }
func (n *fakeNode) OtherLeader() (peer.Member, bool) { return n.Members()[1], !n.Leads() }
func (n *fakeNode) Applied() uint64                  { return 1 }
func (n *fakeNode) Applying() bool                   { return n.get().applying }
func (n *fakeNode) Delayed() bool                    { return n.get().applying }
func (n *fakeNode) Restoring() bool                  { return false }
func (n *fakeNode) Refused() bool                    { return n.get().refused }
func (n *fakeNode) Fault() error                     { return n.get().fault }
func (n *fakeNode) Busy() time.Duration              { return n.get().busy }
func (n *fakeNode) Snapshotting() bool               { return false }
func (n *fakeNode) LogBytes() int64                  { return 0 }
func (n *fakeNode) Reserved() int64                  { return 0 }
func (n *fakeNode) Full() bool                       { return n.get().full }
func (n *fakeNode) DropSnapshots() error             { return nil }
func (n *fakeNode) StateDamage() error               { return nil }
func (n *fakeNode) Dropped() []string                { return nil }
func (n *fakeNode) FindDropped()                     {}
func (n *fakeNode) Aside() []string                  { return n.get().aside }

func (n *fakeNode) Lag(context.Context) (uint64, error) { return n.get().lag, nil }

func (n *fakeNode) PublishDiskFull(_ context.Context, full bool) {
	n.set(func(f *facts) { f.published = full })
}

func (n *fakeNode) DropAside() error {
	n.set(func(f *facts) { f.aside = nil })
	return nil
}

func (n *fakeNode) Members() []peer.Member {
	return []peer.Member{{ID: "a", Voter: true}, {ID: "b", Voter: true}, {ID: "c", Voter: true}}
}

func (n *fakeNode) Successor(context.Context, string) (consensus.Successor, error) {
	return consensus.Successor{Member: n.Members()[1], Status: n.get().others["b"]}, nil
}

func (n *fakeNode) Transfer(context.Context, string) error {
	n.set(func(f *facts) { f.transfers++ })
	return n.get().transferErr
}

func (n *fakeNode) Resign(context.Context, string) error {
	n.set(func(f *facts) { f.resignations++ })
	return n.get().resignErr
}

func (n *fakeNode) Status(_ context.Context, m peer.Member) (peer.Status, error) {
	return n.get().others[m.ID], nil
}

func (n *fakeNode) Survey(context.Context, []peer.Member) map[string]peer.Status {
	return n.get().others
}

// monitored runs f on virtual time, with a Monitor on a node that starts with some facts.
func monitored(t *testing.T, start facts, f func(*testing.T, *fakeNode)) {
	synctest.Test(t, func(t *testing.T) {
		n, log, tasks := &fakeNode{facts: start}, slog.New(slog.DiscardHandler), task.NewGroup()
		n.monitor = NewMonitor(Config{
			Group: n, Replica: n, Store: n, Peers: n, Log: log, SharedProcess: true,
			Disk:         NewDisk(func() (size, free uint64, err error) { return 0, 0, errors.ErrUnsupported }, log),
			Restart:      func(why error) { n.set(func(f *facts) { f.restart = why }) },
			RefuseGrowth: func(refuse bool) { n.set(func(f *facts) { f.refuses = refuse }) },
		})
		n.monitor.Start(tasks)
		defer tasks.Stop()
		f(t, n)
	})
}

// TestRestarts has a node in trouble become unready, and then restart, unless that would not help.
func TestRestarts(t *testing.T) {
	broken := errors.New("I/O error")
	for name, c := range map[string]struct {
		facts            facts
		problem, restart string
	}{
		"healthy":                 {facts{}, "", ""},
		"stalled":                 {facts{lag: 5}, "nothing was applied for", "the leader is 5 entries ahead"},
		"in a long entry":         {facts{lag: 5, applying: true}, "", ""},
		"stalled, disk full":      {facts{lag: 5, full: true, fault: broken}, "nothing was applied for", ""},
		"log fails":               {facts{fault: broken}, "the log cannot be stored", "I/O error"},
		"proposals refused":       {facts{leads: true, refused: true}, "rejecting proposals", "rejecting proposals"},
		"refused while replaying": {facts{leads: true, refused: true, applying: true}, "", ""},
		"refused on follower":     {facts{refused: true}, "", ""},
		"follower's disk hung":    {facts{busy: time.Minute}, "a disk write has been hanging", ""},
	} {
		t.Run(name, func(t *testing.T) {
			monitored(t, c.facts, func(t *testing.T, n *fakeNode) {
				f := n.after(restartTimeout - 3*checkPeriod)
				if got := n.monitor.Problem(); f.restart != nil || (got == "") != (c.problem == "") || !strings.Contains(got, c.problem) {
					t.Errorf("at first: %q, restart: %v", got, f.restart)
				}
				if f = n.after(6 * checkPeriod); (f.restart == nil) != (c.restart == "") || f.restart != nil && !strings.Contains(f.restart.Error(), c.restart) {
					t.Errorf("restart: %v", f.restart)
				}
			})
		})
	}
}

// TestSpaceComesBack gives a node that fell behind on a full disk time to catch up.
func TestSpaceComesBack(t *testing.T) {
	monitored(t, facts{lag: 5, full: true}, func(t *testing.T, n *fakeNode) {
		n.after(10 * restartTimeout)
		n.set(func(f *facts) { f.full = false })
		if f := n.after(restartTimeout - stallTimeout - 2*checkPeriod); f.restart != nil {
			t.Errorf("too early: %v", f.restart)
		}
		if f := n.after(4 * checkPeriod); f.restart == nil {
			t.Error("it never restarts")
		}
	})
}

// TestSuspendedProcess checks that time in which the process did not run counts little.
func TestSuspendedProcess(t *testing.T) {
	w := watchdog{last: time.Now().Add(-time.Hour), applied: 1}
	w.observe(sample{applied: 1, behind: true, refused: true, failing: true})
	if got := w.troubles(); got != (troubles{2 * checkPeriod, 2 * checkPeriod, 2 * checkPeriod}) {
		t.Errorf("after an hour of sleep: %+v", got)
	}
	if w.observe(sample{applied: 1}); w.troubles() != (troubles{}) {
		t.Errorf("while all is well: %+v", w.troubles())
	}
}

// TestHungLeader resigns, and restarts if Raft does not notice its successor.
func TestHungLeader(t *testing.T) {
	monitored(t, facts{leads: true, busy: hangTimeout}, func(t *testing.T, n *fakeNode) {
		if f := n.after(checkPeriod); f.resignations != 1 || f.restart != nil {
			t.Errorf("%d resignations, restart: %v", f.resignations, f.restart)
		}
		n.set(func(f *facts) { f.resignErr = consensus.ErrSuperseded })
		if f := n.after(checkPeriod); !errors.Is(f.restart, consensus.ErrSuperseded) {
			t.Errorf("restart: %v", f.restart)
		}
	})
}

// TestSlowLeader hands over only to a much faster disk. It retries a failure soon, and waits long
// after a success.
func TestSlowLeader(t *testing.T) {
	monitored(t, facts{leads: true, others: map[string]peer.Status{"b": {Sync: time.Second}}, transferErr: errors.New("busy")}, func(t *testing.T, n *fakeNode) {
		for range 20 {
			n.monitor.cfg.Disk.ObserveSync(2 * time.Second)
		}
		if f := n.after(3 * checkPeriod); f.transfers != 0 {
			t.Error("it hands over to a disk that is not much faster")
		}
		n.set(func(f *facts) { f.others = nil })
		if f := n.after(checkPeriod + slowRetry); f.transfers != 2 {
			t.Errorf("%d failed transfers", f.transfers)
		}
		n.set(func(f *facts) { f.transferErr = nil })
		if f := n.after(slowPause); f.transfers != 3 {
			t.Errorf("%d transfers", f.transfers)
		}
	})
}

// TestOneSlowSync keeps a leader that was paused during a sync.
func TestOneSlowSync(t *testing.T) {
	monitored(t, facts{leads: true}, func(t *testing.T, n *fakeNode) {
		disk := n.monitor.cfg.Disk
		disk.ObserveSync(2 * time.Second)
		disk.ObserveSync(time.Millisecond)
		if f := n.after(3 * checkPeriod); f.transfers != 0 {
			t.Error("it hands over after one slow sync")
		}
		disk.ObserveSync(2 * time.Second)
		if f := n.after(checkPeriod); f.transfers != 1 {
			t.Errorf("%d transfers after two slow syncs", f.transfers)
		}
	})
}

// TestDiskSpace refuses growth if the leader or a majority has no space.
func TestDiskSpace(t *testing.T) {
	var full peer.Status
	full.DiskFull = true
	type others = map[string]peer.Status
	for name, c := range map[string]struct {
		facts              facts
		refuses, transfers bool
	}{
		"all have space":          {facts{leads: true, others: others{"b": {}, "c": {}}}, false, false},
		"one follower is full":    {facts{leads: true, others: others{"b": full, "c": {}}}, false, false},
		"both are":                {facts{leads: true, others: others{"b": full, "c": full}}, true, false},
		"one is, and one is down": {facts{leads: true, others: others{"b": full}}, true, false},
		"both are down":           {facts{leads: true}, false, false},
		"the leader is full":      {facts{leads: true, full: true, others: others{"b": {}, "c": {}}}, true, true},
		"and one follower":        {facts{leads: true, full: true, others: others{"b": full, "c": {}}}, true, false},
		"the leader says so":      {facts{others: others{"b": {Short: true}}}, true, false},
		"only this follower is":   {facts{full: true}, false, false},
	} {
		monitored(t, c.facts, func(t *testing.T, n *fakeNode) {
			if f := n.after(checkPeriod); f.refuses != c.refuses || n.monitor.ShortOfSpace() != c.refuses || (f.transfers > 0) != c.transfers {
				t.Errorf("%s: refuses is %v, after %d transfers", name, f.refuses, f.transfers)
			}
			if got := n.get().published; got != (c.refuses && c.facts.leads) {
				t.Errorf("%s: published is %v", name, got)
			}
		})
	}
}

// TestDamagedDataAreKept keeps them until the node has caught up.
func TestDamagedDataAreKept(t *testing.T) {
	monitored(t, facts{lag: 1, applying: true, aside: []string{"damaged"}}, func(t *testing.T, n *fakeNode) {
		if n.after(time.Minute).aside == nil {
			t.Error("deleted while the node is behind")
		}
		n.set(func(f *facts) { f.lag = 0 })
		if n.after(2*checkPeriod).aside != nil {
			t.Error("still there")
		}
	})
}
