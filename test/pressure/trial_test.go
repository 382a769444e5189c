//go:build pressure && linux

package pressure

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
)

// A trial is a load, and the checks that follow every load.
type trial struct {
	machine
	load    func(*lab, *client)
	verify  func(*client) // checks the data again after the restart and the restore; may be nil
	restore bool          // also restore a backup into the emptied cluster
	force   bool          // and do not empty it first
	slow    bool          // one script of the load takes about as long as -stall, so the canary may wait twice that
}

func (tr trial) newCanary() *canary {
	k := &canary{patience: time.Duration(scaled(int(*stall)))}
	if tr.slow {
		k.patience *= 2
	}
	return k
}

func (tr trial) run(t *testing.T) {
	tr.roomy = tr.restore
	l := newLab(t, tr.machine)
	if *before != "" {
		tr.inherit(l)
		return
	}
	k := tr.newCanary()
	finished := false
	l.phase("load", func() {
		term := l.connect().status().Term
		stop := l.background(func(ctx context.Context) { k.run(ctx, l) })
		defer stop()
		tr.load(l, l.connect())
		stop()
		l.settle()
		s := l.connect().status()
		if s.Term != term && tr.volume == 0 && !l.wasFull.Load() { // a leader whose disk is full hands over
			l.find("election", "the term went from %d to %d", term, s.Term)
		}
		if data := uint64(s.Resident + s.Cold); tr.restore && data > s.Disk/5 {
			t.Logf("no restore: the volume is too small for %d MiB", data/mib)
			tr.restore = false
		}
		finished = true
	})
	verify := func() {
		l.agree()
		if !finished { // the outcome of the last requests is not known
			return
		}
		k.check(l)
		if tr.verify != nil {
			tr.verify(l.connect())
		}
	}
	l.crash()
	if !l.phase("restart", verify) {
		return
	}
	if tr.restore && finished && !l.phase("restore", func() { l.backUpAndRestore(tr.force); verify() }) {
		return
	}
	l.phase("reuse", l.reuse)
}

// settle lets the nodes report their last deliveries, so that a crash returns no job that a client has taken.
func (l *lab) settle() {
	l.sleep(500 * time.Millisecond)
	for _, n := range l.Nodes {
		l.connectTo(n).must("DEL", "nothing")
	}
}

// crash kills all nodes at once, and starts them again.
func (l *lab) crash() {
	for _, n := range l.Nodes {
		n.Signal(syscall.SIGKILL)
	}
	for _, n := range l.Nodes {
		n.Kill()
		n.Start()
	}
}

// agree waits until all nodes serve, and have the same data.
func (l *lab) agree() {
	for _, n := range l.Nodes {
		l.until(n.Name+" does not serve", patience, func() error {
			_, err := l.ask(n, "DEL", "nothing")
			return err
		})
	}
	if len(l.Nodes) == 1 {
		return
	}
	l.until("the nodes differ", patience, func() error {
		digests := make(chan string, len(l.Nodes))
		for _, n := range l.Nodes {
			go func() { digests <- fmt.Sprintln(l.ask(n, "RAFT", "DIGEST")) }()
		}
		var err error
		first := <-digests
		for range l.Nodes[1:] {
			if other := <-digests; other != first || !strings.HasSuffix(other, "<nil>\n") {
				err = fmt.Errorf("%q and %q", first, other)
			}
		}
		return err
	})
}

// ask sends one command to a node that may not be ready.
func (l *lab) ask(n *cluster.Node, args ...any) (any, error) {
	c := n.Client().WithTimeout(patience)
	defer c.Close()
	defer context.AfterFunc(l.ctx, func() { c.Close() })()
	return c.Do(l.ctx, args...).Result()
}

func (l *lab) backUpAndRestore(force bool) {
	file := filepath.Join(l.t.TempDir(), "backup")
	l.cli("backup", "--output", file)
	if !force {
		l.connect().must("FLUSHALL")
	}
	l.cli("restore", file, fmt.Sprint("--force=", force))
}

func (l *lab) cli(args ...string) {
	if out, err := exec.CommandContext(l.ctx, l.binary, append(args, "--addr", l.entry.Redis)...).CombinedOutput(); err != nil {
		l.fatal(args[0]+" failed", "%v: %s", err, out)
	}
}

// reuse empties the cluster and passes jobs through it. On a volume that was full, they are enough to need
// the space back.
func (l *lab) reuse() {
	c, job, jobs := l.connect(), strings.Repeat("j", 256<<10), 4
	if l.volume > 0 || l.wasFull.Load() {
		jobs = 600
	}
	c.must("FLUSHALL")
	for range jobs {
		l.until("still full", time.Minute, func() error {
			if v := c.do("RPUSH", "again", job); v.IsError() {
				return fmt.Errorf("a push after FLUSHALL: %s", v.Str)
			}
			return nil
		})
	}
	c.expect(jobs, "LLEN", "again")
	if c.must("LPOP", "again").Str != job {
		l.find("lost jobs", "a job that was pushed after FLUSHALL has changed")
	}
}
