package goal

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/trivetdb/trivet/test/bench/peer"
)

// recordedJobs is what test/replay divides by.
const recordedJobs = 1000

// Record writes what Redis's MONITOR shows of each library into a directory. The recordings contain
// the libraries' scripts, so they are not part of the repository.
func Record(ctx context.Context, e *Env, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, l := range []library{bullmq, asynq, celery} {
		lines, err := l.record(ctx, e)
		if err != nil {
			return fmt.Errorf("record %s: %w", l.name, err)
		}
		if err := os.WriteFile(filepath.Join(dir, strings.ToLower(l.name)+".monitor"), lines, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func (l library) record(ctx context.Context, e *Env) (lines []byte, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	dir, err := l.installed(ctx, e)
	if err != nil {
		return nil, err
	}
	s, err := peer.Redis.Start(ctx, e.Machine)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	conns, err := dialAll(ctx, []string{s.Addrs[0], s.Addrs[0]})
	if err != nil {
		return nil, err
	}
	if _, err := conns[0].Do("MONITOR"); err != nil {
		return nil, err
	}
	if _, err := l.once(ctx, dir, s, s.Lead, recordedJobs, "50"); err != nil {
		return nil, err
	}
	const end = "end of the recording"
	if _, err := conns[1].Do("ECHO", end); err != nil {
		return nil, err
	}
	for {
		reply, err := conns[0].Receive()
		line, _ := reply.(string)
		if err != nil || strings.Contains(line, end) {
			return lines, err
		}
		lines = append(lines, line+"\n"...)
	}
}
