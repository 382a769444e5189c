package node

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

var diskSeeds = flag.Int("disk-seeds", 8, "how many seeds TestFullDiskLargeTransactions tries")

const (
	smallVolume = 3 << 20
	largeJob    = 4000
)

func largeJobOf(n int) string { return strings.Repeat(fmt.Sprintf("job %05d;", n), largeJob/10) }

// A fullDisk is a small node whose disk is full of jobs.
type fullDisk struct {
	*member
	t    *testing.T
	jobs int
	logs *notes
}

// onSmallVolume starts a single small node at a level, with so many free bytes.
func onSmallVolume(t *testing.T, level uint64, free int64) *fullDisk {
	t.Helper()
	d := &fullDisk{t: t, logs: &notes{}}
	c := newCluster(t, 1, func(conf *Config) { smallNode(conf); conf.MaxLevel = fmt.Sprint(level) })
	c.members[0].conf.Log = slog.New(slog.NewTextHandler(d.logs, nil))
	c.start()
	d.member = c.settled()
	until(t, "the level is raised", func() bool { return d.Level() == level })
	d.machine.FillDisk(free)
	return d
}

// fill adds jobs until the disk stays full.
func (d *fullDisk) fill(add func(job int) []any) *fullDisk {
	d.t.Helper()
	conn := d.client()
	defer conn.Close()
	for ; !d.staysFull(); d.jobs++ {
		if err := conn.Do(d.t.Context(), add(d.jobs)...).Err(); err != nil {
			if d.jobs--; !strings.HasPrefix(err.Error(), "MISCONF") {
				d.t.Fatalf("after %d jobs: %v", d.jobs, err)
			}
		}
		time.Sleep(20 * time.Millisecond) // the disk is checked once a second
	}
	if d.jobs < smallVolume/largeJob/3 {
		d.t.Fatalf("the disk is full after %d jobs", d.jobs)
	}
	return d
}

func (d *fullDisk) staysFull() bool {
	for range 3 {
		if !d.health.ShortOfSpace() {
			return false
		}
		time.Sleep(time.Second)
	}
	return true
}

func asKey(job int) []any       { return []any{"SET", job, largeJobOf(job)} }
func asScheduled(job int) []any { return []any{"ZADD", "schedule", job * 7919 % 1009, largeJobOf(job)} }

// deleteEach returns the command that deletes each nth of the keys.
func (d *fullDisk) deleteEach(n int) []any {
	command := []any{"DEL"}
	for job := 0; job < d.jobs; job += n {
		command = append(command, job)
	}
	return command
}

// recovers waits until the node accepts producers again.
func (d *fullDisk) recovers() {
	d.t.Helper()
	conn := d.client()
	defer conn.Close()
	until(d.t, "the disk has space again", func() bool { return conn.LPush(d.t.Context(), "next", "job").Err() == nil })
	if len(d.Fatal()) > 0 {
		d.t.Fatalf("the node ends: %v", <-d.Fatal())
	}
}

// takeFreeSpace has another process fill the disk. It waits for the end of a snapshot, or it would get the ballast too.
func (m *member) takeFreeSpace() {
	m.c.t.Helper()
	until(m.c.t, "the ballast is back", func() bool { synctest.Wait(); return !m.dir.Ballast().Lent() })
	m.machine.FillDisk(0)
}

func (d *fullDisk) restart() {
	d.kill()
	d.start()
	d.c.settled()
}

// TestFullDiskRewritten moves jobs from all segments to another key, which writes each of them again.
func TestFullDiskRewritten(t *testing.T) {
	t.Parallel()
	const move = `for _, job in ipairs(redis.call('ZRANGE', 'schedule', 0, 1)) do
		redis.call('ZREM', 'schedule', job) redis.call('ZADD', 'queue', 0, job) end return redis.call('ZCARD', 'schedule')`
	for _, level := range []uint64{fsm.LevelBacklog, fsm.NewestLevel} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				d := onSmallVolume(t, level, smallVolume).fill(asScheduled)
				conn := d.client()
				for left := d.jobs; left > 0; {
					until(t, "jobs are moved", func() bool {
						n, err := conn.Eval(t.Context(), move, nil).Int()
						if err == nil {
							left = n
						} else if time.Sleep(time.Second); level == fsm.LevelBacklog || !spec.ErrorID("disk-behind").Matches(err) {
							t.Fatal(err)
						}
						return err == nil
					})
					if f := d.replica.Summary().Footprint; f.Resident-f.Pinned+d.dir.Cold().Pending() > 2*d.conf.Host.DataMemory {
						t.Fatalf("with %d of %d jobs left, the memory is full: %+v", left, d.jobs, f)
					}
				}
				d.restart()
				seen := map[string]bool{}
				for _, job := range d.client().ZRange(t.Context(), "queue", 0, -1).Val() {
					seen[job] = true
				}
				for job := range d.jobs {
					if !seen[largeJobOf(job)] {
						t.Fatalf("job %d is lost", job)
					}
				}
				d.must("FLUSHALL")
				d.c.shrinksTo(0)
				d.recovers()
			})
		})
	}
}

// TestFullDiskScatteredGarbage deletes too few jobs to make any segment sparse, and restarts without a free byte.
func TestFullDiskScatteredGarbage(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		d := onSmallVolume(t, fsm.NewestLevel, smallVolume).fill(asKey)
		d.c.save()
		d.takeFreeSpace()
		d.restart()
		d.takeFreeSpace()
		before := d.coldBytes()
		d.must(d.deleteEach(4)...)
		d.c.shrinksTo(before * 15 / 16)
		d.recovers()
		if got, err := d.client().Get(t.Context(), "1").Result(); got != largeJobOf(1) {
			t.Errorf("job 1 is %.20q: %v", got, err)
		}
		d.takeFreeSpace()
		d.must("FLUSHALL")
		d.c.shrinksTo(0)
		d.recovers()
	})
}

// TestFullDiskCompactsInLittleSpace has another process take most of the reserve. Small rounds must win it back.
func TestFullDiskCompactsInLittleSpace(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		d := onSmallVolume(t, fsm.NewestLevel, smallVolume).fill(asKey)
		d.c.save()
		d.takeFreeSpace()
		d.dir.Ballast().Drop()
		d.machine.FillDisk(smallVolume / 8)
		before := d.coldBytes()
		d.must(d.deleteEach(3)...)
		d.c.shrinksTo(before * 3 / 4)
	})
}

// TestFullDiskCancelsBackup has a backup, which nobody reads, keep the segments of deleted jobs.
func TestFullDiskCancelsBackup(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		d := onSmallVolume(t, fsm.NewestLevel, smallVolume).fill(asKey)
		view, _, err := d.Backup(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		unread, client := io.Pipe()
		defer unread.Close()
		go d.views.Stream(pressure.Backup, client, view.Encode, view.Release)
		never(t, "a backup that costs no space is cancelled", 3*time.Second, func() bool { return d.logs.has("cancelled a backup") })
		d.takeFreeSpace() // or the smaller headroom of half the jobs may be enough to let producers in
		d.must(d.deleteEach(2)...)
		if d.recovers(); !d.logs.has("cancelled a backup, because this node is short of disk space") {
			t.Error("the backup was not cancelled")
		}
	})
}

const rewriteAll = `for job = 0, ARGV[1] - 1 do redis.call('APPEND', job, '!') end return 1`

// outgrown returns a node with 6 MB of jobs, and so many free bytes.
func outgrown(t *testing.T, level uint64, free int64) *fullDisk {
	d := onSmallVolume(t, level, 1<<30)
	conn := d.client()
	for d.jobs < 1500 {
		_, err := conn.Pipelined(t.Context(), func(p redis.Pipeliner) error {
			for range 50 {
				p.Do(t.Context(), asKey(d.jobs)...)
				d.jobs++
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	d.c.save()
	d.machine.FillDisk(free)
	time.Sleep(2 * time.Second)
	return d
}

// TestEntryOutgrowsDisk has a node wait in an entry of level 4 that needs more space than there is.
func TestEntryOutgrowsDisk(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		d := outgrown(t, fsm.LevelBacklog, 1<<20)
		d.dial(fmt.Sprintf("EVAL %q 0 %d", rewriteAll, d.jobs))
		until(t, "the node says what it needs", func() bool { return d.logs.has("enlarge the volume") && d.logs.has("more_mb=") })
		never(t, "the node ends", 40*time.Second, func() bool { time.Sleep(time.Second); return len(d.Fatal()) > 0 })
		d.Kill() // which has to end the wait
		d.kill()
		d.start()
		time.Sleep(5 * time.Second)
		d.machine.UnfillDisk()
		d.c.settled()
		if d.recovers(); d.must("STRLEN", d.jobs-1) != int64(largeJob+1) {
			t.Error("the script has not run to its end")
		}
	})
}

// TestRequestOutgrowsDisk has the state refuse the same script.
func TestRequestOutgrowsDisk(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		d := outgrown(t, fsm.NewestLevel, 4<<20)
		before := d.coldBytes()
		if err := d.client().Eval(t.Context(), rewriteAll, nil, d.jobs).Err(); !spec.ErrorID("disk-limit").Matches(err) {
			t.Fatalf("the script gets %v", err)
		}
		if n := d.must("APPEND", 0, "?"); n != int64(largeJob+1) {
			t.Errorf("the script has left job 0 with %v bytes", n)
		}
		d.c.shrinksTo(before + before/16)
		d.recovers()
	})
}

// One request can make data cold and fill the disk, so the allowance has to be there first.
func TestAllowanceComesBeforeColdData(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		d := onSmallVolume(t, fsm.NewestLevel, smallVolume)
		granted := func(wantEarly bool) func() bool {
			return func() (ok bool) {
				d.replica.View(func(s *fsm.State) {
					made, early := s.Grant()
					_, left, holds := s.Allowance()
					ok = made && early == wantEarly && holds != early && left > 0 && left < 2*smallVolume
				})
				return ok
			}
		}
		until(t, "there is an early grant", granted(true))
		for job := range 100 {
			d.must(asKey(job)...)
		}
		until(t, "the grant holds", granted(false))
	})
}

// TestFastProducerLeavesHeadroom fills the disk faster than the node checks it. Workers can move jobs all the same.
func TestFastProducerLeavesHeadroom(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		d := onSmallVolume(t, fsm.NewestLevel, smallVolume)
		conn := d.client()
		for ; d.jobs < 100; d.jobs++ {
			d.must(asKey(d.jobs)...)
		}
		time.Sleep(1100 * time.Millisecond)
		for !d.health.ShortOfSpace() {
			const add = `for job = ARGV[1], ARGV[1] + 3 do redis.call('SET', job, string.rep('x', ARGV[2])) end return 1`
			if conn.Eval(t.Context(), add, nil, d.jobs, largeJob).Err() == nil { // which takes no space in the log
				d.jobs += 4
			} else {
				time.Sleep(20 * time.Millisecond)
			}
		}
		time.Sleep(2 * time.Second)
		var left int64
		if d.replica.View(func(s *fsm.State) { _, left, _ = s.Allowance() }); left < int64(d.jobs)*largeJob/12 {
			t.Errorf("after %d jobs, workers may write %d bytes", d.jobs, left)
		}
	})
}

// TestAllowanceFollowsMajority lets one small disk fall behind, and refuses what two cannot take.
func TestAllowanceFollowsMajority(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, _ := startBacklog(t, 3)
		leader := c.settled()
		index := leader.replica.Applied()
		if time.Sleep(5 * time.Second); leader.replica.Applied() > index+1 {
			t.Errorf("an idle cluster has gone from entry %d to %d", index, leader.replica.Applied())
		}
		for i, m := range c.others(leader) {
			m.machine.FillDisk(1 << 20)
			time.Sleep(3 * time.Second)
			var left int64
			leader.replica.View(func(s *fsm.State) { _, left, _ = s.Allowance() })
			if small := left <= 2<<20; small != (i == 1) || left <= 0 {
				t.Errorf("with %d small disks, %d bytes may be written", i+1, left)
			}
		}
	})
}

func TestUnfinishedSnapshotIsDeleted(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		d := onSmallVolume(t, fsm.NewestLevel, smallVolume)
		dir := filepath.Join(d.conf.DataDir, "snapshots", "2-9-1.tmp")
		if err := d.machine.Files().MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := vfs.WriteFile(d.machine.Files(), filepath.Join(dir, "state.bin"), []byte("half")); err != nil {
			t.Fatal(err)
		}
		d.restart()
		if _, err := d.machine.Files().Stat(dir); !os.IsNotExist(err) {
			t.Errorf("it is still there: %v", err)
		}
	})
}

// TestRestoreGivesUpItsFile counts the space of the received file as free, and empties it before the data are loaded.
func TestRestoreGivesUpItsFile(t *testing.T) {
	t.Parallel()
	file, err := os.Create(filepath.Join(t.TempDir(), "backup"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	simulate(t, func(t *testing.T) {
		c, q := startBacklog(t, 1)
		m := c.members[0]
		view, header, err := m.Backup(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		head, _ := header.Append(nil)
		_, err = file.Write(head)
		if err := errors.Join(err, view.Encode(file)); err != nil {
			t.Fatal(err)
		}
		view.Release()
		m.must("FLUSHALL")
		c.shrinksTo(0)
		restore := func(free int64) error {
			m.machine.FillDisk(free)
			file.Seek(0, io.SeekStart)
			_, err := m.Restore(t.Context(), backend.Spooled{File: file}, false)
			return err
		}
		const size = coldDepth * coldJobSize
		if err := restore(size); !spec.ErrorID("restore-disk").Matches(err) {
			t.Errorf("with space for the parts alone: %v", err)
		}
		// The file is not on the simulated disk, so the end of the restore needs its space back.
		done := make(chan error, 1)
		go func() { done <- restore(size * 3 / 2) }()
		until(t, "the file is emptied", func() bool { info, _ := file.Stat(); return info.Size() == 0 })
		m.machine.UnfillDisk()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		q.check(m)
	})
}

// TestFullDiskLargeTransactions rewrites jobs in transactions of up to three log segments, which the log, the
// snapshots and the cold segments all need space for. Whichever are refused, a snapshot must remain possible.
func TestFullDiskLargeTransactions(t *testing.T) {
	t.Parallel()
	const segment, job = 1 << 20, 32 << 10
	for seed := range uint64(*diskSeeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				random := rand.New(rand.NewPCG(seed, 0))
				c := startCluster(t, []int{1, 1, 1, 3}[seed%4], func(conf *Config) {
					conf.Host = &host.Host{DataMemory: 8 * segment, ColdSegmentSize: segment / 4, SegmentSize: segment}
					conf.SnapshotBytes = fmt.Sprint(segment)
				})
				m, free := c.settled(), 14*segment+random.Int64N(4*segment)
				for _, m := range c.members {
					m.machine.FillDisk(free)
					m.machine.SlowDisk(time.Duration(random.IntN(3)) * time.Millisecond)
				}
				conn, data, jobs := m.client(), strings.Repeat("x", job), 0
				for refused := 0; refused < 20; time.Sleep(50 * time.Millisecond) {
					if refused++; conn.HSet(t.Context(), fmt.Sprint(jobs), "data", data).Err() == nil {
						jobs, refused = jobs+1, 0
					}
				}
				for round := range 30 {
					if !m.health.ShortOfSpace() || random.IntN(3) > 0 {
						from, n := random.IntN(jobs), 1+random.IntN(3*segment/job)
						_, err := conn.TxPipelined(t.Context(), func(p redis.Pipeliner) error {
							for i := range n {
								p.HSet(t.Context(), fmt.Sprint((from+i)%jobs), "data", data)
							}
							return nil
						})
						t.Logf("%d jobs: %v", n, err)
					} else { // which lets producers in again, with little to spare
						for range 8 {
							conn.Del(t.Context(), fmt.Sprint(random.IntN(jobs)))
						}
					}
					if time.Sleep(time.Duration(random.IntN(2)) * time.Second); round%10 == 9 {
						for _, m := range c.members {
							conn := m.client()
							until(t, m.host+" takes a snapshot", func() bool { time.Sleep(time.Second); return conn.Save(t.Context()).Err() == nil })
						}
					}
				}
			})
		})
	}
}

// Another process fills the disk while nothing is cold. Deleting takes more log than is left, and so a snapshot.
func TestFullDiskResidentKeys(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		const keys = 1000
		m := startCluster(t, 1, func(conf *Config) { smallNode(conf); conf.Host.DataMemory = 16 << 20 }).settled()
		until(t, "the level is raised", func() bool { return fsm.FeatureDiskAllowance.On(m.Level()) })
		m.machine.FillDisk(16 << 20)
		m.must("EVAL", "for i = 1, ARGV[1] do redis.call('SET', i .. string.rep('x', 1000), 1) end", 0, keys)
		m.c.save()
		time.Sleep(2 * time.Second)
		m.takeFreeSpace()
		for i := range keys {
			m.must("DEL", fmt.Sprint(i+1, strings.Repeat("x", 1000)))
			time.Sleep(100 * time.Millisecond)
		}
	})
}
