//go:build servers && faults

package archive

import (
	"bytes"
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/internal/confine"
)

var (
	volumeMiB   = flag.Int("volume", 2048, "MiB of each volume that a backup is restored into")
	volumeNodes = flag.Int("nodes", 3, "how many nodes the restored cluster has")
)

const (
	nodeMemory = 1 << 30 // the chart's
	jobSize    = 1 << 10
	jobBatch   = 1000
)

// job returns bytes that depend on its number, and do not compress.
func job(number int) []byte {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], uint64(number))
	data := make([]byte, jobSize)
	rand.NewChaCha8(seed).Read(data)
	return data
}

// A backlog is a way to store numbered jobs. They are taken in the order in which they were added.
type backlog struct {
	overhead int // of a job in a backup
	add      func(ctx context.Context, p redis.Pipeliner, number int)
	take     func(ctx context.Context, p redis.Pipeliner, number int) *redis.StringCmd
	finish   func(ctx context.Context, p redis.Pipeliner, number int) // removes a job that was taken
}

var (
	listBacklog = backlog{
		2,
		func(ctx context.Context, p redis.Pipeliner, number int) { p.RPush(ctx, "mail", job(number)) },
		func(ctx context.Context, p redis.Pipeliner, _ int) *redis.StringCmd { return p.LPop(ctx, "mail") },
		func(context.Context, redis.Pipeliner, int) {},
	}
	keyBacklog = backlog{
		31,
		func(ctx context.Context, p redis.Pipeliner, number int) {
			p.HSet(ctx, fmt.Sprint("job:", number), "data", job(number))
		},
		func(ctx context.Context, p redis.Pipeliner, number int) *redis.StringCmd {
			return p.HGet(ctx, fmt.Sprint("job:", number), "data")
		},
		func(ctx context.Context, p redis.Pipeliner, number int) { p.Del(ctx, fmt.Sprint("job:", number)) },
	}
)

// move adds and takes ranges of jobs by turns, and checks those that it takes.
func (s *site) move(b backlog, addFrom, addTo, takeFrom, takeTo int) {
	s.t.Helper()
	c, ctx := s.Leader().Client(), s.t.Context()
	defer c.Close()
	for addFrom < addTo || takeFrom < takeTo {
		p, taken := c.Pipeline(), map[int]*redis.StringCmd{}
		for end := min(addFrom+jobBatch, addTo); addFrom < end; addFrom++ {
			b.add(ctx, p, addFrom)
		}
		for end := min(takeFrom+jobBatch, takeTo); takeFrom < end; takeFrom++ {
			taken[takeFrom] = b.take(ctx, p, takeFrom)
		}
		// On a full disk, each read would wait for the commit of a write before it.
		for number := takeFrom - len(taken); number < takeFrom; number++ {
			b.finish(ctx, p, number)
		}
		if _, err := p.Exec(ctx); err != nil {
			s.t.Fatalf("before job %d was added and %d taken: %v", addFrom, takeFrom, err)
		}
		for number, reply := range taken {
			if got, _ := reply.Bytes(); !bytes.Equal(got, job(number)) {
				s.t.Fatalf("job %d differs", number)
			}
		}
	}
}

func space(t *testing.T, dir string) (size, used int64) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil {
		t.Fatal(err)
	}
	return int64(fs.Blocks) * fs.Bsize, int64(fs.Blocks-fs.Bavail) * fs.Bsize
}

// foundWithin runs serve --restore with a node's memory.
func foundWithin(t *testing.T, memory int64, n *cluster.Node, args ...string) (out []byte, err error) {
	limit := confine.NewCgroup(t, memory)
	line := slices.Concat(limit.Through(), []string{cluster.Binary(t), "serve", "--name", n.Name, "--data", n.Dir, "--bootstrap-expect", "1", "--restore"}, args)
	out, err = exec.CommandContext(t.Context(), line[0], line[1:]...).CombinedOutput()
	_, used := space(t, n.Dir)
	t.Logf("serve --restore took %d MiB of memory, and %d MiB of the volume are in use", limit.Peak()>>20, used>>20)
	return out, err
}

// confined returns a site whose nodes have not started, each with a volume and the chart's memory.
func confined(t *testing.T, nodes, mebibytes int) *site {
	var volumes []*confine.Volume
	var limits []*confine.Cgroup
	for range nodes { // they must outlast the nodes
		volumes, limits = append(volumes, confine.NewVolume(t, mebibytes)), append(limits, confine.NewCgroup(t, nodeMemory))
	}
	s := unborn(t, nodes)
	for i, n := range s.Nodes {
		n.Dir, n.Through = volumes[i].Dir, limits[i].Through()
		n.Arg("--data", n.Dir)
	}
	return s
}

// A source is a backup or an archive that has a range of jobs.
type source struct {
	args       []string // for --restore, the path first
	first, end int
	bytes      int64 // of a backup of the jobs
}

// newSource stores a backlog whose backup has at least so many bytes. In an archive, half of the jobs arrive after
// the base, while as many are taken.
func newSource(t *testing.T, b backlog, bytes int64, archived bool) source {
	old, file := newSite(t, 1), filepath.Join(t.TempDir(), "all.backup")
	jobs := int(bytes)/(jobSize+b.overhead) + jobBatch
	from := source{args: []string{file}, end: jobs}
	old.move(b, 0, jobs, 0, 0)
	if archived {
		from = source{args: []string{old.dir, "--restore-at", "latest"}, first: jobs / 2, end: jobs + jobs/2}
		kill := old.follow()
		old.archived()
		old.move(b, jobs, from.end, 0, from.first)
		old.archived()
		kill()
		defer os.Remove(file)
	}
	old.trivet(0, "", "backup", "--output", file)
	info, err := os.Stat(file)
	if err != nil || info.Size() < bytes {
		t.Fatalf("the backup is too small for this test: %+v, %v", info, err)
	}
	from.bytes = info.Size()
	old.Nodes[0].Kill()
	os.RemoveAll(old.Nodes[0].Dir)
	return from
}

// restoreAndDrain makes a new cluster of a source, and takes all jobs. It reports its figures as attributes, which the
// row volumes of test/bench reads.
func restoreAndDrain(t *testing.T, b backlog, from source) {
	s := confined(t, *volumeNodes, *volumeMiB)
	timed := func(step func()) (seconds float64) {
		began := time.Now()
		step()
		return time.Since(began).Seconds()
	}
	report := func(name string, figure float64) { t.Attr(name, fmt.Sprint(figure)) }
	report("percent", 100*float64(from.bytes)/float64(int64(*volumeMiB)<<20))
	report("restore-seconds", timed(func() {
		if out, err := foundWithin(t, nodeMemory, s.Nodes[0], from.args...); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}))
	os.RemoveAll(from.args[0])
	report("start-seconds", timed(func() {
		for _, n := range s.Nodes {
			n.Start()
		}
		s.Settled()
	}))
	if last := s.Nodes[len(s.Nodes)-1]; last != s.Leader() { // so that the jobs come from a copy
		s.trivet(0, "", "transfer-leader", last.Name)
	}
	// A client that pops nothing would count as a producer, whose writes go one by one on a full disk.
	s.do("CONFIG SET worker-users default")
	report("jobs-per-second", float64(from.end-from.first)/timed(func() { s.move(b, 0, 0, from.first, from.end) }))
	c := s.Leader().Client()
	defer c.Close()
	if err := c.ConfigSet(t.Context(), "worker-users", "").Err(); err != nil {
		t.Fatal(err)
	}
	s.Until("a job can be added", cluster.Patience, func(ctx context.Context) bool { return c.RPush(ctx, "new", job(0)).Err() == nil })
	s.do("DBSIZE => 1")
	s.SameState()
}

// TestFourFifths restores data whose backup has 80 % of the size of the volumes, and then takes all jobs.
func TestFourFifths(t *testing.T) {
	bytes := int64(*volumeMiB) << 20 * 4 / 5
	for _, c := range []struct {
		name     string
		backlog  backlog
		archived bool
	}{{"list", listBacklog, false}, {"keys", keyBacklog, false}, {"archive-list", listBacklog, true}, {"archive-keys", keyBacklog, true}} {
		t.Run(c.name, func(t *testing.T) { restoreAndDrain(t, c.backlog, newSource(t, c.backlog, bytes, c.archived)) })
	}
}

// What does not fit is refused with the cause, and its space is freed.
func TestTooLargeToFound(t *testing.T) {
	const empty = 203 << 20 // what the log and the file system take
	old := newSite(t, 1)
	old.move(listBacklog, 0, 400_000, 0, 0)
	n := confined(t, 1, 300).Nodes[0]
	out, err := foundWithin(t, nodeMemory, n, old.backup())
	if size, used := space(t, n.Dir); err == nil || !strings.Contains(string(out), "larger volumes") || used > empty {
		t.Errorf("%d of %d bytes stay in use: %v: %s", used, size, err, out)
	}

	old.do("FLUSHALL")
	members := backlog{add: func(ctx context.Context, p redis.Pipeliner, number int) {
		p.ZAdd(ctx, "retry", redis.Z{Member: number})
	}}
	old.move(members, 0, 3_000_000, 0, 0)
	out, err = foundWithin(t, 256<<20, confined(t, 1, 1024).Nodes[0], old.backup())
	if err == nil || !strings.Contains(string(out), "give the nodes more") {
		t.Errorf("%v: %s", err, out)
	}
}
