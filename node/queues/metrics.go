package queues

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/node/queues/internal/catalog"
	"github.com/trivetdb/trivet/node/queues/internal/libraries"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

var (
	labels        = []string{"db", "library", "queue"}
	jobsDesc      = prometheus.NewDesc("trivet_queue_jobs", "Jobs in recognized queues, by state. Leader only.", append([]string{"state"}, labels...), nil)
	bytesDesc     = prometheus.NewDesc("trivet_queue_bytes", "Size of a queue's jobs in all states; an estimate if each job has its own key. Leader only.", labels, nil)
	oldestDesc    = prometheus.NewDesc("trivet_queue_oldest_seconds", "Age of the first waiting or overdue job; 0 if there is none. Leader only.", labels, nil)
	abandonedDesc = prometheus.NewDesc("trivet_queue_abandoned_jobs", "Jobs whose worker is gone, among a queue's first 200 running ones. Leader only.", labels, nil)
	pausedDesc    = prometheus.NewDesc("trivet_queue_paused", "1 if a queue is paused. Leader only.", labels, nil)
	limitDesc     = prometheus.NewDesc("trivet_queue_limit_ratio", "Fraction of its limit on waiting jobs or bytes that a queue has reached. Leader only.", labels, nil)
	addedDesc     = prometheus.NewDesc("trivet_queue_added_total", "Jobs that entered the waiting state. Leader only.", labels, nil)
	removedDesc   = prometheus.NewDesc("trivet_queue_removed_total", "Jobs that left the waiting state. Leader only.", labels, nil)
)

// maxShown bounds the queues that have metrics.
const maxShown = 500

// scrapeTime is how long a scrape may take.
const scrapeTime = 5 * time.Second

// A Collector tells Prometheus of the queues of known libraries. It implements
// prometheus.Collector. Do returns a new connection, or nil where there is nothing to show.
//
// If there are too many queues, each scrape looks at those that the last one has shown and at the next page of all.
// It shows those near a limit or with abandoned jobs, and those with the longest wait.
type Collector struct {
	Do     func() Do
	finder catalog.Client

	mu     sync.Mutex
	cursor string
	shown  []model.Finding
}

// Describe implements prometheus.Collector.
func (*Collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{jobsDesc, bytesDesc, oldestDesc, abandonedDesc, pausedDesc, limitDesc, addedDesc, removedDesc} {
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
	conn := &wire.Client{Context: ctx, Conn: Conn{Do: do}}
	defer conn.Leave()
	for _, q := range c.choose(conn) {
		names := []string{strconv.Itoa(q.DB), q.Library, labelValue(q.Name)}
		for _, s := range countedStates {
			if n := *q.Number(s); n != nil {
				ch <- prometheus.MustNewConstMetric(jobsDesc, prometheus.GaugeValue, float64(*n), append([]string{string(s)}, names...)...)
			}
		}
		if q.MeasureBytes(conn) == nil && q.Bytes != nil {
			ch <- prometheus.MustNewConstMetric(bytesDesc, prometheus.GaugeValue, float64(*q.Bytes), names...)
		}
		if q.Oldest != nil {
			ch <- prometheus.MustNewConstMetric(oldestDesc, prometheus.GaugeValue, *q.Oldest, names...)
		}
		if q.Abandoned != nil {
			ch <- prometheus.MustNewConstMetric(abandonedDesc, prometheus.GaugeValue, float64(*q.Abandoned), names...)
		}
		if isPaused(&q) {
			ch <- prometheus.MustNewConstMetric(pausedDesc, prometheus.GaugeValue, 1, names...)
		}
		if q.Limit != nil {
			ch <- prometheus.MustNewConstMetric(limitDesc, prometheus.GaugeValue, q.Limit.Used, names...)
		}
		if q.Key != "" {
			ch <- prometheus.MustNewConstMetric(addedDesc, prometheus.CounterValue, q.Added, names...)
			ch <- prometheus.MustNewConstMetric(removedDesc, prometheus.CounterValue, q.Removed, names...)
		}
	}
}

// choose returns the queues to show, with their numbers. One that cannot be read is left out.
func (c *Collector) choose(conn *wire.Client) (all []Queue) {
	c.mu.Lock()
	cursor, shown := c.cursor, c.shown
	c.mu.Unlock()
	page, err := c.finder.Ask(conn, catalog.Question{ListQuery: ListQuery{Cursor: cursor, Count: 2 * maxShown}})
	if err != nil {
		return nil // the next scrape may tell
	}
	first, afterStart := libraries.ParseID(cursor)
	end, beforeEnd := libraries.ParseID(page.Next)
	for _, f := range shown {
		if afterStart && f.Less(first) || beforeEnd && !f.Less(end) {
			page.Found = append(page.Found, f)
		}
	}
	findings := map[string]model.Finding{}
	for i, q := range page.Queues() {
		if conn.DB = q.DB; q.Plain() && !isWatched(&q, conn) {
			continue
		}
		if measure(&q, conn, nil) == nil {
			all, findings[q.ID] = append(all, q), page.Found[i]
		}
	}
	wait := func(q Queue) float64 {
		if q.Limit != nil && q.Limit.Used >= model.NearLimit || q.Abandoned != nil && *q.Abandoned > 0 {
			return math.Inf(1)
		}
		return *cmp.Or(q.Oldest, new(float64))
	}
	slices.SortFunc(all, func(a, b Queue) int { return cmp.Or(cmp.Compare(wait(b), wait(a)), cmp.Compare(a.ID, b.ID)) })
	all, shown = all[:min(len(all), maxShown)], nil
	for _, q := range all {
		shown = append(shown, findings[q.ID])
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cursor, c.shown = page.Next, shown
	return all
}

func isPaused(q *Queue) bool { return q.Paused != nil && *q.Paused }

// isWatched reports whether a plain list or stream has a limit or is paused. Others have no metrics.
func isWatched(q *Queue, c *wire.Client) bool {
	return q.MeasureLimit(c) == nil && q.Limit != nil || q.Inspect(c) == nil && isPaused(q)
}

// labelValue returns a queue's name, quoted if it is not valid UTF-8, which Prometheus requires, or
// if it has control characters, which a terminal that shows the metrics would obey.
func labelValue(name string) string {
	if !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl) {
		return strconv.QuoteToASCII(name)
	}
	return name
}
