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
	chartMiB   = 8192    // its volumes
	// fixedMiB is what the log and the file system take of any volume. Keys and garbage need space too, so those cases
	// get it back as far as it weighs more than on the chart's volumes.
	fixedMiB = 203
	jobSize  = 1 << 10
	jobBatch = 1000
)

// job returns bytes that depend on its number, and do not compress.
func job(number int) []byte {
	var seed [32]byte
	binary.LittleEndian.PutUint64(seed[:], uint64(number))
	data := make([]byte, jobSize)
	rand.NewChaCha8(seed).Read(data)
	return data
}

// A backlog is a way to store numbered jobs. Take removes them in the order in which they were added.
type backlog struct {
	overhead int // of a job in a backup
	add      func(ctx context.Context, p redis.Pipeliner, number int)
	take     func(ctx context.Context, p redis.Pipeliner, number int) *redis.StringCmd
}

var (
	listBacklog = backlog{
		2,
		func(ctx context.Context, p redis.Pipeliner, number int) { p.RPush(ctx, "mail", job(number)) },
		func(ctx context.Context, p redis.Pipeliner, _ int) *redis.StringCmd { return p.LPop(ctx, "mail") },
	}
	keyBacklog = backlog{
		31,
		func(ctx context.Context, p redis.Pipeliner, number int) {
			p.HSet(ctx, fmt.Sprint("job:", number), "data", job(number))
		},
		func(ctx context.Context, p redis.Pipeliner, number int) *redis.StringCmd {
			defer p.Del(ctx, fmt.Sprint("job:", number))
			return p.HGet(ctx, fmt.Sprint("job:", number), "data")
		},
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
	limit, began := confine.NewCgroup(t, memory), time.Now()
	line := slices.Concat(limit.Through(), []string{cluster.Binary(t), "serve", "--name", n.Name, "--data", n.Dir, "--bootstrap-expect", "1", "--restore"}, args)
	out, err = exec.CommandContext(t.Context(), line[0], line[1:]...).CombinedOutput()
	_, used := space(t, n.Dir)
	t.Logf("serve --restore took %.0f s and %d MiB of memory, and %d MiB of the volume are in use", time.Since(began).Seconds(), limit.Peak()>>20, used>>20)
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

// TestFourFifths restores data whose backup has 80 % of the size of the volumes, and then takes all jobs. In the
// archive, half of them arrive after the base, while as many are taken.
func TestFourFifths(t *testing.T) {
	for name, b := range map[string]backlog{"list": listBacklog, "keys": keyBacklog, "archive-list": listBacklog, "archive-keys": keyBacklog} {
		t.Run(name, func(t *testing.T) {
			mebibytes := *volumeMiB
			if name != "list" {
				mebibytes += fixedMiB * max(chartMiB-mebibytes, 0) / chartMiB
			}
			s, old := confined(t, *volumeNodes, mebibytes), newSite(t, 1)
			volume := int64(*volumeMiB) << 20
			first, end := 0, int(volume*4/5)/(jobSize+b.overhead)+jobBatch
			old.move(b, 0, end, 0, 0)
			source := []string{old.dir, "--restore-at", "latest"}
			kill := func() {}
			if strings.HasPrefix(name, "archive") {
				kill = old.follow()
				old.archived()
				old.move(b, end, end+end/2, 0, end/2)
				first, end = end/2, end+end/2
				old.archived()
			}
			kill()
			file := filepath.Join(t.TempDir(), "all.backup")
			old.trivet(0, "", "backup", "--output", file)
			info, err := os.Stat(file)
			if err != nil || info.Size() < volume*4/5 {
				t.Fatalf("the backup is too small for this test: %+v, %v", info, err)
			}
			t.Logf("the backup has %d jobs and %d MiB, which is %.1f %% of a volume", end-first, info.Size()>>20, 100*float64(info.Size())/float64(int64(mebibytes)<<20))
			old.Nodes[0].Kill()
			os.RemoveAll(old.Nodes[0].Dir)
			if first == 0 {
				source = []string{file}
			} else {
				os.Remove(file)
			}

			if out, err := foundWithin(t, nodeMemory, s.Nodes[0], source...); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			os.RemoveAll(source[0])
			began := time.Now()
			for _, n := range s.Nodes {
				n.Start()
			}
			s.Settled()
			t.Logf("all nodes were voters after %.0f s", time.Since(began).Seconds())
			s.SameState()
			s.move(b, 0, 0, first, end)
			c := s.Leader().Client()
			defer c.Close()
			s.Until("a job can be added", cluster.Patience, func(ctx context.Context) bool { return c.RPush(ctx, "new", job(0)).Err() == nil })
			s.do("DBSIZE => 1")
			s.SameState()
		})
	}
}

// What does not fit is refused with the cause, and its space is freed.
func TestTooLargeToFound(t *testing.T) {
	old := newSite(t, 1)
	old.move(listBacklog, 0, 400_000, 0, 0)
	n := confined(t, 1, 300).Nodes[0]
	out, err := foundWithin(t, nodeMemory, n, old.backup())
	if size, used := space(t, n.Dir); err == nil || !strings.Contains(string(out), "larger volumes") || used > fixedMiB<<20 {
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
