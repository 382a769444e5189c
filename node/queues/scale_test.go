package queues_test

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/test/cluster"
)

// BenchmarkManyQueues has 50,000 queues among 5 million other keys. Run it with -benchtime 5x.
func BenchmarkManyQueues(b *testing.B) {
	nodes := cluster.Start(b, 1)
	nodes.Leveled()
	node := nodes.Nodes[0]
	c := node.Client()
	defer c.Close()
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	get := func(path, want string) {
		r, err := http.Get("http://" + node.HTTP + path)
		must(err)
		defer r.Body.Close()
		text, err := io.ReadAll(r.Body)
		if must(err); !strings.Contains(string(text), want) {
			b.Fatalf("%s: %.200s", path, text)
		}
	}
	fill := func(count int, lua string) {
		for i := 0; i < count; i += 1000 {
			must(c.Eval(b.Context(), "for i = ARGV[1], ARGV[1] + 999 do "+lua+" end return 1", nil, i).Err())
		}
		get("/queues?count=1", "queues")
	}
	// The whole process is measured, so watching costs the difference between the two runs.
	idle := func(b *testing.B) {
		cpu := func() (sum float64) {
			info := c.InfoMap(b.Context(), "cpu")
			for _, name := range []string{"used_cpu_user", "used_cpu_sys"} {
				seconds, err := strconv.ParseFloat(info.Item("CPU", name), 64)
				must(err)
				sum += seconds
			}
			return sum
		}
		least := 100.0 // leaves out snapshots and audits
		for b.Loop() {
			before := cpu()
			time.Sleep(queues.SampleInterval)
			least = min(least, 100*(cpu()-before)/queues.SampleInterval.Seconds())
		}
		b.ReportMetric(least, "%core")
	}
	b.Run("idle/empty", idle)
	fill(5_000_000, "redis.call('SET', 'huey.r.shop.' .. i, 1)")
	fill(50_000, "local q = 'bull:t' .. i redis.call('HSET', q .. ':meta', 'version', 'bullmq:6.0.0') redis.call('LPUSH', q .. ':wait', 1)")
	b.Run("idle/full", idle)
	for _, path := range []string{"/queues?count=200", "/queues", "/queues?name=bull:t49999", "/metrics"} {
		b.Run(path[1:], func(b *testing.B) {
			for b.Loop() {
				get(path, "bull:t")
			}
		})
	}
	b.Run("new", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			name := fmt.Sprint("fresh", i)
			must(c.LPush(b.Context(), "huey.redis."+name, 1).Err())
			get("/queues?search="+name, name)
		}
	})
}
