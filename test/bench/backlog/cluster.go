package backlog

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/test/bench/peer"
)

// A cluster is a server whose nodes have a memory limit, and are watched while they run.
type cluster struct {
	*peer.Server
	limit                Size
	peakMemory, peakDisk atomic.Int64 // of any one node
	written              []int64      // by each node before its last restart
}

// withCluster starts a server, and runs f with a context that ends if the kernel kills a node.
// It fails if that happens, or if a node exits.
func withCluster(ctx context.Context, m peer.Machine, kind peer.Kind, limit Size, f func(context.Context, *cluster) error) error {
	m.Memory = int64(limit)
	server, err := kind.Start(ctx, m)
	if err != nil {
		return err
	}
	defer server.Close()
	c := &cluster{Server: server, limit: limit, written: make([]int64, len(server.Processes))}
	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	var watchErr error
	watcher.Go(func() {
		defer cancel()
		watchErr = c.watch(ctx)
	})
	err = f(ctx, c)
	cancel()
	watcher.Wait()
	if err = errors.Join(watchErr, c.running(), err); err != nil {
		for _, p := range c.Processes {
			err = fmt.Errorf("%w\n--- log of %s:\n%s", err, p.Name, p.LogTail())
		}
	}
	return err
}

// watch records peaks until ctx ends or a node is OOM-killed.
func (c *cluster) watch(ctx context.Context) error {
	for tick := 0; ; tick++ {
		last := !sleep(ctx, 100*time.Millisecond)
		for _, p := range c.Processes {
			kills, err := p.Cgroup.OOMKills()
			if err != nil {
				return err
			}
			if kills > 0 {
				return fmt.Errorf("%s was OOM-killed at its limit of %v", p.Name, c.limit)
			}
			used, err := p.Cgroup.Anonymous()
			if err != nil {
				return err
			}
			raise(&c.peakMemory, used)
		}
		if last {
			return nil
		}
		if tick%10 == 0 {
			if _, err := c.disk(); err != nil {
				return err
			}
		}
	}
}

func raise(peak *atomic.Int64, n int64) {
	for old := peak.Load(); n > old && !peak.CompareAndSwap(old, n); {
		old = peak.Load()
	}
}

// running fails if a node has exited.
func (c *cluster) running() error {
	for _, p := range c.Processes {
		if p.Ended() {
			return fmt.Errorf("%s has exited", p.Name)
		}
	}
	return nil
}

// addr returns the address that clients use.
func (c *cluster) addr() string { return c.Addrs[c.Lead] }

// largest returns the largest of a figure that each node has.
func (c *cluster) largest(of func(i int, p *peer.Process) (int64, error)) (most Size, err error) {
	for i, p := range c.Processes {
		n, err := of(i, p)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", p.Name, err)
		}
		most = max(most, Size(n))
	}
	return most, nil
}

// disk returns the disk space of the node that uses most.
func (c *cluster) disk() (Size, error) {
	most, err := c.largest(func(_ int, p *peer.Process) (int64, error) { return p.DiskUsage() })
	raise(&c.peakDisk, int64(most))
	return most, err
}

// resident returns the RSS of the node that has most.
func (c *cluster) resident() (Size, error) {
	return c.largest(func(_ int, p *peer.Process) (int64, error) {
		n, _, err := p.Resident()
		return n, err
	})
}

// peakResident returns the highest RSS that any node has had since its start.
func (c *cluster) peakResident() (Size, error) {
	return c.largest(func(_ int, p *peer.Process) (int64, error) {
		_, peak, err := p.Resident()
		return peak, err
	})
}

// bytesWritten returns the most that any node has written, across restarts.
func (c *cluster) bytesWritten() (Size, error) {
	return c.largest(func(i int, p *peer.Process) (int64, error) {
		n, err := p.Written()
		return c.written[i] + n, err
	})
}

// restart stops all nodes with a signal, drops their page cache and starts them again. It returns
// the time from their start until answer first succeeds.
func (c *cluster) restart(ctx context.Context, signal syscall.Signal, answer func() error) (time.Duration, error) {
	for i, p := range c.Processes {
		n, err := p.Written()
		if err != nil {
			return 0, err
		}
		c.written[i] += n
	}
	for _, p := range c.Processes {
		if err := p.Signal(signal); err != nil {
			return 0, fmt.Errorf("stop %s: %w", p.Name, err)
		}
	}
	for _, p := range c.Processes {
		if !p.Wait(5 * time.Minute) {
			return 0, fmt.Errorf("%s did not stop within 5 minutes", p.Name)
		}
	}
	syscall.Sync() // dirty pages cannot be dropped
	for _, p := range c.Processes {
		p.Cgroup.DropCache()
	}
	begin := time.Now()
	for _, p := range c.Processes {
		if err := p.Start(); err != nil {
			return 0, err
		}
	}
	if err := c.Until(ctx, answer); err != nil {
		return 0, fmt.Errorf("no answer after a restart: %w", err)
	}
	return time.Since(begin), nil
}

// settle waits until trivet's nodes have caught up with their leader. It does nothing for other servers.
func (c *cluster) settle(ctx context.Context) error {
	if c.Kind.Name != peer.Trivet.Name {
		return nil
	}
	return c.Settle(ctx)
}
