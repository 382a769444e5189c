package node

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/sim/memfs"
	"github.com/trivetdb/trivet/node/internal/vfs"
	"github.com/trivetdb/trivet/test/random"
)

// copyVolume copies the data directory of a node that is down. The result replaces its disk with that copy.
func (m *member) copyVolume() (restore func()) {
	must := func(err error) {
		if err != nil {
			m.c.t.Fatal(err)
		}
	}
	dirs, contents := []string{m.conf.DataDir}, map[string][]byte{}
	for i := 0; i < len(dirs); i++ {
		entries, err := m.machine.Files().ReadDir(dirs[i])
		must(err)
		for _, e := range entries {
			if path := filepath.Join(dirs[i], e.Name()); e.IsDir() {
				dirs = append(dirs, path)
			} else if e.Name() != "ballast" {
				contents[path], err = vfs.ReadFile(m.machine.Files(), path)
				must(err)
			}
		}
	}
	return func() {
		m.machine.ReplaceDisk()
		for _, dir := range dirs {
			must(m.machine.Files().MkdirAll(dir, 0o700))
		}
		for path, b := range contents {
			must(vfs.WriteFile(m.machine.Files(), path, b))
		}
		for _, dir := range dirs {
			must(m.machine.Files().SyncDir(dir))
		}
	}
}

// droppedJobs returns the list "jobs" of all backups that the node has kept.
func (m *member) droppedJobs() (jobs []string) {
	t := m.c.t
	t.Helper()
	for _, path := range m.dir.Dropped() {
		f, err := vfs.Open(m.machine.Files(), path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		data, err := backup.Open(f, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer data.Close()
		list, err := data.Run(t.Context(), "LRANGE", "jobs", "0", "-1")
		if err != nil {
			t.Fatal(err)
		}
		for _, job := range list.Elems {
			jobs = append(jobs, job.Str)
		}
	}
	return jobs
}

// A split is a cluster of which only the keeper has some acknowledged jobs. The two other nodes are down.
type split struct {
	*cluster
	keeper, older, lagging *member
	acknowledged           []string
}

func (s *split) push(m *member, kind string, jobs int) {
	for n := range jobs {
		job := fmt.Sprint(kind, "-", n)
		m.must("RPUSH", "jobs", job)
		s.acknowledged = append(s.acknowledged, job)
	}
}

// startSplit has two nodes acknowledge jobs, after so many elections that the third has missed. Then one of
// the two goes back to a volume from before the elections.
func startSplit(t *testing.T, elections int) *split {
	s := &split{cluster: startCluster(t, 3, nil)}
	s.keeper = s.settled()
	s.older, s.lagging = s.others(s.keeper)[0], s.others(s.keeper)[1]
	s.push(s.keeper, "old", 3)
	s.sameState()
	s.lagging.kill()
	s.older.kill()
	restore := s.older.copyVolume()
	s.older.start()
	for range elections {
		if err := s.leaderOf(s.keeper, s.older).Transfer(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
	}
	s.leaderOf(s.keeper, s.older)
	s.push(s.keeper, "lost", 30)
	s.older.kill()
	restore()
	return s
}

// goOn lets the two nodes without the jobs elect a leader and take writes.
func (s *split) goOn(jobs int) (leader *member) {
	s.older.start()
	s.lagging.start()
	leader = s.leaderOf(s.older, s.lagging)
	s.push(leader, "new", jobs)
	return leader
}

// checkKept wants each acknowledged job in the cluster or in a backup.
func (s *split) checkKept() {
	s.t.Helper()
	s.recovered()
	s.sameState()
	jobs, err := s.keeper.client().LRange(s.t.Context(), "jobs", 0, -1).Result()
	if err != nil {
		s.t.Fatal(err)
	}
	for _, m := range s.members {
		jobs = append(jobs, m.droppedJobs()...)
		if n := len(m.dir.Dropped()); n > 1 {
			s.t.Errorf("%s has %d backups", m.host, n)
		}
	}
	if lost := slices.DeleteFunc(slices.Clone(s.acknowledged), func(job string) bool { return slices.Contains(jobs, job) }); len(lost) > 0 {
		s.t.Errorf("%d jobs are lost: %v", len(lost), lost)
	}
}

func TestOlderVolume(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name      string
		elections int  // with one, the other two hold the keeper's last term a second time
		jobs      int  // that they take; with 60 their log is longer than the keeper's
		compact   bool // they have only a snapshot
		saved     bool // so has the keeper
		runs      bool // the keeper is cut off, and not down
	}{
		{name: "shorter log", jobs: 1},
		{name: "longer log", jobs: 60},
		{name: "older snapshot", jobs: 1, compact: true},
		{name: "newer snapshot", jobs: 60, compact: true},
		{name: "the keeper's snapshot", jobs: 1, saved: true},
		{name: "the keeper runs", jobs: 1, runs: true},
		{name: "same term, shorter log", elections: 1, jobs: 1},
		{name: "same term, longer log", elections: 1, jobs: 60},
		{name: "same term, snapshots", elections: 1, jobs: 60, compact: true, saved: true},
		{name: "the keeper's term is later", elections: 4, jobs: 60},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				s := startSplit(t, tc.elections)
				compact := func(m *member) {
					if err := m.replica.Compact(); err != nil {
						t.Fatal(err)
					}
				}
				if tc.saved {
					compact(s.keeper)
				}
				if s.isolate(s.keeper); !tc.runs {
					s.keeper.kill()
				}
				leader := s.goOn(tc.jobs)
				if tc.compact {
					compact(leader)
				}
				if s.net.HealAll(); !tc.runs {
					s.keeper.start()
				}
				s.checkKept()
			})
		})
	}
}

// The leader that the keeper meets has joined after the fork, from a snapshot.
func TestOlderVolumeBehindNewMember(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		s := startSplit(t, 0)
		s.keeper.kill()
		leader := s.goOn(60)
		if err := leader.replica.Compact(); err != nil {
			t.Fatal(err)
		}
		added := s.add(func(conf *Config) { conf.Join = []string{leader.conf.Gossip} })
		added.start()
		s.recovered()
		if err := leader.Transfer(t.Context(), added.host); err != nil {
			t.Fatal(err)
		}
		added.must("SET", "k", "v")
		s.keeper.start()
		s.checkKept()
	})
}

// The keeper loses power at random moments once it knows of the fork.
func TestKeepingSurvivesCrashes(t *testing.T) {
	t.Parallel()
	r := random.New(t)
	for range random.Size(3, 50) {
		simulate(t, func(t *testing.T) {
			s := startSplit(t, 0)
			m := s.keeper
			m.kill()
			s.goOn(1)
			m.start()
			until(t, "the fork is found", func() bool { return len(m.Fatal()) > 0 })
			m.kill()
			for range 5 {
				var left atomic.Int32
				left.Store(r.Int32N(60))
				m.machine.OnDisk(func(memfs.Op, string) {
					if left.Add(-1) == -1 {
						m.process.LosePower()
					}
				})
				m.Node, _ = m.open(m.conf) // it fails if the power goes in time
				m.machine.OnDisk(nil)
				if m.Node != nil {
					m.kill()
				}
				s.net.Kill(m.host)
			}
			m.start()
			s.checkKept()
		})
	}
}

// Nothing is dropped while the backup does not fit. Once it is written, only an operator deletes it.
func TestDroppedBackupStays(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		s := startSplit(t, 0)
		m := s.keeper
		m.kill()
		s.goOn(1)
		m.start()
		until(t, "the fork is found", func() bool { return len(m.Fatal()) > 0 })
		m.kill()
		m.machine.OnDisk(func(_ memfs.Op, path string) {
			if strings.Contains(path, "dropped-") && strings.HasSuffix(path, ".tmp") {
				m.machine.FillDisk(0)
			}
		})
		if _, err := m.open(m.conf); err == nil || !strings.Contains(err.Error(), "cannot keep them as a backup") {
			t.Fatalf("a start on a full disk: %v", err)
		}
		m.machine.OnDisk(nil)
		m.machine.UnfillDisk()
		s.net.Kill(m.host)
		m.start()
		s.checkKept()

		m.corrupt("k", "wrong")
		s.older.must("GETEX", "k")
		m.renew() // as a new member, without its data
		s.checkKept()

		m.removeFile(m.dir.Dropped()[0])
		until(t, "the node notices", func() bool { return len(m.dir.Dropped()) == 0 })
	})
}

// A deposed leader loses entries that were never committed, by truncation or by a snapshot. That is no fork.
func TestUncommittedEntriesAreNotKept(t *testing.T) {
	t.Parallel()
	for _, compact := range []bool{false, true} {
		simulate(t, func(t *testing.T) {
			c := startCluster(t, 3, nil)
			old := c.settled()
			old.must("SET", "k", "committed")
			c.isolate(old)
			go old.Write(t.Context(), 0, command("SET", "k", "uncommitted"))
			until(t, "an entry that is not committed", func() bool { return old.group.LastIndex() > old.group.CommitIndex() })
			time.Sleep(instant)
			old.kill()
			next := c.leaderOf(c.others(old)...)
			for range 5 {
				next.must("SET", "other", "v")
			}
			if compact {
				if err := next.replica.Compact(); err != nil {
					t.Fatal(err)
				}
			}
			c.net.HealAll()
			old.start()
			c.recovered()
			if kept := old.dir.Dropped(); len(kept) > 0 || old.peek("k") != "committed" {
				t.Errorf("it has %q, and has kept %v", old.peek("k"), kept)
			}
		})
	}
}
