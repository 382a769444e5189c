//go:build pressure && linux

package pressure

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/internal/confine"
)

// A machine describes each node's disk and flags.
type machine struct {
	volume   int  // MiB, for a load that may fill it; 0 for eight times the memory
	roomy    bool // makes that twenty times, which a restore of the most keys needs
	readRate int  // bytes per second; 0 for no limit
	flags    []string
}

// A lab is a cluster whose nodes each have a cgroup and a volume. A test on it is a series of phases.
type lab struct {
	*cluster.Cluster
	machine
	t       *testing.T
	binary  string
	cgroups []*confine.Cgroup
	entry   *cluster.Node // which clients use: a follower, if there is one
	wasFull atomic.Bool   // a disk has been full
	excused func() bool   // findings are only logged; may be nil

	ctx   context.Context // of the phase; its end closes all connections
	abort context.CancelFunc

	mu       sync.Mutex
	activity string          // what is going on, for findings
	found    map[string]bool // the kinds of findings in this phase
}

func newLab(t *testing.T, m machine) *lab {
	l := &lab{machine: m, t: t, binary: *binary}
	if l.binary == "" {
		l.binary = cluster.Binary(t)
	}
	var volumes []*confine.Volume
	usual := 8 * *memoryMiB
	if m.roomy {
		usual = 20 * *memoryMiB
	}
	for range *nodes {
		v, c := confine.NewVolume(t, cmp.Or(m.volume, usual)), confine.NewCgroup(t, int64(memory()))
		if m.readRate > 0 {
			c.LimitReads(v, m.readRate)
		}
		volumes, l.cgroups = append(volumes, v), append(l.cgroups, c)
	}
	flags := append([]string{"--on-follower", "forward"}, m.flags...)
	if *before == "" { // the canary takes jobs, so otherwise no client on this host would be refused at a limit
		flags = append(flags, "--worker-users", "nobody")
	}
	l.Cluster = cluster.Of(t, cmp.Or(*before, l.binary), flags...)
	for i, v := range volumes {
		n := l.Add("--bootstrap-expect", strconv.Itoa(*nodes), "--data", filepath.Join(v.Dir, "data"))
		n.Through = l.cgroups[i].Through()
		n.Start()
	}
	l.Leveled()
	l.entry = append(l.Others(l.Leader()), l.Nodes[0])[0]
	return l
}

// phase runs f while it watches the nodes, and reports whether there was no finding. If a node dies, it
// closes all connections, which ends f.
func (l *lab) phase(name string, f func()) bool {
	l.ctx, l.abort = context.WithCancel(context.Background())
	l.found = map[string]bool{}
	l.doing(name)
	began := time.Now()
	var logged, kills []int64
	for i, n := range l.Nodes {
		logged, kills = append(logged, int64(len(readLog(n)))), append(kills, l.cgroups[i].OOMKills())
		l.cgroups[i].ResetPeak()
	}
	var running sync.WaitGroup
	running.Go(func() {
		defer l.abort()
		f()
	})
	for ended := false; !ended; {
		ended = !l.sleep(200 * time.Millisecond)
		for i, n := range l.Nodes {
			if how := death(n, readLog(n)[logged[i]:], l.cgroups[i].OOMKills() > kills[i]); how != "" {
				l.find(n.Name+" died", "%s", how)
				l.abort()
			}
		}
	}
	running.Wait()
	var peaks []int64
	for _, c := range l.cgroups {
		peaks = append(peaks, c.Peak()/mib)
	}
	l.t.Logf("%s: %.1f s, peak memory %v MiB", name, time.Since(began).Seconds(), peaks)
	return len(l.found) == 0
}

func readLog(n *cluster.Node) []byte {
	log, _ := os.ReadFile(n.Log) // a node that has not started has none
	return log
}

var (
	reexec    = regexp.MustCompile(`restarting the node in a new process.*`)
	lastWords = regexp.MustCompile(`(?m)^(panic|fatal error|trivet): .*`)
)

// death says how a node has died or restarted itself, or returns "".
func death(n *cluster.Node, log []byte, outOfMemory bool) string {
	switch {
	case outOfMemory:
		return "the kernel killed it for lack of memory"
	case !n.Running():
		return fmt.Sprintf("%s %s", n.Ended(), lastWords.Find(log))
	}
	return string(reexec.Find(log))
}

// cpuTime returns the CPU time that the clients' node has used, or 0 if it has died.
func (l *lab) cpuTime() (used time.Duration) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", l.entry.PID()))
	if fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:])); len(fields) > 12 {
		for _, field := range fields[11:13] { // utime and stime
			ticks, _ := strconv.Atoi(field)
			used += time.Duration(ticks) * 10 * time.Millisecond
		}
	}
	return used
}

// ioBytes returns how much the clients' node has read and written, on its disk and its connections.
func (l *lab) ioBytes() int64 {
	var read, written int64
	counts, _ := os.ReadFile(fmt.Sprintf("/proc/%d/io", l.entry.PID())) // empty if it has died
	_, _ = fmt.Sscanf(string(counts), "rchar: %d\nwchar: %d", &read, &written)
	return read + written
}

// doing names what goes on from here.
func (l *lab) doing(activity string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.activity = activity
}

// find fails the test. It prints one finding of each kind in a phase.
func (l *lab) find(kind, format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.found[kind] {
		l.found[kind] = true
		report := l.t.Errorf
		if l.excused != nil && l.excused() {
			report = l.t.Logf
		}
		report("FINDING in %s: %s: %.400s", l.activity, kind, fmt.Sprintf(format, args...))
	}
}

// fatal ends the phase and the calling goroutine with a finding. It first waits a moment, so that it does not
// report what merely follows from a node's death.
func (l *lab) fatal(kind, format string, args ...any) {
	if l.sleep(2 * time.Second) {
		l.find(kind, format, args...)
		l.abort()
	}
	runtime.Goexit()
}

// sleep reports whether the phase still runs afterwards.
func (l *lab) sleep(d time.Duration) bool { return sleep(l.ctx, d) }

func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// until waits for f to return nil.
func (l *lab) until(kind string, within time.Duration, f func() error) {
	for began := time.Now(); ; {
		err := f()
		if err == nil {
			return
		}
		if !l.sleep(200*time.Millisecond) || time.Since(began) > within {
			l.fatal(kind, "%v", err)
		}
	}
}

// together runs f for each of n clients of a node, once all are connected.
func (l *lab) together(at *cluster.Node, n int, f func(i int, c *client)) {
	var clients []*client
	for range n {
		clients = append(clients, l.connectTo(at))
	}
	var running sync.WaitGroup
	for i, c := range clients {
		running.Go(func() {
			defer c.Close()
			f(i, c)
		})
	}
	running.Wait()
	if l.ctx.Err() != nil {
		runtime.Goexit()
	}
}

// background runs f until stop cancels its context. Stop waits for f to return.
func (l *lab) background(f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(l.ctx)
	var running sync.WaitGroup
	running.Go(func() { f(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}
