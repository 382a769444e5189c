package sidekiq

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// With each heartbeat, every 5 or 10 s, a process records what its threads work on. The record expires after a minute.

// beatTimeout is how long a process may be silent before it counts as gone.
const beatTimeout = 25 * time.Second

// sidekiqWork has the jobs that processes say they run. An element's At is the last heartbeat of its process.
func sidekiqWork(namespace string) place.Place {
	return place.Computed(
		func(c *wire.Client) (sum int64, _ error) {
			processes, err := c.Texts("SMEMBERS", namespace+"processes")
			for _, p := range processes {
				busy, err := c.Text("HGET", namespace+p, "busy")
				if err != nil && !wire.WrongType(err) {
					return 0, err
				}
				n, _ := wire.Decimal(busy)
				sum += int64(n)
			}
			return sum, err
		},
		func(c *wire.Client, n int) ([]place.Element, error) {
			all, err := readWork(c, namespace)
			return all[:min(len(all), n)], err
		},
	)
}

// workSuffixes make the key of a process's record in newer versions, and in older ones.
var workSuffixes = []string{":work", ":workers"}

// readWork returns the jobs of the processes that have been silent for longest first.
func readWork(c *wire.Client, namespace string) (all []place.Element, _ error) {
	processes, err := c.Texts("SMEMBERS", namespace+"processes")
	if err != nil {
		return nil, err
	}
	slices.Sort(processes)
	records, err := c.CallEach(processes, func(p string) [][]any {
		return [][]any{{"HGETALL", namespace + p + workSuffixes[0]}, {"HGETALL", namespace + p + workSuffixes[1]}, {"HGET", namespace + p, "beat"}}
	})
	for i, record := range records {
		beat, _ := wire.Decimal(record[2])
		for j, suffix := range workSuffixes {
			threads := wire.Pairs(record[j])
			for _, thread := range slices.Sorted(maps.Keys(threads)) {
				all = append(all, place.Element{Key: namespace + processes[i] + suffix, ID: thread, Text: wire.Text(threads[thread]), At: beat, Holder: place.FromHash})
			}
		}
	}
	now := float64(time.Now().Unix())
	silence := func(e place.Element) int { return int((now - place.Seconds(e.At)) / beatTimeout.Seconds()) } // coarse, so that beats do not reorder pages
	slices.SortStableFunc(all, func(a, b place.Element) int { return cmp.Compare(silence(b), silence(a)) })
	return all, err
}

// jobOf returns the job of any element. The record of a thread has it as an object, or as a string.
func jobOf(e place.Element) string {
	if e.Holder != place.FromHash {
		return e.Text
	}
	return cmp.Or(payload.JSONString(e.Text, "payload"), payload.JSONAt(e.Text, "payload"))
}

func heartbeatsMissed(_ *wire.Client, _ *model.Queue, running []place.Element) (gone []bool, _ error) {
	for _, e := range running {
		gone = append(gone, e.At > 0 && model.IsPast(place.Seconds(e.At)+beatTimeout.Seconds()))
	}
	return gone, nil
}

// reviewRelease has jobs go back as they do when a process shuts down.
func reviewRelease(_ *wire.Client, d *model.Draft) (model.Review, error) {
	d.Requeue = func(q *model.Queue, e place.Element) (model.Push, string) {
		job, name := jobOf(e), queueOf(e.Text)
		if !isJob(job) || name == "" {
			return model.Push{}, unrecognized
		}
		return model.Push{Key: q.Namespace + "queue:" + name, Command: "RPUSH", Body: job, Register: []string{q.Namespace + "queues", name}}, ""
	}
	return model.Review{}, nil
}
