package goal

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// fullDisk fills the disk of all nodes, as TestDiskFull of test/faults does, and measures how
// soon a write is refused, and how soon one is taken once there is room.
func fullDisk(ctx context.Context, e *Env) (goals []report.Goal, err error) {
	if os.Geteuid() != 0 && os.Getenv("CI") == "" {
		e.Say("only root can mount a file system: a full disk is not measured")
		return nil, nil
	}
	m := e.Machine
	m.Dir = filepath.Join(m.Dir, "volume")
	const mount = `mkdir "$1"; truncate -s 1344M "$1.image"; mkfs.ext4 -q -F -m 0 "$1.image"; mount -o loop "$1.image" "$1"; rm "$1.image"`
	if out, err := exec.CommandContext(ctx, "sh", "-ec", mount, "sh", m.Dir).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("ext4 on a loop device: %w: %s", err, out)
	}
	defer func() { err = errors.Join(err, syscall.Unmount(m.Dir, 0)) }()
	s, err := peer.Trivet.Start(ctx, m)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	c, err := load.Dial(ctx, s.Addrs[s.Lead])
	if err != nil {
		return nil, err
	}
	filler := filepath.Join(m.Dir, "filler")
	refusal, err := untilRefused(c, filler)
	if err != nil {
		return nil, err
	}
	if err := os.Remove(filler); err != nil {
		return nil, err
	}
	freed := time.Now()
	for {
		if _, err := c.Do("SET", "more", "x"); err == nil {
			break
		} else if !isReply(err) {
			return nil, err
		}
		sleep(ctx, 10*time.Millisecond)
	}
	return []report.Goal{
		{Name: "a write to its refusal on a full disk", Bound: 2, Unit: "s", Measured: refusal.Seconds(), Note: "the first one that is refused, of 512 KB; all nodes on one ext4"},
		{Name: "room on a full disk to the first write acknowledged", Bound: 15, Unit: "s", Measured: time.Since(freed).Seconds(), Note: "once"},
	}, nil
}

// untilRefused writes while it keeps the disk full, and returns how long the first refusal took.
func untilRefused(c *load.Conn, filler string) (time.Duration, error) {
	value := make([]byte, 512<<10)
	rand.Read(value)
	for i := range 1000 {
		if err := fillUp(filler); err != nil {
			return 0, err
		}
		begin := time.Now()
		_, err := c.Do("SET", fmt.Sprint("big", i%8), string(value))
		if err != nil && strings.HasPrefix(err.Error(), "MISCONF") {
			return time.Since(begin), nil
		} else if err != nil {
			return 0, err
		}
	}
	return 0, errors.New("no write was refused")
}

// fillUp makes a file longer until not one byte fits.
func fillUp(name string) error {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	for end, n := info.Size(), int64(64<<20); n > 0; {
		if syscall.Fallocate(int(f.Fd()), 0, end, n) != nil {
			n /= 2
		} else {
			end += n
		}
	}
	return nil
}
