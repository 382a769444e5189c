//go:build libraries

package libraries

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/reference"
)

var moveKeys = flag.Int("move-keys", 100_000, "keys that TestMove moves besides the jobs")

var moveRounds = flag.Int("move-rounds", 1, "how often TestMoveFromSentinel then goes back to Redis, and to trivet again")

const fillScript = `for i = ARGV[1], ARGV[2] do redis.call('SET', 'filler:' .. i, string.rep(i, 10)) end return 1`

// startSwitch runs a service that connects to the address in a file.
func startSwitch(t *testing.T, file string) *service {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	s := &service{addr: l.Addr().String(), producers: l.Addr().String()}
	go s.accept(l, func() (net.Conn, error) {
		addr, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		return net.DialTimeout("tcp", strings.TrimSpace(string(addr)), time.Second)
	})
	return s
}

// TestMove runs the commands of docs/import.md, from Redis to trivet and back, while three libraries work.
func TestMove(t *testing.T) {
	c, theirs := startCluster(t, through), startReference(t)
	c.Leveled()
	ours, url := startService(t, c.Nodes).addr, "redis://"+theirs.addr
	for first := 1; first <= *moveKeys; first += 10_000 {
		if err := theirs.client.Eval(t.Context(), fillScript, nil, first, min(first+9999, *moveKeys)).Err(); err != nil {
			t.Fatal(err)
		}
	}
	primary := filepath.Join(t.TempDir(), "primary")
	if err := os.WriteFile(primary, []byte(theirs.addr), 0o600); err != nil {
		t.Fatal(err)
	}
	switchTo := func(addr string) string {
		return fmt.Sprintf("echo %s > %[2]s.new && mv %[2]s.new %[2]s", addr, primary)
	}
	front := startSwitch(t, primary)
	var scenarios []*scenario
	for _, l := range []library{bullmq, celery, sidekiq} {
		s := &scenario{t: t, library: l, mode: through, dir: t.TempDir(), cluster: c, service: front, tools: l.install(t, through)}
		s.env = append(append(s.environment(), "RETRY=yes"), s.tools.env...)
		scenarios = append(scenarios, s)
	}
	m := startMoving(t, ours, scenarios)
	for _, args := range [][]string{
		{"import", "--follow", url}, {"verify", url},
		{"cutover", url, "--clients-retry", "--reverse", ours, "--switch", switchTo(ours)}, {"verify", url},
		{"cutover", url, "--clients-retry", "--back", "--switch", switchTo(theirs.addr)}, {"verify", url},
	} {
		m.trivet(args...)
	}
	m.count()
	c.SameState()
}

// TestMoveFromSentinel runs the commands of docs/import.md for a Redis under Sentinel, while huey and Celery work
// through their Sentinel clients. Redis fails over in the middle.
func TestMoveFromSentinel(t *testing.T) {
	const password = "secret"
	c, g := startCluster(t, sentinel), reference.Setup{Password: password}.Group(t, "jobs", 2, 3*time.Second)
	admin := c.Nodes[0].Client()
	defer admin.Close()
	if err := admin.Do(t.Context(), "ACL", "SETUSER", "default", "resetpass", ">"+password).Err(); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TRIVET_PASSWORD", password)
	t.Setenv("REDISCLI_AUTH", password)
	ours, primary, watcher := startService(t, c.Nodes).addr, g.Servers[0], "redis://"+g.Sentinels[0].Addr
	(&moving{t: t, addr: ours}).trivet("import", "--follow", "redis://"+primary.Addr)

	listed := &service{}
	for i, n := range c.Nodes {
		listed.fronts = append(listed.fronts, n.Redis, g.Sentinels[i].Addr)
	}
	var scenarios []*scenario
	for _, l := range []library{huey, celery} {
		s := &scenario{t: t, library: l, mode: sentinel, dir: t.TempDir(), cluster: c, service: listed, tools: l.install(t, sentinel)}
		s.env = append(append(s.environment(), "RETRY=yes", "GROUP="+g.Name, "PASSWORD="+password), s.tools.env...)
		scenarios = append(scenarios, s)
	}
	m := startMoving(t, ours, scenarios)
	m.trivet("verify", "redis://"+primary.Addr)
	primary = m.failOver(g)
	url := "redis://" + primary.Addr
	m.trivet("import", "--follow", "--replace", url)
	m.trivet("cutover", url, "--clients-retry", "--sentinel", watcher, "--reverse", ours)
	m.trivet("verify", url)
	for range *moveRounds {
		m.trivet("cutover", url, "--clients-retry", "--sentinel", watcher, "--back")
		g.Settle(t)
		m.trivet("cutover", url, "--clients-retry", "--sentinel", watcher, "--reverse", ours)
	}
	m.count()
}

// failOver kills the primary at a moment when no job is on its way, since Redis's own failover loses those. It
// returns the next primary, which the old one follows.
func (m *moving) failOver(g *reference.Group) (next *reference.Redis) {
	t, old := m.t, g.Servers[0]
	signal := func(sig syscall.Signal) {
		for _, s := range m.scenarios {
			if err := s.producers[0].cmd.Process.Signal(sig); err != nil {
				t.Fatal(err)
			}
		}
	}
	signal(syscall.SIGSTOP)
	for _, s := range m.scenarios {
		s.until("the workers have run all jobs", func(l *ledger) bool { return len(l.missing()) == 0 })
	}
	time.Sleep(time.Second) // for a last one that its producer has not noted
	if err := old.Client.Do(t.Context(), "CLIENT", "PAUSE", 600_000, "WRITE").Err(); err != nil {
		t.Fatal(err)
	}
	signal(syscall.SIGCONT)
	for _, r := range g.Servers[1:] {
		reference.Until(t, "a replica has all writes", func(context.Context) bool { return r.Info("master_repl_offset") == old.Info("master_repl_offset") })
	}
	old.Kill()
	reference.Until(t, "the Sentinels agree on another primary", func(context.Context) bool {
		at := slices.IndexFunc(g.Servers[1:], func(r *reference.Redis) bool {
			return !slices.ContainsFunc(g.Sentinels, func(s *reference.Redis) bool { return g.View(s)["runid"] != r.Info("run_id") })
		})
		next = g.Servers[at+1]
		return at >= 0
	})
	old.Restart()
	reference.Until(t, "the old primary follows", func(context.Context) bool { return old.Info("master_link_status") == "up" })
	g.Settle(t)
	return next
}

// A moving runs commands while libraries work.
type moving struct {
	t         *testing.T
	addr      string
	scenarios []*scenario
}

func startMoving(t *testing.T, addr string, scenarios []*scenario) *moving {
	for _, s := range scenarios {
		s.work()
		s.produce("JOBS=1", "STEADY=yes")
	}
	return &moving{t, addr, scenarios}
}

func (m *moving) awaitWork() {
	for _, s := range m.scenarios {
		before := read(m.t, s.dir)
		s.until("jobs are made and run", func(l *ledger) bool { return len(l.made) > len(before.made)+50 && len(l.runs) > len(before.runs)+50 })
	}
}

func (m *moving) trivet(args ...string) {
	m.t.Helper()
	for try := 1; ; try++ {
		m.awaitWork()
		began := time.Now()
		out, err := exec.CommandContext(m.t.Context(), cluster.Binary(m.t), append(args, "--addr", m.addr)...).CombinedOutput()
		if m.t.Logf("trivet %s, %v:\n%s", args[0], time.Since(began), out[max(0, len(out)-*tail):]); err == nil {
			return
		}
		// On a busy machine a cutover may give up to save a job.
		if try == 5 || !strings.Contains(string(out), "workers take jobs faster") {
			m.t.Fatal(err)
		}
	}
}

// count stops the producers, and fails the test unless all jobs run.
func (m *moving) count() {
	t := m.t
	for _, s := range m.scenarios {
		if err := os.WriteFile(filepath.Join(s.dir, "stop"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, s := range m.scenarios {
		if status := s.producers[0].ends(patience); status != 0 {
			t.Fatalf("the producer of %s ended with status %d", s.library.name, status)
		}
		began := time.Now()
		s.until("all accepted jobs ran", func(l *ledger) bool { return len(l.missing()) == 0 || time.Since(began) > time.Minute+s.library.slow })
		s.stopWorkers()
		l := read(t, s.dir)
		t.Logf("%s: %d jobs accepted, %d ran twice, %d errors of producers", s.library.name, len(l.made), len(l.repeated()), len(l.unsure))
		if len(l.missing()) > 0 || len(l.wrong) > 0 {
			s.trace(l.missing())
			t.Errorf("%s: lost %.300q, wrong %.300q", s.library.name, l.missing(), l.wrong)
		}
	}
}
