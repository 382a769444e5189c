package queues

import (
	"context"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"
)

var (
	labels      = []string{"db", "library", "queue"}
	jobsDesc    = prometheus.NewDesc("trivet_queue_jobs", "Jobs in recognized queues, by state. Leader only.", append([]string{"state"}, labels...), nil)
	oldestDesc  = prometheus.NewDesc("trivet_queue_oldest_seconds", "Age of the first waiting job; 0 if there is none. Leader only.", labels, nil)
	addedDesc   = prometheus.NewDesc("trivet_queue_added_total", "Jobs that entered the waiting state. Leader only.", labels, nil)
	removedDesc = prometheus.NewDesc("trivet_queue_removed_total", "Jobs that left the waiting state. Leader only.", labels, nil)
)

// maxShown bounds the queues that have metrics.
const maxShown = 500

// scrapeTime is how long a scrape may take.
const scrapeTime = 5 * time.Second

// firstLookTime is how long the first scrape waits for the queues to be found.
const firstLookTime = time.Second

// A Collector tells Prometheus of the queues of known libraries. It implements
// prometheus.Collector. Do returns a new connection, or nil where there is nothing to show.
type Collector struct {
	Do      func() Do
	finder  Finder
	looking atomic.Bool
	scraped atomic.Bool
}

// Describe implements prometheus.Collector.
func (*Collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{jobsDesc, oldestDesc, addedDesc, removedDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c *Collector) Collect(ch chan<- prometheus.Metric) {
	do := c.Do()
	if do == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), scrapeTime)
	defer cancel()
	// To go over millions of keys takes longer than a scrape may, so the next one has what this
	// one finds.
	if c.looking.CompareAndSwap(false, true) {
		found := make(chan struct{})
		go func() {
			defer close(found)
			defer c.looking.Store(false)
			if do := c.Do(); do != nil {
				_ = c.finder.look(context.Background(), do) // after an error it looks again later
			}
		}()
		if !c.scraped.Swap(true) {
			select {
			case <-found:
			case <-time.After(firstLookTime):
			}
		}
	}
	all, err := c.finder.measure(ctx, do, false)
	if err != nil {
		return // the next scrape may tell
	}
	shown := 0
	for i := range all {
		q := &all[i]
		if q.unknown() || shown == maxShown {
			continue
		}
		shown++
		names := []string{strconv.Itoa(q.DB), q.Library, labelValue(q.Name)}
		for _, s := range states {
			if n := *q.number(s); n != nil {
				ch <- prometheus.MustNewConstMetric(jobsDesc, prometheus.GaugeValue, float64(*n), append([]string{string(s)}, names...)...)
			}
		}
		if q.Oldest != nil {
			ch <- prometheus.MustNewConstMetric(oldestDesc, prometheus.GaugeValue, *q.Oldest, names...)
		}
		if q.Key != "" {
			ch <- prometheus.MustNewConstMetric(addedDesc, prometheus.CounterValue, q.added, names...)
			ch <- prometheus.MustNewConstMetric(removedDesc, prometheus.CounterValue, q.removed, names...)
		}
	}
}

// labelValue returns a queue's name, quoted if it is not valid UTF-8, which Prometheus requires, or
// if it has control characters, which a terminal that shows the metrics would obey.
func labelValue(name string) string {
	if !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return strconv.QuoteToASCII(name)
	}
	return name
}

// unknown reports whether no library is known of the queue.
func (q *Queue) unknown() bool { return q.Library == "list" || q.Library == "stream" }
