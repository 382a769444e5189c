//go:build servers

package archive

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/random"
)

// cpu returns the time that all nodes have used.
func (s *site) cpu() (sum time.Duration) {
	for _, n := range s.Nodes {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", n.PID()))
		if err != nil {
			s.t.Fatal(err)
		}
		for _, field := range strings.Fields(string(stat))[13:15] {
			ticks, _ := strconv.Atoi(field)
			sum += time.Duration(ticks) * 10 * time.Millisecond
		}
	}
	return sum
}

func (s *site) send(p redis.Pipeliner) {
	if _, err := p.Exec(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
}

// noise cannot be compressed.
func noise(r *rand.Rand, size int) []byte {
	b := make([]byte, 0, size+8)
	for len(b) < size {
		b = binary.LittleEndian.AppendUint64(b, r.Uint64())
	}
	return b[:size]
}

// BenchmarkFollow sends 10,000 SETs a second to two clusters by turns. One has an archive, and the other a standby.
func BenchmarkFollow(b *testing.B) {
	const batch, batches, pause = 200, 500, 20 * time.Millisecond
	archived, primary, standby := newSite(b, 3), newSite(b, 3), newSite(b, 1)
	archived.follow("--addr", archived.Leader().Redis)
	standby.do("REPLICAOF " + strings.Replace(primary.Leader().Redis, ":", " ", 1))
	archived.archived()
	oldest, r := int64(0), random.New(b)
	cpu, took := map[*site]time.Duration{}, map[*site]time.Duration{}
	for b.Loop() {
		for _, s := range []*site{archived, primary} {
			c, before, began := s.Leader().Client(), s.cpu(), time.Now()
			for i := range batches {
				p := c.Pipeline()
				for j := range batch {
					p.Set(b.Context(), strconv.Itoa(i%50*batch+j), noise(r, 200), 0)
				}
				if s.send(p); i%25 == 0 {
					if status, err := s.Nodes[0].Status(b.Context()); err != nil {
						b.Fatal(err)
					} else if s == archived {
						oldest = max(oldest, *status.Node.Feed.ArchiveAge)
					}
				}
				time.Sleep(time.Until(began.Add(time.Duration(i+1) * pause)))
			}
			cpu[s] += s.cpu() - before
			took[s] += time.Since(began)
			c.Close()
		}
	}
	standby.do("DBSIZE => 10000")
	b.ReportMetric(float64(b.N*batch*batches)/took[archived].Seconds(), "writes/s")
	b.ReportMetric(float64(oldest), "max-age-s")
	b.ReportMetric(cpu[archived].Seconds()/cpu[primary].Seconds(), "cpu/standby's")
}

// BenchmarkRestoreQueue restores 100,000 jobs in BullMQ's layout, from an archive that has 4 GiB of other jobs.
func BenchmarkRestoreQueue(b *testing.B) {
	s, ctx, r := newSite(b, 1), b.Context(), random.New(b)
	c := s.Nodes[0].Client()
	defer c.Close()
	s.do("HSET bull:mail:meta version bullmq:5.0.0", "SET bull:mail:id 100000")
	var kill func()
	for id, p := 1, c.Pipeline(); id <= 100_000; id++ {
		p.HSet(ctx, fmt.Sprint("bull:mail:", id), "name", "send", "data", fmt.Sprintf(`"%x"`, noise(r, 250)), "opts", "{}", "timestamp", id)
		p.LPush(ctx, "bull:mail:wait", id)
		for range 10 {
			p.LPush(ctx, "backlog", noise(r, 4300))
		}
		if id%20 == 0 {
			s.send(p)
		}
		if id == 50_000 { // half is in the base, and half in changes
			kill = s.follow()
			s.archived()
		}
	}
	at := s.archived()
	kill()
	for b.Loop() {
		into := newSite(b, 3)
		restore := exec.Command(cluster.Binary(b), "restore", s.dir, "--at", at, "--queue", "bull:mail", "--yes", into.addr())
		running, stop := context.WithCancel(ctx)
		longest := make(chan time.Duration, 1)
		go func() { longest <- into.longestWait(running) }()
		out, err := restore.CombinedOutput()
		stop()
		b.ReportMetric((<-longest).Seconds(), "max-wait-s")
		if err != nil {
			b.Fatalf("%v\n%s", err, out)
		}
		into.do("LLEN bull:mail:wait => 100000")
		b.ReportMetric(float64(restore.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)/1024, "peak-MiB")
	}
}

// longestWait pushes to another queue until ctx ends.
func (s *site) longestWait(ctx context.Context) (longest time.Duration) {
	c := s.Nodes[0].Client()
	defer c.Close()
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		began := time.Now()
		if err := c.LPush(s.t.Context(), "other", "job").Err(); err != nil {
			s.t.Error(err)
		}
		longest = max(longest, time.Since(began))
	}
	return longest
}
