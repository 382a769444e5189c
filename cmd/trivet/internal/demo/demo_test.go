//go:build unix

package demo

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/test/cluster"
)

func TestMain(m *testing.M) { os.Exit(cluster.Main(m, func(testing.TB) {})) }

// A runningDemo is a trivet demo process.
type runningDemo struct {
	t     *testing.T
	cmd   *exec.Cmd
	tmp   string
	lines chan string
	text  strings.Builder // all that was read
	ended bool
}

// A tableRow is one node in the demo's output.
type tableRow struct {
	name, role           string
	pid                  int
	redis, classic, http string
}

// ownDemoPorts waits until no other test on this machine runs a demo. Two that start at once
// would find the same ports free.
func ownDemoPorts(t *testing.T) {
	t.Helper()
	for end := time.Now().Add(2 * cluster.Patience); ; time.Sleep(50 * time.Millisecond) {
		lock, err := net.ListenPacket("udp", "127.0.0.1:31336")
		if err == nil {
			t.Cleanup(func() { lock.Close() })
			return
		}
		if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}

func startDemo(t *testing.T, flags ...string) *runningDemo {
	t.Helper()
	s := &runningDemo{t: t, tmp: t.TempDir(), lines: make(chan string, 1000)}
	s.cmd = exec.Command(cluster.Binary(t), append([]string{"demo"}, flags...)...)
	// What is meant for a node is not for those of the demo.
	s.cmd.Env = append(os.Environ(), "TMPDIR="+s.tmp, "TRIVET_PASSWORD=secret", "TRIVET_MAX_CLIENTS=nonsense")
	// The logs of its nodes are gone with it, so the race detector is to write elsewhere.
	races := t.TempDir()
	s.cmd.Env = append(s.cmd.Env, "GORACE="+os.Getenv("GORACE")+" log_path="+filepath.Join(races, "race"))
	s.cmd.Stderr = os.Stderr
	out, err := s.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		for r := bufio.NewScanner(out); r.Scan(); {
			s.lines <- r.Text()
		}
		close(s.lines)
	}()
	t.Cleanup(func() {
		if !s.ended {
			s.cmd.Process.Signal(os.Interrupt)
			s.cmd.Wait()
		}
		reports, _ := filepath.Glob(filepath.Join(races, "*"))
		for _, name := range reports {
			report, _ := os.ReadFile(name)
			cluster.NoRace(t, "the demo", report)
		}
		if t.Failed() {
			t.Logf("the demo printed:\n%s", &s.text)
		}
	})
	return s
}

// line waits for a line that the pattern fits, and returns what its groups say.
func (s *runningDemo) line(pattern string) []string {
	s.t.Helper()
	want, timeout := regexp.MustCompile(pattern), time.After(cluster.Patience)
	for {
		select {
		case l, ok := <-s.lines:
			if !ok {
				s.t.Fatalf("the demo ended without %s", pattern)
			}
			s.text.WriteString(l + "\n")
			if found := want.FindStringSubmatch(l); found != nil {
				return found
			}
		case <-timeout:
			s.t.Fatalf("the demo does not print %s", pattern)
		}
	}
}

// table waits for a table and returns its rows by role; that of the leader is
// under "leader".
func (s *runningDemo) table() (rows []tableRow, leader tableRow) {
	s.t.Helper()
	s.line(`^NODE +ROLE +PROCESS +REDIS +CLASSIC +HTTP$`)
	for range 3 {
		f := s.line(`^(node-\d) +(no leader|\S+) +(\d+) +(\S+) +(\S+) +(\S+)$`)
		pid, _ := strconv.Atoi(f[3])
		rows = append(rows, tableRow{f[1], f[2], pid, f[4], f[5], f[6]})
		if f[2] == "leader" {
			leader = rows[len(rows)-1]
		}
	}
	if leader.pid == 0 {
		s.t.Fatalf("no leader in %+v", rows)
	}
	return rows, leader
}

// stop sends an interrupt and checks that nothing is left behind.
func (s *runningDemo) stop(rows []tableRow) {
	s.t.Helper()
	s.cmd.Process.Signal(os.Interrupt)
	for l := range s.lines {
		s.text.WriteString(l + "\n")
	}
	err := s.cmd.Wait()
	s.ended = true
	if err != nil {
		s.t.Errorf("the demo ended with %v", err)
	}
	for _, r := range rows {
		if syscall.Kill(r.pid, 0) == nil {
			s.t.Errorf("%s still runs as process %d", r.name, r.pid)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(s.tmp, "*")); len(left) > 0 {
		s.t.Errorf("left behind: %q", left)
	}
}

// TestDemo kills the leader of a demo and watches it return.
func TestDemo(t *testing.T) {
	t.Parallel()
	ownDemoPorts(t)
	s := startDemo(t)
	rows, leader := s.table()
	hints := []string{
		s.line(`browser: (http:\S+)`)[1],
		s.line(`redis-cli -c -p (\d+) lpush orders hello`)[1],
		s.line(`kill -9 (\d+)`)[1],
		s.line(`redis-cli -c -p (\d+) rpop orders`)[1],
		s.line(` status --addr (\S+)`)[1],
		s.line(`python3 docs/classic_client.py --port (\d+)`)[1],
	}
	if hints[2] != strconv.Itoa(leader.pid) || port(leader.redis) == hints[3] || port(leader.classic) == hints[5] {
		t.Errorf("the leader is %+v, what to try is %q", leader, hints)
	}
	set(t, leader.redis) // which waits until the leader is ready
	if reply, err := http.Get(hints[0]); err != nil || reply.StatusCode != http.StatusOK {
		t.Errorf("%s: %v %v", hints[0], reply, err)
	}
	if err := syscall.Kill(leader.pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	s.line(leader.name + ` \(process ` + strconv.Itoa(leader.pid) + `\) has ended: signal: killed`)
	restarted := s.line(`^Restarted ` + leader.name + ` as process (\d+)`)[1]
	s.line(`^` + leader.name + ` has caught up`)
	after, next := s.table()
	for i, r := range after {
		want := strconv.Itoa(rows[i].pid)
		if r.name == leader.name {
			want = restarted
		}
		if r.role == "gone" || strconv.Itoa(r.pid) != want {
			t.Errorf("got %+v, want process %s", r, want)
		}
		set(t, r.redis) // a follower forwards
	}
	if out, errs, _ := cluster.Run(t, "status", "--addr", hints[4]); !strings.Contains(out, next.name) {
		t.Errorf("status prints %s%s", out, errs)
	}
	s.stop(after)
}

// TestDemoJobs starts at a base port that is taken, and retries a sample job that has failed.
func TestDemoJobs(t *testing.T) {
	t.Parallel()
	ownDemoPorts(t)
	const base = 6400
	if l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", base)); err == nil { // else another has it, as good for us
		defer l.Close()
	}
	s := startDemo(t, "--jobs", "--base-port", strconv.Itoa(base))
	rows, leader := s.table()
	for _, r := range rows {
		for _, addr := range []string{r.redis, r.classic, r.http} {
			if n, _ := strconv.Atoi(port(addr)); n <= base || n > base+50 {
				t.Errorf("%s has %s", r.name, addr)
			}
		}
	}
	queue := s.line(` failures (\S+) --addr`)[1]
	prints := func(pattern string, args ...string) {
		t.Helper()
		for end := time.Now().Add(cluster.Patience); ; time.Sleep(200 * time.Millisecond) {
			out, errs, _ := cluster.Run(t, append(args, "--addr", leader.redis)...)
			if regexp.MustCompile(pattern).MatchString(out) {
				return
			}
			if time.Now().After(end) {
				t.Fatalf("%q prints %s%s", args, out, errs)
			}
		}
	}
	prints(queue+` +\d+ +\d+ +[1-9]\d* +[1-9]\d* +(\S+ +){4}1 `, "queues") // delayed and failed jobs, and a worker
	prints(`retried [1-9]`, "retry", queue, "--all", "--yes")
	s.stop(rows)
}

func set(t *testing.T, addr string) {
	t.Helper()
	c := admin.Dialer{}.Open(addr)
	defer c.Close()
	err := c.Set(t.Context(), "greeting", "hello", 0).Err()
	// A node holds a write for two seconds, and an election on a busy machine can take longer.
	for end := time.Now().Add(cluster.Patience); strings.HasPrefix(fmt.Sprint(err), "LOADING") && time.Now().Before(end); {
		time.Sleep(20 * time.Millisecond)
		err = c.Set(t.Context(), "greeting", "hello", 0).Err()
	}
	if err != nil {
		t.Errorf("SET at %s: %v", addr, err)
	}
}

// TestDemoPorts takes the first ports: the demo uses the next, and keeps its
// data where it is told to.
func TestDemoPorts(t *testing.T) {
	t.Parallel()
	ownDemoPorts(t)
	for _, addr := range []string{"127.0.0.1:6379", "127.0.0.1:6381", "127.0.0.1:31337", "127.0.0.1:7379", "127.0.0.1:7946", "127.0.0.1:8379"} {
		if l, err := net.Listen("tcp", addr); err == nil { // else another has it, as good for us
			defer l.Close()
		}
	}
	data := filepath.Join(t.TempDir(), "kept", "here")
	s := startDemo(t, "--data", data, "--on-follower", "Forward")
	rows, _ := s.table()
	seen := map[string]bool{"127.0.0.1:6379": true, "127.0.0.1:6381": true, "127.0.0.1:31337": true, "127.0.0.1:8379": true}
	for _, r := range rows {
		for addr, base := range map[string]int{r.redis: 6379, r.classic: 31337, r.http: 8379} {
			_, text, _ := net.SplitHostPort(addr)
			port, _ := strconv.Atoi(text)
			if seen[addr] || port <= base || port > base+50 {
				t.Errorf("%s has %s", r.name, addr)
			}
			seen[addr] = true
		}
		set(t, r.redis) // a follower forwards
	}
	s.stop(rows)
	if left, _ := os.ReadDir(data); len(left) == 0 {
		t.Error("the data directory is gone")
	}
}
