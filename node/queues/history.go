package queues

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/catalog"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

const (
	maxSamples = int(model.HistorySpan / SampleInterval)

	// These limit a Recorder to about 8 MB.
	maxRecorded     = 500
	maxRecordedName = 1024 // bytes
	maxWanted       = 50   // queues that go before others, because somebody has asked for their history
)

// countedStates are the states that a Recorder counts, in the order of sample.counts.
var countedStates = [...]State{Waiting, Running, Delayed, Failed}

// A Recorder keeps the last hour of each queue's counts and rates in memory. Each node has one
// that reads the node's own copy of the data, so a failover loses nothing, and a restart loses
// that node's history.
//
// It reads without restrictions, and remembers which commands gave it each count. [Recorder.History]
// shows a count only to users who may run those commands.
//
// The zero value is ready. Discover, Sample and History may overlap with each other, but
// only History may overlap with itself.
type Recorder struct {
	mu     sync.Mutex
	queues map[model.QueueID]*recording
	wanted []model.QueueID // the latest last
	finder catalog.Client
}

// A recording is the history of one queue.
type recording struct {
	queue   Queue     // without numbers
	seen    time.Time // by discovery, which does not find a list while it is empty
	samples []sample  // oldest first
	// reads has the commands that counted each state for the latest sample; nil if the state
	// could not be counted.
	reads [len(countedStates)][][]string
}

// A sample has NaN for what is not known.
type sample struct {
	at      int64 // Unix seconds
	counts  [len(countedStates)]float64
	in, out float64
}

// Discover looks for new queues.
func (r *Recorder) Discover(ctx context.Context, do Do) {
	c := &wire.Client{Context: ctx, Conn: Conn{Do: do}}
	defer c.Leave()
	r.mu.Lock()
	wanted := slices.Clone(r.wanted)
	r.mu.Unlock()

	// After an error the known queues stay, and the next call tries again.
	all, _ := r.finder.Ask(c, catalog.Question{ListQuery: ListQuery{Count: 2 * maxRecorded}})
	var found []Queue
	for _, id := range wanted {
		one, _ := r.finder.Ask(c, catalog.About(id.DB, id.Name))
		found = append(found, catalog.Matching(one.Queues(), id.DB, id.Library, id.Name)...)
	}
	first := len(found)
	found = append(found, all.Queues()...)

	r.mu.Lock()
	defer r.mu.Unlock()
	r.track(found, first, time.Now())
}

// want has a queue recorded even if there are too many. The caller holds mu.
func (r *Recorder) want(id model.QueueID) {
	if len(id.Library)+len(id.Name) <= maxRecordedName && !slices.Contains(r.wanted, id) {
		r.wanted = append(r.wanted[max(len(r.wanted)+1-maxWanted, 0):], id)
	}
}

// track records the queues that were found, and forgets those that have been gone for an hour.
// If there are too many, the first so many and queues of libraries go before plain lists and streams, and those before
// queues that are gone. The caller holds mu.
func (r *Recorder) track(found []Queue, first int, now time.Time) {
	old, kept := r.queues, make(map[model.QueueID]*recording, len(r.queues))
	for _, plain := range []bool{false, true} {
		for i, q := range found {
			if (q.Plain() && i >= first) != plain || len(kept) == maxRecorded || len(q.Name) > maxRecordedName {
				continue
			}
			id := model.QueueID{DB: q.DB, Library: q.Library, Name: q.Name}
			rec := old[id]
			if rec == nil {
				rec = new(recording)
			}
			rec.queue, rec.seen, kept[id] = q, now, rec
		}
	}
	for id, rec := range old {
		if len(kept) < maxRecorded && now.Sub(rec.seen) < model.HistorySpan {
			kept[id] = rec
		}
	}
	r.queues = kept
}

// Sample counts the jobs of each recorded queue.
func (r *Recorder) Sample(ctx context.Context, do Do) {
	r.mu.Lock()
	recorded := r.queues // track replaces the map, and never changes it
	r.mu.Unlock()

	var reads [][]string
	c := &wire.Client{Context: ctx, Conn: Conn{Do: func(ctx context.Context, args ...any) (any, error) {
		if args[0] != "SELECT" {
			reads = append(reads, wire.Texts(args))
		}
		return do(ctx, args...)
	}}}
	defer c.Leave()
	for _, rec := range recorded {
		r.mu.Lock()
		q := rec.queue
		r.mu.Unlock()

		c.DB = q.DB
		s := sample{at: time.Now().Unix()}
		var used [len(countedStates)][][]string
		for i, state := range countedStates {
			reads, s.counts[i] = nil, math.NaN()
			if n, err := q.Places[state].Count(c); err == nil && q.Places[state] != nil {
				s.counts[i], used[i] = float64(n), reads
			}
		}
		s.in, s.out = sampleRates(&q, c)

		r.mu.Lock()
		rec.add(s)
		rec.reads = used
		r.mu.Unlock()
	}
}

// sampleRates returns In and Out, or NaN.
func sampleRates(q *Queue, c *wire.Client) (in, out float64) {
	in, out = math.NaN(), math.NaN()
	if q.Key == "" {
		return in, out
	}
	var total flow
	for _, key := range flowKeys(q) {
		f, err := readFlow(c, key) // 0 for a queue that has not changed for a long time
		if err != nil {
			return in, out
		}
		total.add(f)
	}
	if in = total.in; removesTaken(q, c) {
		out = total.out
	}
	return in, out
}

func (rec *recording) add(s sample) {
	if len(rec.samples) == maxSamples {
		rec.samples = slices.Delete(rec.samples, 0, 1)
	}
	rec.samples = append(rec.samples, s)
}

// History returns a queue's samples of the last span, at most an hour. Allowed reports whether
// the user may run a command. The result is nil if the queue is not recorded or the user may read
// none of it, and does not say which.
func (r *Recorder) History(db int, library, name string, span time.Duration, allowed func(command []string) bool) *History {
	r.mu.Lock()
	rec := r.queues[model.QueueID{DB: db, Library: library, Name: name}]
	if rec == nil {
		if span > drainWindow { // a list of queues asks for that much of each
			r.want(model.QueueID{DB: db, Library: library, Name: name})
		}
		r.mu.Unlock()
		return nil
	}
	samples, reads, key := slices.Clone(rec.samples), rec.reads, rec.queue.Key
	r.mu.Unlock()

	since := time.Now().Add(-min(span, model.HistorySpan)).Unix()
	samples = withGaps(slices.DeleteFunc(samples, func(s sample) bool { return s.at < since }))
	h, visible := &History{Times: make([]int64, len(samples))}, false
	for i, s := range samples {
		h.Times[i] = s.at
	}
	denied := func(command []string) bool { return !allowed(command) }
	for i, series := range []*[]*float64{&h.Waiting, &h.Running, &h.Delayed, &h.Failed} {
		if reads[i] != nil && !slices.ContainsFunc(reads[i], denied) {
			*series, visible = column(samples, func(s sample) float64 { return s.counts[i] }), true
		}
	}
	if !visible {
		return nil
	}
	if key != "" && allowed([]string{"QUEUE", "INFO", key}) {
		h.In = column(samples, func(s sample) float64 { return s.in })
		h.Out = column(samples, func(s sample) float64 { return s.out })
	}
	return h
}

// withGaps inserts an empty sample wherever samples are missing, so that a chart draws no line there.
func withGaps(samples []sample) []sample {
	const step = int64(SampleInterval / time.Second)
	nan := math.NaN()
	all := make([]sample, 0, len(samples))
	for i, s := range samples {
		if i > 0 && s.at-samples[i-1].at > step*3/2 {
			all = append(all, sample{samples[i-1].at + step, [...]float64{nan, nan, nan, nan}, nan, nan})
		}
		all = append(all, s)
	}
	return all
}

// column returns one value of each sample, or nil if none has it.
func column(samples []sample, value func(sample) float64) []*float64 {
	values, known := make([]*float64, len(samples)), false
	for i, s := range samples {
		if v := math.Round(value(s)*100) / 100; !math.IsNaN(v) {
			values[i], known = &v, true
		}
	}
	if !known {
		return nil
	}
	return values
}
