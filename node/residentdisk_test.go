package node

import (
	"fmt"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

// allResident is a small node whose memory is larger than its disk.
func allResident(conf *Config) {
	smallNode(conf)
	conf.Host.DataMemory = 64 << 20
}

// The log can be cut only after a snapshot. If the next one did not fit, workers would use up the log, and then not even DEL could be written.
func TestFullDiskKeepsRoomForSnapshots(t *testing.T) {
	t.Parallel()
	for volume := int64(2 << 20); volume < 4<<20; volume += 400 << 10 {
		t.Run(fmt.Sprint(volume), func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				d := &fullDisk{t: t, member: startCluster(t, 1, allResident).settled()}
				until(t, "the level is raised", func() bool { return d.Level() == fsm.NewestLevel })
				d.machine.FillDisk(volume)
				conn := d.client()
				defer conn.Close()
				for ; !d.staysFull(); time.Sleep(50 * time.Millisecond) {
					if conn.LPush(t.Context(), "jobs", largeJobOf(d.jobs)).Err() == nil {
						d.jobs++
					}
				}
				const retry = "redis.call('RPOP', KEYS[1]) return redis.call('LPUSH', KEYS[1], ARGV[1])"
				for job := range int(volume / largeJob) {
					until(t, "a worker can retry a job", func() bool { return conn.Eval(t.Context(), retry, []string{"jobs"}, largeJobOf(job)).Err() == nil })
					time.Sleep(50 * time.Millisecond)
				}
				d.must("DEL", "jobs")
				d.recovers()
			})
		})
	}
}

// A follower on a full disk has missed that the data have shrunk, or were replaced.
func TestFullFollowerTakesSnapshot(t *testing.T) {
	t.Parallel()
	const before = 200
	for _, after := range []int{before / 8, before, before * 21 / 10} { // the last is more than the ballast and a log of varying size make room for
		t.Run(fmt.Sprint(after), func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				c := startCluster(t, 3, allResident)
				c.raised()
				leader := c.settled()
				absent := c.others(leader)[0]
				push := func(jobs int) {
					for job := range jobs {
						leader.must("LPUSH", "jobs", largeJobOf(job))
					}
					c.save()
				}
				push(before)
				for range 2 { // it deletes an older snapshot in between
					absent.takeFreeSpace()
					time.Sleep(3 * time.Second)
				}
				absent.stop()
				for _, jobs := range []int{before, after} {
					leader.must("DEL", "jobs")
					push(jobs)
				}
				absent.start()
				if after > before { // which fits only in place of its own data
					absent.restartOnRequest()
				}
				c.settled()
				c.sameState()
			})
		})
	}
}
