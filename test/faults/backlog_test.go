//go:build faults

package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/faults/disk"
)

// These faults hit a cluster whose backlog is mostly on disk.
var ofBacklogs = []fault{
	{name: "cold backlog, flipped bits", of: most, long: true, do: withBacklog(flipBits)},
	{name: "cold backlog, read errors", of: most, long: true, do: withBacklog(failReads)},
	{name: "cold backlog, all lose power", of: most, long: true, do: withBacklog(cutPower)},
	{name: "cold backlog, full disks", of: most, long: true, do: withBacklog(fillDisks)},
}

const (
	backlogJob   = 1 << 10            // bytes
	backlogBatch = 512                // jobs
	backlogDepth = 176 * backlogBatch // more than the largest node keeps resident
)

func backlogPayload(job int) string { return strings.Repeat(fmt.Sprintf("%07d;", job), backlogJob/8) }

// A backlog is a list that holds the jobs from head up to tail.
type backlog struct {
	*hit
	key               string
	head, tail, steps int
}

// withBacklog restarts the nodes with little memory, and runs a fault on a cold backlog. All jobs must come back in order.
func withBacklog(do func(*backlog) error) func(*hit) error {
	return func(h *hit) error {
		var before [][]string
		for i, n := range h.nodes[:voters] {
			before = append(before, n.Through)
			n.Through = append(slices.Clone(n.Through), fmt.Sprintf("GOMEMLIMIT=%dMiB", 96+16*i))
		}
		if err := restartEach(h); err != nil {
			return err
		}
		b := &backlog{hit: h, key: fmt.Sprint("backlog:", h.number)}
		for _, step := range []func(*backlog) error{(*backlog).fill, do, (*backlog).drain} {
			if err := errors.Join(step(b), h.whole(wholeTime)); err != nil {
				return err
			}
		}
		for i, n := range h.nodes[:voters] {
			n.Through = before[i]
		}
		return restartEach(h)
	}
}

// onceScript runs a command if ARGV[1] steps are done, so that it can be sent again after any error.
const onceScript = `
	if (redis.call('GET', KEYS[1]) or '0') ~= ARGV[1] then return 0 end
	redis.call(unpack(ARGV, 2))
	return redis.call('SET', KEYS[1], ARGV[1] + 1)`

// try sends the next step to a node that is spared.
func (b *backlog) try(command ...any) error {
	_, err := b.ask(b.others[0], 15*time.Second, append([]any{"EVAL", onceScript, 1, b.key + ":steps", b.steps}, command...)...)
	if err == nil {
		b.steps++
	}
	return err
}

func (b *backlog) tryPush() error {
	command := []any{"RPUSH", b.key}
	for i := range backlogBatch {
		command = append(command, backlogPayload(b.tail+i))
	}
	err := b.try(command...)
	if err == nil {
		b.tail += backlogBatch
	}
	return err
}

func (b *backlog) push(jobs int) error {
	for end := b.tail + jobs; b.tail < end; {
		if err := until(wholeTime, b.tryPush); err != nil {
			return fmt.Errorf("push job %d: %w", b.tail, err)
		}
	}
	return nil
}

// fill pushes the backlog, and has each node take a snapshot that refers to its segments.
func (b *backlog) fill() error {
	if err := b.push(backlogDepth); err != nil {
		return err
	}
	for _, n := range b.nodes[:voters] {
		err := until(wholeTime, func() error {
			if _, err := b.ask(n, time.Minute, "SAVE"); err != nil {
				return err
			}
			return mostlyCold(n.Node, backlogDepth*backlogJob)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func segmentsOf(n *cluster.Node) []string {
	paths, _ := filepath.Glob(filepath.Join(n.Dir, "cold", "*.seg"))
	return paths
}

// mostlyCold returns an error unless a node's segments have over half of so many bytes.
func mostlyCold(n *cluster.Node, bytes int64) error {
	var cold int64
	for _, path := range segmentsOf(n) {
		if info, err := os.Stat(path); err == nil {
			cold += info.Size()
		}
	}
	if cold <= bytes/2 {
		return fmt.Errorf("%s has only %d of %d bytes in segments", n.Name, cold, bytes)
	}
	return nil
}

var errWrongJob = errors.New("the backlog is wrong")

// compare reads a batch of jobs at a node.
func (b *backlog) compare(conn *redis.Client, first int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	jobs, err := conn.LRange(ctx, b.key, int64(first-b.head), int64(first-b.head+backlogBatch-1)).Result()
	if err != nil {
		return err
	}
	if want := min(backlogBatch, b.tail-first); len(jobs) != want {
		return fmt.Errorf("%w: %d jobs from %d on, not %d", errWrongJob, len(jobs), first, want)
	}
	for i, job := range jobs {
		if job != backlogPayload(first+i) {
			return fmt.Errorf("%w: job %d is %q", errWrongJob, first+i, job)
		}
	}
	return nil
}

// drain reads each batch at the victim, and takes it. Behind the last there must be nothing.
func (b *backlog) drain() error {
	conn := b.victim.Client()
	defer conn.Close()
	for ; ; b.head += backlogBatch {
		var wrong error
		err := until(wholeTime, func() error {
			if wrong = b.compare(conn, b.head); errors.Is(wrong, errWrongJob) {
				return nil
			}
			return wrong
		})
		if err != nil || wrong != nil || b.head == b.tail {
			return wrong
		}
		if err := until(wholeTime, func() error { return b.try("LPOP", b.key, backlogBatch) }); err != nil {
			return fmt.Errorf("take job %d: %w", b.head, err)
		}
	}
}

// stumble reads the backlog at the victim, which has to stop answering before it gives a wrong reply.
func (b *backlog) stumble() error {
	conn := b.victim.Client()
	defer conn.Close()
	logged := len(b.said(b.victim))
	for first := b.head; first < b.tail; first += backlogBatch {
		if err := b.compare(conn, first); errors.Is(err, errWrongJob) {
			return err
		} else if err != nil {
			break
		}
	}
	return until(time.Minute, func() error {
		if !strings.Contains(b.said(b.victim)[logged:], "cold data: ") {
			return fmt.Errorf("%s reports no failed read", b.victim.Name)
		}
		return nil
	})
}

// said returns a node's log.
func (b *backlog) said(n *node) string {
	text, _ := os.ReadFile(n.Log)
	return string(text)
}

// flipBits damages each of the victim's segments in a few places, since some records are garbage.
func flipBits(b *backlog) error {
	logged := len(b.said(b.victim))
	for _, path := range segmentsOf(b.victim.Node) {
		for range 4 {
			if err := flipBit(path, b.rand.Uint64()); err != nil && !errors.Is(err, os.ErrNotExist) {
				return err
			}
		}
	}
	if err := b.stumble(); err != nil {
		return err
	}
	return until(wholeTime, func() error {
		if !strings.Contains(b.said(b.victim)[logged:], "deleted the damaged data") {
			return fmt.Errorf("%s has not repaired itself", b.victim.Name)
		}
		return nil
	})
}

func flipBit(path string, place uint64) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.Size() == 0 {
		return err
	}
	b, offset := make([]byte, 1), int64(place/8%uint64(info.Size()))
	if _, err := f.ReadAt(b, offset); err != nil {
		return err
	}
	b[0] ^= 1 << (place % 8)
	_, err = f.WriteAt(b, offset)
	return err
}

// failReads has the victim's disk fail all reads for a time. The node may be able to keep its data, or not.
func failReads(b *backlog) error {
	b.restart = true
	for _, path := range segmentsOf(b.victim.Node) {
		_ = exec.Command("dd", "if="+path, "iflag=nocache", "count=0").Run() // out of the page cache; stumble fails if it is not
	}
	if err := b.victim.disk.Fail(syscall.EIO, 1, disk.Read); err != nil {
		return err
	}
	err := b.stumble()
	b.last(0, 2*time.Second)
	return errors.Join(err, b.victim.disk.Heal())
}

// cutPower cuts the power of all nodes while they evict.
func cutPower(b *backlog) error {
	pushed := make(chan error, 1)
	go func() { pushed <- b.push(backlogDepth / 2) }()
	time.Sleep(b.between(100*time.Millisecond, time.Second))
	return errors.Join(b.losePower(b.nodes[:voters]...), <-pushed)
}

// fillDisks leaves the nodes just less than they need beside the ballast. Taking
// the jobs then frees enough to end the refusal of pushes.
func fillDisks(b *backlog) (err error) {
	for _, n := range b.nodes[:voters] {
		defer func() { err = errors.Join(err, n.disk.Heal()) }()
	}
	// The other clients take jobs, so otherwise the pushes from this host would only be slowed.
	if _, err := b.ask(b.others[0], time.Minute, "ACL", "SETUSER", "nobody"); err != nil {
		return err
	}
	if _, err := b.ask(b.others[0], time.Minute, "CONFIG", "SET", "worker-users", "nobody"); err != nil {
		return err
	}
	defer func() {
		_, unset := b.ask(b.others[0], time.Minute, "CONFIG", "SET", "worker-users", "")
		err = errors.Join(err, unset)
	}()
	free := int64(160 << 20)
	err = until(4*time.Minute, func() error {
		free = max(free-8<<20, 80<<20)
		for _, n := range b.nodes[:voters] {
			if err := n.disk.Full(free); err != nil {
				return err
			}
		}
		time.Sleep(2 * time.Second) // each second the nodes check their disks, and the leader asks them
		if err := b.tryPush(); err == nil || !strings.HasPrefix(err.Error(), "MISCONF") {
			return fmt.Errorf("pushes are not refused: %v", err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := b.drain(); err != nil {
		return err
	}
	return b.push(backlogBatch)
}
