package sim

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"sync"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/internal/sim/virtual"
	"github.com/trivetdb/trivet/test/random"
)

var (
	seeds     = flag.Int("seeds", random.Size(2, 100), "how many seeds TestSeeds runs, from -seed on")
	runFor    = flag.Duration("for", 0, "run seeds for so long, in place of -seeds")
	workers   = flag.Int("workers", runtime.GOMAXPROCS(0), "how many seeds run at once")
	traceFile = flag.String("trace", "", "the file to which TestSeed writes its trace")
)

// summary is how TestSeed tells TestSeeds of its result.
const summary = "simulated %f s, %d leaders, %d entries"

// TestSeed runs the seed of the flag -seed in this process.
func TestSeed(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	path := *traceFile
	if path == "" {
		path = filepath.Join(t.TempDir(), "trace")
	}
	out, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	virtual.Run(t, func(t *testing.T) {
		result := Run(*random.Seed, out)
		t.Logf(summary, result.Simulated.Seconds(), result.Leaders, result.Committed)
		if len(result.Violations) > 0 {
			trace, _ := os.ReadFile(path)
			t.Errorf("-seed %d: %s\n%s", *random.Seed, result.Violations[0], Excerpt(string(trace), 40))
		}
	})
}

// A child is a seed that has run in a process of its own. That survives a panic in a node,
// and can have a failpoint.
type child struct {
	Result
	output []byte
	trace  string // the file; it is deleted if the seed has passed
	err    error
}

func runChild(seed uint64, env ...string) (c child) {
	file, err := os.CreateTemp("", fmt.Sprintf("trivet-sim-%d-*.trace", seed))
	if err != nil {
		return child{err: err}
	}
	file.Close()
	c.trace = file.Name()
	// Only one goroutine is ready to run most of the time, so a second thread costs more than it
	// does. Some seeds have it all the same, for the interleavings that it adds.
	threads := 1
	if seed%8 == 0 {
		threads = 2
	}
	cmd := exec.Command(os.Args[0], "-test.run=^TestSeed$", "-test.v", "-test.timeout=10m", fmt.Sprint("-seed=", seed), "-trace="+c.trace)
	cmd.Env = append(append(os.Environ(), fmt.Sprint("GOMAXPROCS=", threads)), env...)
	if c.output, c.err = cmd.CombinedOutput(); c.err != nil {
		return c
	}
	os.Remove(c.trace)
	var seconds float64
	_, c.err = fmt.Sscanf(string(c.output[max(0, bytes.Index(c.output, []byte("simulated "))):]), summary, &seconds, &c.Leaders, &c.Committed)
	c.Simulated = time.Duration(seconds * float64(time.Second))
	return c
}

// TestSeeds runs many seeds, each in its own process. It keeps the trace of each that fails.
func TestSeeds(t *testing.T) {
	var (
		mu             sync.Mutex
		total          Result
		passed, failed int
	)
	began := time.Now()
	report := func() {
		real := time.Since(began)
		t.Logf("%d seeds passed, %d failed: %v simulated in %v (%.0f times as fast), %d leaders, %d entries", passed, failed,
			total.Simulated.Round(time.Second), real.Round(time.Second), total.Simulated.Seconds()/real.Seconds(), total.Leaders, total.Committed)
	}
	next := make(chan uint64)
	var running sync.WaitGroup
	for range *workers {
		running.Go(func() {
			for seed := range next {
				c := runChild(seed)
				mu.Lock()
				if c.err != nil {
					failed++
					t.Errorf("-seed %d: %v; the trace is in %s\n%s", seed, c.err, c.trace, c.output)
				} else {
					passed++
				}
				total.Simulated += c.Simulated
				total.Leaders += c.Leaders
				total.Committed += c.Committed
				if (passed+failed)%100 == 0 {
					report()
				}
				mu.Unlock()
			}
		})
	}
	for i := 0; *runFor == 0 && i < *seeds || time.Since(began) < *runFor; i++ {
		next <- *random.Seed + uint64(i)
	}
	close(next)
	running.Wait()
	if (passed+failed)%100 != 0 {
		report()
	}
}
