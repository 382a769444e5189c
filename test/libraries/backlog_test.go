//go:build libraries

package libraries

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/tabwriter"
	"time"
)

var (
	backlogSizes = flag.String("backlog", "10000,100000", "sizes of the backlogs of TestBacklog, separated by commas")
	backlogNodes = flag.Int("nodes", 3, "nodes in the clusters of TestBacklog")
	timeBox      = flag.Duration("box", 2*time.Second, "how long TestBacklog runs an operation that works in small batches")
)

// TestBacklog runs the bulk operations of each library on a large backlog, on Redis and on trivet.
// It checks where the jobs end up, and prints the times without judging them.
func TestBacklog(t *testing.T) {
	var sizes []int
	for field := range strings.SplitSeq(*backlogSizes, ",") {
		size, err := strconv.Atoi(field)
		if err != nil || size < 10000 {
			t.Fatalf("-backlog: %q is not a number of 10000 or more", field)
		}
		sizes = append(sizes, size)
	}
	slices.Sort(sizes)
	table := newBacklogTable(t)
	for _, l := range backlogLibraries {
		t.Run(l.name, func(t *testing.T) {
			d := l.driver(t)
			previous := 0
			for _, size := range sizes {
				t.Run(strconv.Itoa(size), func(t *testing.T) {
					pair := startPair(t, d, table)
					for _, op := range l.operations {
						if op.size(size) > previous { // or it has already run at its largest size
							t.Run(op.step, func(t *testing.T) { pair.compare(t, op, op.size(size)) })
						}
					}
				})
				previous = size
			}
		})
	}
}

// TestBacklogCases runs operations at sizes that are known to wedge a queue if a limit is too low.
func TestBacklogCases(t *testing.T) {
	table := newBacklogTable(t)
	for _, c := range backlogCases {
		t.Run(c.name, func(t *testing.T) {
			startPair(t, c.library.driver(t), table).compare(t, c.operation, c.jobs)
		})
	}
}

// An operation is something that a library does to many jobs, and its expected result.
type operation struct {
	step    string  // of the driver
	backlog backlog // what is stored before it starts, if anything

	from    string // the key that loses jobs, if any
	to      string // the key that gains them; without from, it gains the whole number
	keeps   int    // how many jobs stay in from
	extra   int    // how many more jobs arrive in to than leave from
	deletes bool   // each job has a key of its own, which is deleted

	batched bool // the client works in small batches, so it is stopped after the time box
	most    int  // the largest size, where the client or Redis would take minutes with more
}

// A backlog is a queue in one state, such as waiting or failed.
type backlog struct {
	step string // of the driver; it makes one job in this state
	key  string // has one element per job
}

func (op operation) size(wanted int) int {
	if op.most > 0 {
		return min(wanted, op.most)
	}
	return wanted
}

// check returns how many jobs the operation has handled, and an error unless they are where they belong.
func (op operation) check(jobs int, before, after counts, finished bool) (int, error) {
	handled, arrived := before.from-after.from, after.to-before.to-op.extra
	remaining := after.from - op.keeps
	switch {
	case op.from == "" && op.to == "": // it only reads, and the driver checks the result
		return jobs, nil
	case op.from == "":
		handled, remaining = arrived, jobs-arrived
	}
	inFlight := 0
	if !finished {
		inFlight = 1
	}
	switch {
	case handled <= 0, finished && remaining != 0:
		return handled, fmt.Errorf("it has handled %d jobs, and %d remain", handled, remaining)
	case op.to != "" && (arrived > handled || arrived < handled-inFlight):
		return handled, fmt.Errorf("%d jobs have left %s, and %d have arrived in %s", handled, op.from, arrived, op.to)
	case op.deletes && before.keys-after.keys < handled-10: // a library adds a few keys of its own
		return handled, fmt.Errorf("%d jobs have left %s, but only %d keys are gone", handled, op.from, before.keys-after.keys)
	}
	return handled, nil
}

// A serverPair is a Redis and a cluster that get the same jobs.
type serverPair struct {
	driver        *driver
	redis, trivet *backlogServer
	table         *backlogTable
}

func startPair(t *testing.T, d *driver, table *backlogTable) serverPair {
	return serverPair{d, startReference(t), startTrivet(t), table}
}

// compare runs an operation on both servers, and adds a row to the table.
func (p serverPair) compare(t *testing.T, op operation, jobs int) {
	onRedis := p.measure(t, p.redis, op, jobs)
	onTrivet := p.measure(t, p.trivet, op, jobs)
	row := fmt.Sprintf("%s\t%s\t%d\t%v\t%v\n", p.driver.library, op.step, jobs, onRedis, onTrivet)
	t.Log(row)
	p.table.rows = append(p.table.rows, row)
}

func (p serverPair) measure(t *testing.T, s *backlogServer, op operation, jobs int) measurement {
	s.prepare(t, p.driver, op.backlog, jobs)
	step := p.driver.start(t, s.addr, op.step, jobs)
	defer step.kill()
	if _, err := step.await("ready", stepTimeout); err != nil {
		t.Fatalf("%s: %v", s.name, err)
	}
	before := s.count(t, op.from, op.to)
	began, cpu := time.Now(), s.cpu(t)
	step.proceed()

	wait := stepTimeout
	if op.batched {
		wait = *timeBox
	}
	m := measurement{batched: op.batched}
	for {
		_, err := step.await("done", wait)
		m.elapsed, m.cpu = time.Since(began), s.cpu(t)-cpu
		finished := err == nil
		if finished || op.batched && errors.Is(err, errStillRunning) {
			after := s.count(t, op.from, op.to)
			if !finished { // the count has waited for the current batch
				m.elapsed, m.cpu = time.Since(began), s.cpu(t)-cpu
			}
			m.jobs, err = op.check(jobs, before, after, finished)
			if !finished && m.jobs <= 0 && m.elapsed < stepTimeout {
				continue // on a slow machine, the first batch takes longer than the time box
			}
		}
		if err != nil {
			t.Errorf("%s: %v", s.name, err)
			m.failed = true
		}
		return m
	}
}

// A measurement is what an operation has cost on one server.
type measurement struct {
	jobs            int
	elapsed, cpu    time.Duration // of the client's call, and of Redis or the leader meanwhile
	batched, failed bool
}

// String returns two cells of the table: the time or the rate, and the CPU time.
func (m measurement) String() string {
	switch {
	case m.failed:
		return "FAILED\t"
	case m.batched:
		return fmt.Sprintf("%.0f jobs/s\t%.1f us/job", float64(m.jobs)/m.elapsed.Seconds(), float64(m.cpu.Microseconds())/float64(m.jobs))
	}
	return fmt.Sprintf("%.3f s\t%.2f s", m.elapsed.Seconds(), m.cpu.Seconds())
}

// A backlogTable collects measurements, and is printed when its test ends.
type backlogTable struct{ rows []string }

func newBacklogTable(t *testing.T) *backlogTable {
	table := &backlogTable{}
	t.Cleanup(func() {
		w := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
		fmt.Fprint(w, "library\toperation\tjobs\tRedis\tCPU\ttrivet\tleader's CPU\n", strings.Join(table.rows, ""))
		w.Flush()
	})
	return table
}
