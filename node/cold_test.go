package node

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/sim/memfs"
	"github.com/trivetdb/trivet/node/internal/vfs"
	"github.com/trivetdb/trivet/resp"
)

const (
	coldJobSize = 1000
	coldSegment = 32 << 10
	coldDepth   = 1000 // jobs, which are four times the memory of a smallNode
)

// smallNode has a node keep nearly all of a backlog on disk. It works inside simulate.
func smallNode(conf *Config) {
	conf.Host = &host.Host{DataMemory: 256 << 10, ColdSegmentSize: coldSegment, SegmentSize: 64 << 10}
	conf.SnapshotBytes = fmt.Sprint(snapshotBytes)
}

func coldJob(n int) string { return strings.Repeat(fmt.Sprintf("job %05d;", n), coldJobSize/10) }

// A coldQueue is a list that holds the jobs from head up to tail.
type coldQueue struct {
	t          *testing.T
	head, tail int
}

// startBacklog starts a cluster of small nodes with a cold backlog.
func startBacklog(t *testing.T, nodes int) (*cluster, *coldQueue) {
	t.Helper()
	c, q := startCluster(t, nodes, smallNode), &coldQueue{t: t}
	q.push(c.members[0], coldDepth)
	c.save()
	for _, m := range c.members {
		m.mustBeCold(q)
	}
	return c, q
}

func (q *coldQueue) tryPush(conn *redis.Client, jobs int) error {
	var batch []any
	for i := range jobs {
		batch = append(batch, coldJob(q.tail+i))
	}
	err := conn.RPush(q.t.Context(), "queue", batch...).Err()
	if err == nil {
		q.tail += jobs
	}
	return err
}

func (q *coldQueue) push(m *member, jobs int) {
	q.t.Helper()
	conn := m.client()
	defer conn.Close()
	for ; jobs > 0; jobs -= 64 {
		if err := q.tryPush(conn, min(jobs, 64)); err != nil {
			q.t.Fatalf("push job %d: %v", q.tail, err)
		}
	}
}

// take pops jobs, and checks them.
func (q *coldQueue) take(m *member, jobs int) {
	q.t.Helper()
	conn := m.client()
	defer conn.Close()
	for ; jobs > 0; jobs -= 64 {
		got, err := conn.LPopCount(q.t.Context(), "queue", min(jobs, 64)).Result()
		q.compare(got, err, min(jobs, 64))
		q.head += len(got)
	}
}

func (q *coldQueue) drain(m *member) {
	q.t.Helper()
	q.take(m, q.tail-q.head)
	if left := m.must("EXISTS", "queue"); left != int64(0) {
		q.t.Fatal("the queue has more jobs than were pushed")
	}
}

// check reads all jobs.
func (q *coldQueue) check(m *member) {
	q.t.Helper()
	got, err := m.client().LRange(q.t.Context(), "queue", 0, -1).Result()
	q.compare(got, err, q.tail-q.head)
}

func (q *coldQueue) compare(got []string, err error, jobs int) {
	q.t.Helper()
	if err != nil || len(got) != jobs {
		q.t.Fatalf("got %d jobs from %d on, want %d: %v", len(got), q.head, jobs, err)
	}
	for i, job := range got {
		if job != coldJob(q.head+i) {
			q.t.Fatalf("job %d is %q", q.head+i, job)
		}
	}
}

// save has all nodes that run take a snapshot of everything, and finish the compaction that may follow.
func (c *cluster) save() {
	c.t.Helper()
	time.Sleep(200 * time.Millisecond) // followers learn what is committed
	for _, m := range c.members {
		if m.Node != nil {
			m.must("SAVE")
		}
	}
	time.Sleep(2 * time.Second)
}

func (m *member) mustBeCold(q *coldQueue) {
	q.t.Helper()
	if f := m.replica.Summary().Footprint; f.Cold < int64(q.tail-q.head)*coldJobSize*3/4 {
		q.t.Fatalf("%s has %d jobs, and they are not cold: %+v", m.host, q.tail-q.head, f)
	}
}

// coldFiles returns the sizes of the files in the directory of cold data, by path.
func (m *member) coldFiles() map[string]int64 {
	files := m.machine.Files()
	paths, _ := vfs.Match(files, filepath.Join(m.conf.DataDir, "cold"), "*")
	sizes := map[string]int64{}
	for _, path := range paths {
		if info, err := files.Stat(path); err == nil {
			sizes[path] = info.Size()
		}
	}
	return sizes
}

func (m *member) coldBytes() (total int64) {
	for _, size := range m.coldFiles() {
		total += size
	}
	return total
}

// shrinksTo waits until no node has more than so many bytes of cold files.
func (c *cluster) shrinksTo(bytes int64) {
	c.t.Helper()
	until(c.t, fmt.Sprint("cold files of at most ", bytes, " bytes"), func() bool {
		return !slices.ContainsFunc(c.members, func(m *member) bool { return m.Node != nil && m.coldBytes() > bytes })
	})
}

// restartOnRequest waits until the node asks for a restart, restarts it as trivet serve does, and returns the reason.
func (m *member) restartOnRequest() (why error) {
	m.c.t.Helper()
	select {
	case why = <-m.Fatal():
	case <-time.After(patience):
		m.c.t.Fatalf("%s does not ask for a restart", m.host)
	}
	if !errors.Is(why, ErrRenew) {
		m.c.t.Fatalf("%s ends for good: %v", m.host, why)
	}
	m.Kill()
	m.c.net.Kill(m.host)
	m.start()
	return why
}

// manifest returns the segments of the node's newest snapshot.
func (m *member) manifest() cold.Manifest {
	m.c.t.Helper()
	_, state, err := m.dir.Snapshots().Open(m.dir.NewestSnapshot().ID)
	if err != nil {
		m.c.t.Fatal(err)
	}
	defer state.Close()
	manifest, _, err := cold.ReadManifest(state)
	if err != nil {
		m.c.t.Fatal(err)
	}
	return manifest
}

func TestColdDataStayInPlace(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, q := startBacklog(t, 1)
		m := c.members[0]
		var accesses atomic.Int64
		m.machine.OnDisk(func(op memfs.Op, path string) {
			if filepath.Ext(path) == ".seg" && (op == memfs.Read || op == memfs.Write) {
				accesses.Add(1)
			}
		})
		before := m.dir.NewestSnapshot()
		m.must("SET", "k", "v")
		c.save()
		if now := m.dir.NewestSnapshot(); now.Index == before.Index || now.Size > 8<<10 || accesses.Load() > 0 {
			t.Errorf("the snapshot at %d has %d bytes, after %d accesses to segments", now.Index, now.Size, accesses.Load())
		}

		m.process.LosePower()
		m.kill()
		m.start()
		c.settled()
		if n := m.must("LLEN", "queue"); n != int64(coldDepth) || accesses.Load() > 0 {
			t.Errorf("a restart finds %v jobs, after %d accesses to segments", n, accesses.Load())
		}
		m.mustBeCold(q)
		q.drain(m)
		if accesses.Load() == 0 {
			t.Error("the test sees no reads of segments")
		}
	})
}

func TestColdSpaceComesBack(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, q := startBacklog(t, 3)
		q.take(c.members[1], coldDepth*3/4)
		c.shrinksTo(coldDepth * coldJobSize / 2)
		q.push(c.members[1], 200) // into segments that no snapshot has synced
		q.drain(c.members[1])
		c.shrinksTo(0)
	})
}

// A few keys that stay cold after a backlog keep neither their segments nor the reserve that a backlog needs.
func TestColdLeftovers(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 1, smallNode)
		m := c.members[0]
		reserved := func() int64 { held, _ := m.dir.Ballast().Space(); return held }
		c.save()
		before := reserved()
		var most []any
		for job := range coldDepth {
			if m.must("SET", job, coldJob(job)); job%200 != 0 {
				most = append(most, job)
			}
		}
		c.save()
		if n := reserved(); n < before+16*coldSegment {
			t.Fatalf("a backlog reserves only %d bytes, after %d", n, before)
		}
		m.must(append([]any{"DEL"}, most...)...)
		c.shrinksTo(coldSegment)
		until(t, "the reserve is given back", func() bool { return reserved() < before+4*coldSegment })
	})
}

func TestColdCompaction(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 1, smallNode)
		m := c.members[0]
		var pairs, most []any
		for job := range coldDepth {
			if pairs = append(pairs, job, coldJob(job)); job%8 != 0 {
				most = append(most, job)
			}
		}
		for batch := range slices.Chunk(pairs, 100) {
			m.must(append([]any{"MSET"}, batch...)...)
		}
		c.save()
		if n := m.coldBytes(); n < coldDepth*coldJobSize {
			t.Fatalf("only %d bytes are cold", n)
		}
		m.must(append([]any{"DEL"}, most...)...) // each segment keeps a few
		c.shrinksTo(coldDepth * coldJobSize / 4)

		m.process.LosePower()
		m.kill()
		m.start()
		c.settled()
		conn := m.client()
		for job := 0; job < coldDepth; job += 8 {
			if got, err := conn.Get(t.Context(), fmt.Sprint(job)).Result(); got != coldJob(job) {
				t.Fatalf("job %d is %q: %v", job, got, err)
			}
		}
	})
}

// TestColdViews keeps segments for a view while it is open, and no longer.
func TestColdViews(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, q := startBacklog(t, 3)
		m := c.members[1]
		c.sameState()
		for replies := m.dial("RAFT BACKUP"); ; {
			if v := replies.Receive(); v.IsError() {
				t.Fatalf("backup: %q", v.Str)
			} else if v.Kind == resp.Array { // the last
				break
			}
		}
		abandoned := m.dial("RAFT BACKUP")
		abandoned.says("$")
		abandoned.Close()
		if err := m.SaveAs(t.Context(), "named"); err != nil {
			t.Fatal(err)
		}

		view, _, err := m.Backup(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var before, after bytes.Buffer
		err = view.Encode(&before)
		q.drain(m)
		c.save()
		if err := errors.Join(err, view.Encode(&after)); err != nil || !bytes.Equal(before.Bytes(), after.Bytes()) {
			t.Errorf("the view has changed with the queue: %v", err)
		}
		view.Release()
		c.shrinksTo(0)
	})
}

// TestColdBackup restores a cold backlog over itself, on nodes of which one has the memory for it.
func TestColdBackup(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, q := newCluster(t, 3, smallNode), &coldQueue{t: t}
		small, large := c.members[0], c.members[2]
		large.conf.Host.DataMemory = 1 << 30
		c.start()
		c.raised()
		c.settled()
		q.push(small, coldDepth)
		c.sameState()
		small.mustBeCold(q)
		if n := large.coldBytes(); n > 0 {
			t.Errorf("the large node has %d bytes of cold data", n)
		}

		view, header, err := small.Backup(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		head, err := header.Append(nil)
		file := bytes.NewBuffer(head)
		if err := errors.Join(err, view.Encode(file)); err != nil {
			t.Fatal(err)
		}
		view.Release()
		saved := *q
		q.take(small, 300)
		q.push(small, 100)
		if _, err := small.Restore(t.Context(), bytes.NewReader(file.Bytes()), true); err != nil {
			t.Fatal(err)
		}
		c.sameState()
		small.mustBeCold(&saved)
		c.shrinksTo(coldDepth * coldJobSize * 3 / 2) // the old data and the backup's parts go
		saved.drain(small)
	})
}

func TestColdRecover(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, q := startBacklog(t, 3)
		m := c.settled()
		q.take(m, 10) // these are only in the log
		q.push(m, 40)
		time.Sleep(2 * time.Second) // or the pops count as undelivered, and return
		for _, m := range c.members {
			m.kill()
		}
		m.conf.Recover = m.host + ":once"
		m.start()
		c.settled()
		m.mustBeCold(q)
		q.check(m)
		for _, other := range c.others(m) {
			other.machine.ReplaceDisk()
			other.conf.Join = []string{m.conf.Gossip}
			other.start()
		}
		c.settled()
		c.sameState()
		q.drain(c.others(m)[0])
	})
}

// TestColdAtOldLevel keeps snapshots readable for older versions while the level is held back.
func TestColdAtOldLevel(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, q := newCluster(t, 1, func(conf *Config) { smallNode(conf); conf.MaxLevel = "3" }), &coldQueue{t: t}
		c.start()
		m := c.settled()
		until(t, "level 3", func() bool { return m.Level() == 3 })
		q.push(m, coldDepth)
		c.save()
		m.mustBeCold(q)
		_, state, err := m.dir.Snapshots().Open(m.dir.NewestSnapshot().ID)
		if err != nil {
			t.Fatal(err)
		}
		decoded, err := fsm.Decode(state)
		if err := errors.Join(err, state.Close()); err != nil || decoded.Bytes() < coldDepth*coldJobSize {
			t.Fatalf("the snapshot is not a canonical one of all jobs: %v", err)
		}

		m.kill()
		m.start()
		c.settled()
		m.mustBeCold(q)
		q.take(m, coldDepth*3/4)
		c.shrinksTo(coldDepth * coldJobSize / 2)

		m.stop()
		m.conf.MaxLevel = ""
		m.start()
		c.raised()
		c.save()
		if len(m.manifest()) == 0 {
			t.Error("the snapshot is no image at the newest level")
		}
		q.drain(m)
	})
}

// TestColdFullDisk has a backlog fill the disks. Nobody frees any space but its workers.
func TestColdFullDisk(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		const space = 3 << 20
		c, q := startCluster(t, 3, func(cfg *Config) {
			smallNode(cfg)
			cfg.WorkerUsers = "nobody" // or the producer would count as a worker once its address has drained the queue
		}), &coldQueue{t: t}
		for _, m := range c.members {
			m.machine.FillDisk(space)
		}
		m := c.members[1]
		conn := m.client()
		for range 2 {
			var err error
			for ; err == nil && q.tail-q.head < space/coldJobSize; err = q.tryPush(conn, 32) {
				time.Sleep(250 * time.Millisecond) // the disks are checked once a second
			}
			if err == nil || !strings.HasPrefix(err.Error(), "MISCONF") || q.tail-q.head < space/coldJobSize/3 {
				t.Fatalf("after %d jobs: %v", q.tail-q.head, err)
			}
			q.drain(m)
			c.shrinksTo(0)
			time.Sleep(time.Second)
			until(t, "pushes are accepted again", func() bool { return q.tryPush(conn, 1) == nil })
		}
		c.sameState()
	})
}

// damageCold damages the middle of each segment; see memfs.Disk.Damage.
func (m *member) damageCold(mask byte) {
	for path, size := range m.coldFiles() {
		m.machine.DamageFile(path, size/2, mask)
	}
}

// TestColdReadFails has a node meet a fault in a read, a digest or a write. Only damage costs it its state.
func TestColdReadFails(t *testing.T) {
	t.Parallel()
	// Each of these returns the error of the node that has the fault.
	read := func(q *coldQueue, m *member) error {
		return m.client().LRange(q.t.Context(), "queue", 0, -1).Err()
	}
	script := func(q *coldQueue, m *member) error {
		return m.client().EvalRO(q.t.Context(), `pcall(redis.pcall, 'LRANGE', KEYS[1], 0, -1) return 1`, []string{"queue"}).Err()
	}
	encode := func(q *coldQueue, m *member) error {
		view, _, err := m.Backup(q.t.Context())
		if err != nil {
			q.t.Fatal(err)
		}
		defer view.Release()
		return view.Encode(io.Discard)
	}
	flip := func(m *member) { m.damageCold(4) }
	once := func(m *member) { m.machine.FailNextRead(".seg") }
	for _, tc := range []struct {
		name    string
		fault   func(*member)
		meet    func(*coldQueue, *member) error // nil for pops at another node
		damaged bool
	}{
		{"flipped bit in a read", flip, read, true},
		{"flipped bit in a pop", flip, nil, true},
		{"bad sector in a backup", func(m *member) { m.damageCold(0) }, encode, true},
		{"one error in a script", once, script, false},
		{"one error in a pop", once, nil, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				c, q := startBacklog(t, 3)
				m := c.settled()
				id, other := m.id(), c.others(m)[0]
				tc.fault(m)
				popped := make(chan struct{})
				if tc.meet == nil {
					go func() {
						defer close(popped)
						q.take(other, coldDepth/2)
					}()
				} else {
					close(popped)
					var reply redis.Error
					if err := tc.meet(q, m); err == nil || errors.As(err, &reply) && kindOf(err) != "loading" {
						t.Errorf("the node answers: %v", err)
					}
				}
				if why := m.restartOnRequest(); !strings.Contains(why.Error(), ".seg") {
					t.Errorf("the node does not name the segment: %v", why)
				}
				<-popped
				if damage := m.dir.StateDamage(); (damage != nil) != tc.damaged || m.id() != id {
					t.Errorf("%s has become %s, with the damage %v", id, m.id(), damage)
				}
				c.recovered()
				c.sameState()
				q.check(m)
			})
		})
	}
}

// TestColdReadFailsInOldScript has a script try to catch the fault at level 0, where scripts run without limits.
func TestColdReadFailsInOldScript(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, q := newCluster(t, 1, func(conf *Config) { smallNode(conf); conf.MaxLevel = "0" }), &coldQueue{t: t}
		c.start()
		m := c.settled()
		q.push(m, coldDepth/2)
		c.save()
		m.machine.FailNextRead(".seg")
		got, err := m.client().EvalRO(t.Context(), `pcall(redis.pcall, 'LRANGE', KEYS[1], 0, -1) return 1`, []string{"queue"}).Result()
		if kind := kindOf(err); kind != "loading" && kind != "unknown" {
			t.Errorf("the node answers %v, %v", got, err)
		}
		m.restartOnRequest()
		c.settled()
		q.check(m)
	})
}
