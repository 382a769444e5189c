//go:build libraries

package libraries

import (
	"context"
	"os/exec"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/reference"
)

// TestRemedies shows two faults that libraries have when connections die, and the remedies in docs/clients.md.
// Each case ends alike on Redis and on trivet.
func TestRemedies(t *testing.T) {
	python, js := streaq.install(t, url), bullmqNodeRedis.install(t, url)
	producer := func(query, seconds string) func(string) program {
		return func(addr string) program {
			return program{python.env, []string{python.bin("python"), python.file("cut.py"), "redis://" + addr + query, seconds}}
		}
	}
	flow := func(setup string) func(string) program {
		return func(addr string) program { return program{js.env, []string{"node", js.file("cut.js"), addr, setup}} }
	}
	const closed = `error "Socket closed unexpectedly"`
	for _, c := range []struct {
		name    string
		program func(addr string) program
		want    string
	}{
		{"streaq/default", producer("", "2"), "hangs"},
		{"streaq/max_connections", producer("?max_connections=100000", "inf"), "enqueues"},
		{"bullmq/default", flow("default"), "child failed, parent waiting-children, runs 1, " + closed},
		{"bullmq/resend", flow("resend"), `child completed, parent completed, runs 1, error ""`},
		{"bullmq/ioredis", flow("ioredis"), `child completed, parent completed, runs 1, error ""`},
		{"bullmq/attempts", flow("attempts"), "child completed, parent completed, runs 2, " + closed},
		{"bullmq/failParentOnFailure", flow("failParentOnFailure"), "child failed, parent failed, runs 1, " + closed},
	} {
		t.Run(c.name+"/redis", func(t *testing.T) {
			t.Parallel()
			c.program(reference.Setup{}.Start(t).Addr).prints(t, c.want)
		})
		t.Run(c.name+"/trivet", func(t *testing.T) {
			t.Parallel()
			c.program(cluster.Start(t, 1).Nodes[0].Redis).prints(t, c.want)
		})
	}
}

// A program is a command line with more environment.
type program struct{ env, args []string }

func (p program) prints(t *testing.T, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	var log strings.Builder
	cmd := exec.CommandContext(ctx, p.args[0], p.args[1:]...)
	cmd.Env, cmd.Stderr = append(cmd.Environ(), p.env...), &log
	out, err := cmd.Output()
	if got := strings.TrimSpace(string(out)); err != nil || got != want {
		t.Errorf("got %q (%v), want %q\n%s", got, err, want, &log)
	}
}
