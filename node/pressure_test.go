package node

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/sim/memfs"
	"github.com/trivetdb/trivet/node/internal/sim/virtual"
	"github.com/trivetdb/trivet/resp"
)

// A testHeap is that of a node of 512 MiB, and has the size that a test gives it.
type testHeap struct {
	bytes               atomic.Int64
	collections, forced atomic.Uint64
}

// Sizes of a testHeap, in MiB.
const (
	normalHeap    = 100
	tightHeap     = 330
	criticalHeap  = 420
	exhaustedHeap = 500
)

func (h *testHeap) Live() (int64, uint64) { return h.bytes.Load(), h.collections.Load() }
func (h *testHeap) Used() int64           { return h.bytes.Load() }
func (h *testHeap) Collect()              { h.forced.Add(1) }

func (h *testHeap) set(mib int64) {
	h.bytes.Store(mib << 20)
	h.collections.Add(1)
}

// measure gives node a the heap. By their estimates, all nodes keep a coldDepth of jobs in memory.
func (h *testHeap) measure(c *Config) {
	if c.Host = (&host.Host{DataMemory: 16 << 20}); c.Name == "a" {
		c.Host.Gauge = &pressure.Gauge{Heap: h, Memory: 512 << 20, Ceiling: 512 << 20}
	}
}

// slowReads delays each read of cold data while a condition holds.
func (m *member) slowReads(while func() bool, by time.Duration) {
	m.machine.OnDisk(func(op memfs.Op, name string) {
		if op == memfs.Read && filepath.Ext(name) == ".seg" && while() {
			time.Sleep(by)
		}
	})
}

func TestTightHeapEvicts(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		h, q := new(testHeap), &coldQueue{t: t}
		c := startCluster(t, 3, h.measure)
		m := c.members[0]
		q.push(m, coldDepth)
		m.must("SET", "job", strings.Repeat("x", 100_000))
		if f := m.replica.Summary().Footprint; f.Cold > 0 {
			t.Fatalf("the estimates have caused an eviction: %+v", f)
		}
		h.set(tightHeap)
		until(t, "an idle node evicts everything", func() bool { return m.replica.Summary().Footprint.Resident < 20_000 })
		if level, live := m.metric("trivet_heap_pressure"), m.must("INFO", "memory").(string); level != "1" || !strings.Contains(live, "heap_live_human:330.00M") {
			t.Errorf("the pressure is %s, and INFO has\n%s", level, live)
		}

		q.push(m, coldDepth)
		h.set(criticalHeap)
		m.must("INCR", "n")
		if f := m.replica.Summary().Footprint; f.Resident > 20_000 {
			t.Errorf("an entry has not waited for the eviction: %+v", f)
		}

		// A heap that stays full is no reason to evict each small write, or to collect.
		written := m.replica.ColdStats().WrittenBytes
		for range 50 {
			h.set(criticalHeap)
			m.must("SET", "heartbeat", coldJob(0))
		}
		if more := m.replica.ColdStats().WrittenBytes - written; more > 0 || h.forced.Load() > 0 {
			t.Errorf("%d more bytes were evicted, with %d collections", more, h.forced.Load())
		}
		c.sameState()
		q.drain(m)
	})
}

// A node that has not started yet runs no pass.
func TestTightHeapEvictsWhileLoading(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		h, q := new(testHeap), &coldQueue{t: t}
		c := startCluster(t, 1, h.measure)
		m := c.members[0]
		for i := range coldDepth {
			m.must("SET", i, coldJob(i))
		}
		q.push(m, 10)
		c.save()
		m.stop()
		h.set(tightHeap)
		m.start()
		if f := m.replica.Summary().Footprint; f.Cold < coldDepth*coldJobSize {
			t.Errorf("after loading: %+v", f)
		}
		q.drain(m)
	})
}

func TestBackupIsCancelled(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		h := new(testHeap)
		m := startCluster(t, 1, h.measure).members[0]
		(&coldQueue{t: t}).push(m, coldDepth)
		h.set(tightHeap)
		m.c.save()
		h.set(normalHeap)
		m.slowReads(func() bool { return true }, time.Second)
		replies := m.dial("RAFT BACKUP")
		time.Sleep(time.Second)
		h.set(criticalHeap)
		m.must("INCR", "n")
		v := replies.Receive()
		for v.Kind == resp.Bulk {
			v = replies.Receive()
		}
		if n := m.metric(`trivet_cancelled_views_total{kind="backup",short_of="memory"}`); n != "1" || !strings.Contains(v.Str, "cancelled because the node is short of memory") {
			t.Errorf("%s cancellations, and the backup ends with %v", n, v)
		}
	})
}

// A restore drops large data to make room for its own, which frees nothing while a view holds them.
func TestLargeRestoreEndsViews(t *testing.T) {
	t.Parallel()
	for members, cancelled := range map[int]string{100: "0", 25_000: "1"} {
		simulate(t, func(t *testing.T) {
			m := startCluster(t, 1, new(testHeap).measure).members[0]
			m.must("EVAL", "for i = 1, ARGV[1] do redis.call('ZADD', 'z', i, i) end", 0, members)
			stalled, w := io.Pipe()
			defer stalled.Close()
			view, _ := m.replica.Freeze()
			go m.views.Stream(pressure.Digest, w, view.Encode, view.Release)
			if _, err := m.replica.Do(t.Context(), "SETTINGS|SET", fsm.NodeMemory, "16777216"); err != nil {
				t.Fatal(err)
			}
			if _, err := m.Restore(t.Context(), bytes.NewReader(m.backupBytes()), true); err != nil {
				t.Fatal(err)
			}
			if n := m.metric(`trivet_cancelled_views_total{kind="digest",short_of="memory"}`); n != cancelled {
				t.Errorf("%s digests were cancelled with %+v", n, m.replica.Summary().Footprint)
			}
		})
	}
}

// An entry and a snapshot that need too much stop the node, which goes on once it has the memory.
func TestOutOfMemory(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		h, q := new(testHeap), &coldQueue{t: t}
		c := startCluster(t, 1, h.measure)
		m := c.members[0]
		q.push(m, coldDepth)
		c.save()
		check := func(err error, advice string) {
			t.Helper()
			if !errors.As(err, new(pressure.Exhausted)) || errors.Is(err, ErrRenew) || !strings.Contains(err.Error(), advice) {
				t.Fatalf("the node ends with %v, want %q", err, advice)
			}
		}
		m.onSlowKey(func(progress func(int)) {
			h.set(exhaustedHeap)
			virtual.Work(time.Second, progress)
		})
		m.dial("INCR " + slowKey)
		stayWell(t, 30*time.Second, m)
		check(<-m.Fatal(), "memory limit of 768 MiB")
		m.kill()

		_, err := m.open(m.conf)
		check(err, "load the snapshot")

		h.set(normalHeap)
		m.start()
		until(t, "the entry is replayed", func() bool { return m.peek(slowKey) == "1" })
		m.mustBeCold(q) // to make room for that entry
		q.drain(m)
	})
}

// Reading cold data takes few steps, however slow the disk is.
func TestSlowColdReadsAreNoHang(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, q := startBacklog(t, 3)
		leader := c.settled()
		follower := c.others(leader)[0]
		term, clients := leader.group.Term(), &callers{t: t}
		for _, m := range c.members {
			until(t, "it is ready", m.Serves)
			m.slowReads(func() bool { return m.replica.Applied() < m.group.CommitIndex() }, 3*time.Second)
		}
		began := time.Now()
		clients.call(follower, "0", "EVAL", "for i = 1, 3 do redis.call('LREM', 'queue', 0, i) end return 0", 0)
		time.Sleep(time.Second)
		for i, m := range c.members {
			clients.call(m, "1", "INCR", fmt.Sprint("n", i))
		}
		stayWell(t, longTime, c.members...)
		clients.Wait()
		if took := time.Since(began); took < longTime+time.Second || leader.group.Term() != term {
			t.Errorf("after %v the term is %d, and was %d", took, leader.group.Term(), term)
		}
		for _, m := range c.members {
			m.machine.OnDisk(nil)
		}
		q.drain(leader)
	})
}

// Cancelled digests raise no alarm, and are repeated after a pause.
func TestDigestsAreCancelled(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, _ := startBacklog(t, 3)
		var slow atomic.Bool
		slow.Store(true)
		for _, m := range c.members {
			m.slowReads(slow.Load, time.Second)
		}
		cancel := func() (n int) {
			time.Sleep(2 * time.Second)
			for _, m := range c.members {
				if m.views.CancelNext(pressure.Disk) {
					n++
				}
			}
			return n
		}
		for began := time.Now(); cancel() == 0; {
			took(t, "the wait for a round", began, 0, 2*time.Minute)
		}
		cancel()
		since := time.Now()
		for range 20 {
			if cancel() > 0 {
				t.Fatalf("another round began after %v", time.Since(since))
			}
		}
		slow.Store(false)
		time.Sleep(time.Minute)
		for _, m := range c.members {
			if s := m.auditor.Status(); s.Diverged || s.Disputed || s.Agreed < since.Unix() {
				t.Errorf("%s: %+v", m.host, s)
			}
		}
	})
}

func TestTrackingTableShrinks(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		h := new(testHeap)
		k := newCacher(t, startCluster(t, 1, h.measure).members[0])
		k.do("CLIENT TRACKING ON")
		for i := range 90 {
			k.do(fmt.Sprint("GET ", strings.Repeat("k", 50_000), i))
		}
		k.hears("")
		h.set(criticalHeap)
		k.do("GET a")
		k.do("GET b")
		k.hears("*")
	})
}

// The old copies that a snapshot keeps go by themselves, so they must not displace the data in use.
func TestSnapshotEvictsNothing(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		h, q := new(testHeap), &coldQueue{t: t}
		m := startCluster(t, 1, h.measure).members[0]
		q.push(m, coldDepth)
		released := m.views.Snapshot(func() {})
		for range 2 { // the second collection has begun before the release
			h.set(tightHeap)
			m.must("INCR", "n")
			time.Sleep(2 * time.Second)
			released()
		}
		if f := m.replica.Summary().Footprint; f.Cold > 0 {
			t.Fatalf("beside a snapshot: %+v", f)
		}
		h.set(tightHeap)
		until(t, "a heap that stays tight evicts", func() bool { return m.replica.Summary().Footprint.Cold > 0 })
	})
}
