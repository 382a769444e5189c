//go:build faults

package store

import (
	"bufio"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/test/faults/disk"
	"github.com/trivetdb/trivet/test/random"
)

var powerLosses = flag.Int("power-losses", 20, "how often TestLosePower takes the power")

// TestPowerChild is no test: TestLosePower runs it as a process of its own. It does by
// chance what raft does with a log and snapshots, and says what is durable.
func TestPowerChild(t *testing.T) {
	path, text, _ := strings.Cut(os.Getenv("TRIVET_STORE_POWER"), "?")
	if path == "" {
		t.Skip("run by TestLosePower")
	}
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	onWAL(t)
	random, leads := rand.New(rand.NewPCG(seed, 0)), &atomic.Bool{}
	d := mustOpen(t, path, "a")
	d.DeferSyncs(leads.Load)
	last, err := d.Log().LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	snapshot := d.NewestSnapshot().Index
	last = max(last, snapshot)
	term, err := d.Stable().GetUint64([]byte(termKey))
	if err != nil {
		term = 0 // none yet
	}
	setTerm(t, d, term+1)
	for term++; ; {
		first, _ := d.Log().FirstIndex()
		switch draw := random.IntN(40); {
		case draw == 0 && last > snapshot+1: // a new leader knows better
			leads.Store(false)
			if err := d.Durable(last); err != nil {
				t.Fatal(err)
			}
			from := snapshot + 1 + random.Uint64N(last-snapshot)
			if from < first {
				continue
			}
			fmt.Println("cut", from-1)
			if err := d.Log().DeleteRange(from, last); err != nil {
				t.Fatal(err)
			}
			last = from - 1
			term++
			setTerm(t, d, term)
		case draw == 1 && last > snapshot: // what is in a snapshot need not stay
			if err := d.Durable(last); err != nil {
				t.Fatal(err)
			}
			var e raft.Log
			if err := d.Log().GetLog(last, &e); err != nil {
				t.Fatal(err)
			}
			storeSnapshot(t, d, last, e.Term, strings.Repeat("state", random.IntN(100_000)))
			snapshot = last
			if end := last - min(last, random.Uint64N(20)); end > first && first > 0 {
				if err := d.Log().DeleteRange(first, end); err != nil {
					t.Fatal(err)
				}
			}
		case draw < 5:
			leads.Store(!leads.Load())
		default:
			size := random.IntN(3000)
			if draw > 35 {
				size = random.IntN(8 << 20)
			}
			next := last + 1 + random.Uint64N(3)
			storeEntries(t, d, last+1, next, term, size)
			last = next
			if random.IntN(3) == 0 {
				continue // not asked for
			}
			if err := d.Durable(last); err != nil {
				t.Fatal(err)
			}
			fmt.Println("stored", last)
		}
	}
}

// TestLosePower takes the power again and again, at any moment, also after syncs have failed:
// there is no damage, and all that was durable is there.
func TestLosePower(t *testing.T) {
	if os.Geteuid() != 0 {
		if os.Getenv("CI") != "" {
			t.Fatal("only root can mount a file system, and with CI set this test must run")
		}
		t.Skip("only root can mount a file system: run this as root")
	}
	bad, err := disk.Mount(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer bad.Close()
	chance := random.New(t)
	var stored uint64
	for round := range *powerLosses {
		fails := chance.IntN(3) == 0
		stored = runPowerChild(t, bad, chance, fails, stored)
		if err := bad.Heal(); err != nil {
			t.Fatal(err)
		}
		if !fails || chance.IntN(2) == 0 {
			if err := bad.LosePower(chance.Uint64()); err != nil {
				t.Fatal(err)
			}
		}
		stored = checkAfterPowerLoss(t, bad.Path(), round, stored)
	}
}

// runPowerChild runs TestPowerChild for a moment, and returns up to where the log is durable.
// Where fails is set, some syncs do, and it ends by itself.
func runPowerChild(t *testing.T, bad *disk.Disk, random *rand.Rand, fails bool, stored uint64) uint64 {
	t.Helper()
	cmd := exec.Command(os.Args[0], "-test.run=^TestPowerChild$")
	cmd.Env = append(os.Environ(), fmt.Sprintf("TRIVET_STORE_POWER=%s?%d", bad.Path(), random.Uint64()))
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	end := time.Duration(random.IntN(1500)) * time.Millisecond
	if fails {
		defer time.AfterFunc(end/2, func() { _ = bad.Fail(syscall.EIO, 0.2, disk.Sync) }).Stop()
	}
	defer time.AfterFunc(end, func() { _ = cmd.Process.Kill() }).Stop()
	for lines := bufio.NewScanner(out); lines.Scan(); {
		what, number, _ := strings.Cut(lines.Text(), " ")
		n, _ := strconv.ParseUint(number, 10, 64)
		switch {
		case what == "stored":
			stored = n
		case what == "cut":
			stored = min(stored, n)
		case !fails:
			t.Error(lines.Text())
		}
	}
	_ = cmd.Wait()
	return stored
}

// checkAfterPowerLoss opens the directory, and returns up to where its log goes.
func checkAfterPowerLoss(t *testing.T, path string, round int, stored uint64) (last uint64) {
	t.Helper()
	d, err := Open(Options{Path: path, Name: "a", LogStore: WAL})
	if err != nil {
		t.Fatalf("round %d: %d was durable: %v", round, stored, err)
	}
	defer mustClose(t, d)
	first, _ := d.Log().FirstIndex()
	last, err = d.Log().LastIndex()
	snapshot := d.NewestSnapshot().Index
	t.Logf("round %d: entries %d to %d, snapshot %d; %d was durable", round, first, last, snapshot, stored)
	if max(last, snapshot) < stored || err != nil {
		t.Fatalf("round %d: the log is not whole, %v", round, err)
	}
	return max(last, snapshot)
}
