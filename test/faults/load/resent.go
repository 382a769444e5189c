package load

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

// resent is a stream whose producers send a job again until it is acknowledged. They name each
// with IDMP, so that it is in the stream once.
type resent struct {
	load *Load
	key  string
	mu   sync.Mutex
	jobs map[string]string // the entry that each became, by its name; empty if that is not known
}

// resentClients is how many producers there are.
const resentClients = 3

// resentFor is how many seconds the stream remembers a job: longer than any fault.
const resentFor = "3600"

func newResent(l *Load) work {
	return &resent{load: l, key: l.prefix + "resent", jobs: map[string]string{}}
}

func (w *resent) run(c *client) {
	if !w.prepare(c) {
		return
	}
	for i := 1; c.next(); i++ {
		name := fmt.Sprintf("%s%d:%d", jobPrefix, c.id, i)
		w.note(name, "")
		for !c.stopped() {
			v, err := c.do("XADD", w.key, "IDMP", fmt.Sprint(c.id), fmt.Sprint(i), "*", "job", name)
			if err == nil {
				w.note(name, v.Str)
				break
			}
		}
	}
}

var levelLine = regexp.MustCompile(`(?m)^level:(\d+)`)

// leveled waits until the cluster knows newer commands, as a new one does after a moment. It returns
// false if the work ends first.
func (c *client) leveled() bool {
	for c.next() {
		if c.atLevel() {
			return c.allAtLevel() || c.sleep(time.Second) // for nodes that are behind, or cannot be asked
		}
	}
	return false
}

func (c *client) atLevel() bool {
	v, err := c.do("INFO", "raft")
	m := levelLine.FindStringSubmatch(v.Str)
	if err != nil || m == nil {
		return false
	}
	level, _ := strconv.Atoi(m[1])
	return level >= fsm.LevelAnswers
}

func (c *client) allAtLevel() bool {
	return !slices.ContainsFunc(c.load.config.Addresses, func(addr string) bool {
		other := c.load.client(c.id, c.place)
		defer other.hangUp()
		other.addr = addr
		return !other.atLevel()
	})
}

// prepare makes the stream, and reports whether there is one.
func (w *resent) prepare(c *client) bool {
	for more := c.leveled(); more; more = c.next() {
		if _, err := c.do("XGROUP", "CREATE", w.key, "none", "$", "MKSTREAM"); err != nil && code(err.Error()) != "BUSYGROUP" {
			continue
		}
		if _, err := c.do("XCFGSET", w.key, "IDMP-DURATION", resentFor); err == nil {
			return true
		}
	}
	return false
}

func (w *resent) note(name, entry string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.jobs[name] = entry
}

func (w *resent) check(ctx context.Context, c *client) []error {
	var entries []streamEntry
	for from, more := "-", true; more; {
		v, err := c.must(ctx, "XRANGE", w.key, from, "+", "COUNT", "1000")
		if err != nil {
			return []error{err}
		}
		if more = len(v.Elems) > 0; more {
			entries = append(entries, entriesIn(v)...)
			from = "(" + entries[len(entries)-1].id
		}
	}
	v, err := c.must(ctx, "XINFO", "STREAM", w.key)
	for i := 0; err == nil && i+1 < len(v.Elems); i += 2 {
		if v.Elems[i].Str == "iids-duplicates" {
			w.load.config.Log("resent: of %d jobs, %d came again", len(entries), v.Elems[i+1].Int)
		}
	}
	return checkResent(w.jobs, entries)
}

// checkResent returns what is wrong with a stream in which each job should be once, as the entry
// that its producer was told.
func checkResent(jobs map[string]string, entries []streamEntry) (errs []error) {
	found := map[string]string{}
	for _, e := range entries {
		if before, twice := found[e.job]; twice {
			errs = append(errs, fmt.Errorf("%s is in the stream twice, as %s and %s", e.job, before, e.id))
		}
		if _, sent := jobs[e.job]; !sent {
			errs = append(errs, fmt.Errorf("%s is in the stream, though nobody sent it", e.job))
		}
		found[e.job] = e.id
	}
	for _, name := range sorted(jobs) {
		if entry := jobs[name]; entry != "" && found[name] == "" {
			errs = append(errs, fmt.Errorf("%s is lost: it was acknowledged as %s", name, entry))
		} else if entry != "" && found[name] != entry {
			errs = append(errs, fmt.Errorf("%s was acknowledged as %s, and is %s", name, entry, found[name]))
		}
	}
	return errs
}
