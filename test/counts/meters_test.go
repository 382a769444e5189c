//go:build counts && linux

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

// counts are what an operation costs a node.
type counts struct {
	allocs, bytes   float64
	wakeups         float64 // of goroutines
	io              float64 // system calls other than those of Go's scheduler
	calls, switches float64 // all system calls, and context switches; they depend on the machine's load
}

// count returns what each of run's operations costs a node, beyond what it does when it is idle for as long.
func count(t testing.TB, n *cluster.Node, run func(), operations float64) counts {
	var took time.Duration
	before := scrape(t, n)
	busy := perfStat(t, n, func() {
		began := time.Now()
		run()
		took = time.Since(began)
	})
	after := scrape(t, n)
	idle := perfStat(t, n, func() { time.Sleep(took) })
	later := scrape(t, n)
	metric := func(name string) float64 {
		name += ` (\S+)`
		return (2*number(t, after, name) - number(t, before, name) - number(t, later, name)) / operations
	}
	event := func(name string) float64 {
		name = `(\d+),,` + name + ","
		return (number(t, busy, name) - number(t, idle, name)) / operations
	}
	c := counts{
		allocs: metric("go_memstats_mallocs_total"), bytes: metric("go_memstats_alloc_bytes_total"),
		wakeups: schedulerSample * metric("go_sched_latencies_seconds_count"),
		io:      event(allCalls), calls: event(allCalls), switches: event("context-switches"),
	}
	for name := range strings.SplitSeq(schedulerCalls, ",") {
		c.io -= event(name)
	}
	return c
}

// Events of perf.
const (
	allCalls       = "raw_syscalls:sys_enter"
	schedulerCalls = "syscalls:sys_enter_futex,syscalls:sys_enter_nanosleep,syscalls:sys_enter_epoll_pwait,syscalls:sys_enter_sched_yield"
)

// perfStat returns the report on a node's events during run. It needs perf, and root.
func perfStat(t testing.TB, n *cluster.Node, run func()) string {
	var report strings.Builder
	perf := exec.Command("perf", "stat", "-x,", "-e", "context-switches,"+allCalls+","+schedulerCalls, "-p", strconv.Itoa(n.PID()), "sh", "-c", "echo; cat")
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
	return strings.ReplaceAll(report.String(), "<not counted>", "0") // if the node never ran
}
