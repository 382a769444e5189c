//go:build servers && linux

package counts

import (
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// number returns what the group of a regular expression matches in a line of a text.
func number(t testing.TB, text, pattern string) float64 {
	t.Helper()
	match := regexp.MustCompile("(?m)^" + pattern).FindStringSubmatch(text)
	if match == nil {
		t.Fatalf("no %s in %.1000s", pattern, text)
	}
	n, err := strconv.ParseFloat(match[1], 64)
	check(t, err)
	return n
}

func scrape(t testing.TB, n *cluster.Node) string {
	reply, err := http.Get("http://" + n.HTTP + "/metrics")
	check(t, err)
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	check(t, err)
	return string(text)
}

// schedulerSample is how often the runtime makes a goroutine run for each latency that it records: its gTrackingPeriod.
const schedulerSample = 8

// runtimeCounts are what a node's Go runtime has counted.
type runtimeCounts struct{ allocs, bytes, wakeups float64 }

// inRuntime returns what run costs a node, beyond what it does when it is idle for as long.
func inRuntime(t testing.TB, n *cluster.Node, run func()) runtimeCounts {
	before, began := scrape(t, n), time.Now()
	run()
	took, after := time.Since(began), scrape(t, n)
	time.Sleep(took)
	later := scrape(t, n)
	grown := func(name string) float64 {
		name += ` (\S+)`
		return 2*number(t, after, name) - number(t, before, name) - number(t, later, name)
	}
	return runtimeCounts{
		grown("go_memstats_mallocs_total"), grown("go_memstats_alloc_bytes_total"), schedulerSample * grown("go_sched_latencies_seconds_count"),
	}
}

// inKernel returns a node's system calls and context switches during run. It needs perf, and root.
func inKernel(t testing.TB, n *cluster.Node, run func()) (calls, switches float64) {
	var report strings.Builder
	perf := exec.Command("perf", "stat", "-x,", "-e", "raw_syscalls:sys_enter,context-switches", "-p", strconv.Itoa(n.PID()), "sh", "-c", "echo; cat")
	perf.Stderr = &report
	in, err := perf.StdinPipe()
	check(t, err)
	out, err := perf.StdoutPipe()
	check(t, err)
	check(t, perf.Start())
	if _, err := out.Read(make([]byte, 1)); err == nil {
		run()
	}
	in.Close()
	if err := perf.Wait(); err != nil {
		t.Fatal(err, &report)
	}
	return number(t, report.String(), `(\d+),,raw_syscalls`), number(t, report.String(), `(\d+),,context-switches`)
}
