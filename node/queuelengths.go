package node

import (
	"log/slog"
	"slices"
	"strconv"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/replica"
)

// queueLengths is the collector for the keys of --queue-metrics.
//
// A key without a database is looked for in database 0. If it has never been seen there and another database has it,
// it has no series, because a length of 0 would scale its workers down.
type queueLengths struct {
	replica *replica.Replica
	log     *slog.Logger
	keys    []queueKey
	allowed func(db int, command []string) bool // nil allows all

	mu      sync.Mutex
	certain map[queueKey]bool // the flag names its database, or it was seen there
	logged  map[queueKey]bool
}

func newQueueLengths(c *Config, r *replica.Replica, allowed func(db int, command []string) bool) *queueLengths {
	q := &queueLengths{replica: r, log: c.Log, allowed: allowed, certain: map[queueKey]bool{}, logged: map[queueKey]bool{}}
	for _, text := range c.QueueMetrics {
		k, _ := parseQueueKey(text) // the configuration is valid
		q.keys = append(q.keys, k)
		if k.key != text {
			q.certain[k] = true
		}
	}
	return q
}

// Describe implements prometheus.Collector.
func (q *queueLengths) Describe(ch chan<- *prometheus.Desc) { ch <- queueDesc }

// Collect implements prometheus.Collector. It reads all keys under one lock, so the lengths belong to the same moment.
func (q *queueLengths) Collect(ch chan<- prometheus.Metric) {
	q.mu.Lock()
	defer q.mu.Unlock()
	found := map[queueKey]int64{} // so a key that is named twice is shown once
	misplaced := map[queueKey]int{}
	q.replica.View(func(s *fsm.State) {
		for _, k := range q.keys {
			found[k] = length(s, k)
			if found[k] > 0 {
				q.certain[k] = true
			}
			for db := 1; db < fsm.Databases && !q.certain[k]; db++ {
				if other := (queueKey{db, k.key}); s.Len(db) > 0 && length(s, other) > 0 && q.visible(other) {
					misplaced[k] = db
				}
			}
		}
	})
	for k, n := range found {
		switch db := misplaced[k]; {
		case !q.visible(k):
		case db == 0:
			samples(ch).gauge(queueDesc, float64(n), strconv.Itoa(k.db), k.key)
		case !q.logged[k]:
			q.logged[k] = true
			q.log.Error("a key of --queue-metrics is not in database 0 but in another, so it has no metric; write it as DB/KEY", "key", k.key, "db", db)
		}
	}
}

func (q *queueLengths) visible(k queueKey) bool {
	if q.allowed == nil {
		return true
	}
	measures := func(command string) bool { return q.allowed(k.db, []string{command, k.key}) }
	return (k.db == 0 || q.allowed(0, []string{"SELECT", strconv.Itoa(k.db)})) && slices.ContainsFunc(lengths, measures)
}
