package backlog

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/trivetdb/trivet/test/bench/peer"
)

// measureRestore restores a backup over the full cluster that it came from, which is the case
// that needs the most memory and disk space.
func measureRestore(ctx context.Context, e *Env) error {
	return withCluster(ctx, e.Machine, peer.Trivet, e.Memory, func(ctx context.Context, c *cluster) error {
		t := newTrial(e, "trivet restored list", c, list{key: key})
		if err := t.fill(ctx, e.BackupSize.jobs()); err != nil {
			return err
		}
		file := filepath.Join(e.Machine.Dir, "backlog.backup")
		defer os.Remove(file)
		if err := t.command(ctx, "backup", "--output", file); err != nil {
			return err
		}
		// If the restore changes nothing, the drain misses these jobs.
		if err := t.queue.pop(ctx, c.addr(), 0, batchJobs); err != nil {
			return err
		}
		if err := t.command(ctx, "restore", "--force", file); err != nil {
			return err
		}
		if err := c.settle(ctx); err != nil {
			return err
		}
		for i, addr := range c.Addrs {
			if err := t.queue.holds(ctx, addr, t.head, t.tail); err != nil {
				return fmt.Errorf("%s after the restore: %w", c.Processes[i].Name, err)
			}
		}
		if err := t.drain(ctx); err != nil {
			return err
		}
		t.reportDrained("backup and restore", goalBackupSize)
		return t.reportFigures()
	})
}

// command runs a subcommand of trivet with as little memory as a node has.
func (t *trial) command(ctx context.Context, args ...string) error {
	cgroup, err := peer.NewCgroup(int64(t.cluster.limit))
	if err != nil {
		return err
	}
	defer cgroup.Remove()
	line := append(cgroup.Wrap(t.env.Machine.Trivet), args...)
	begin := time.Now()
	if out, err := exec.CommandContext(ctx, line[0], append(line[1:], "--addr", t.cluster.addr())...).CombinedOutput(); err != nil {
		return fmt.Errorf("trivet %s: %w\n%s", args[0], err, out)
	}
	t.env.Say("%s of %v took %.1f s; peak memory %v, peak disk %v", args[0], t.size(), time.Since(begin).Seconds(),
		Size(t.cluster.peakMemory.Load()), Size(t.cluster.peakDisk.Load()))
	return nil
}
