package goal

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// exits measures how soon the program ends where somebody waits for that at a terminal.
func exits(ctx context.Context, e *Env) ([]report.Goal, error) {
	s, err := peer.Trivet.Start(ctx, e.Machine)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	begin := time.Now()
	taken := s.Processes[0]
	out, err := exec.CommandContext(ctx, e.Machine.Trivet, "serve", "--bootstrap-expect", "1", "--name", taken.Name, "--data", taken.Dir,
		"--redis", "127.0.0.1:0", "--classic", "127.0.0.1:0", "--peer", "127.0.0.1:0", "--gossip", "127.0.0.1:0", "--http", "127.0.0.1:0").CombinedOutput()
	refusal := time.Since(begin)
	if err == nil || !strings.Contains(string(out), "is in use by another trivet") {
		return nil, fmt.Errorf("a node on the directory of another: %v: %s", err, out)
	}
	stop, err := stopDemo(ctx, e.Machine)
	if err != nil {
		return nil, err
	}
	return []report.Goal{
		{Name: "start to end of a node that cannot have its directory", Bound: 10, Unit: "s", Measured: refusal.Seconds(), Note: "once"},
		{Name: "Ctrl-C to the end of the demo", Bound: 15, Unit: "s", Measured: stop.Seconds(), Note: "once"},
	}, nil
}

func stopDemo(ctx context.Context, m peer.Machine) (time.Duration, error) {
	demo := exec.CommandContext(ctx, m.Trivet, "demo", "--data", filepath.Join(m.Dir, "demo"))
	out, err := demo.StdoutPipe()
	if err != nil {
		return 0, err
	}
	if err := demo.Start(); err != nil {
		return 0, err
	}
	for lines := bufio.NewScanner(out); !strings.Contains(lines.Text(), " leads, "); {
		if !lines.Scan() {
			return 0, errors.Join(errors.New("the demo has no leader"), demo.Wait())
		}
	}
	begin := time.Now()
	err = demo.Process.Signal(os.Interrupt)
	_, unread := io.Copy(io.Discard, out)
	err = errors.Join(err, unread, demo.Wait())
	return time.Since(begin), err
}
