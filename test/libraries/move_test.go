//go:build libraries

package libraries

import (
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

var moveKeys = flag.Int("move-keys", 100_000, "keys that TestMove moves besides the jobs")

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
	for _, s := range scenarios {
		s.work()
		s.produce("JOBS=1", "STEADY=yes")
	}
	for _, args := range [][]string{
		{"import", "--follow", url}, {"verify", url},
		{"cutover", url, "--reverse", ours, "--switch", switchTo(ours)}, {"verify", url},
		{"cutover", url, "--back", "--switch", switchTo(theirs.addr)}, {"verify", url},
	} {
		for _, s := range scenarios {
			before := read(t, s.dir)
			s.until("jobs are made and run", func(l *ledger) bool { return len(l.made) > len(before.made)+50 && len(l.runs) > len(before.runs)+50 })
		}
		began := time.Now()
		out, err := exec.CommandContext(t.Context(), cluster.Binary(t), append(args, "--addr", ours)...).CombinedOutput()
		if t.Logf("trivet %s, %v:\n%s", args[0], time.Since(began), out[max(0, len(out)-*tail):]); err != nil {
			t.Fatal(err)
		}
	}
	for _, s := range scenarios {
		if err := os.WriteFile(filepath.Join(s.dir, "stop"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, s := range scenarios {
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
	c.SameState()
}
