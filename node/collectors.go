package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/clock"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/resp"
)

var (
	reachableDesc       = prometheus.NewDesc("trivet_members_reachable", "Members that answer the leader. Leader only.", nil, nil)
	votersDesc          = prometheus.NewDesc("trivet_voters", "Voting members. Leader only.", nil, nil)
	votersReachableDesc = prometheus.NewDesc("trivet_voters_reachable", "Voting members that answer the leader. Leader only.", nil, nil)
	skewDesc            = prometheus.NewDesc("trivet_clock_skew_seconds", "How far this machine's clock is ahead of the voters' clocks. Absent until a majority has answered.", nil, nil)
	diskDesc            = prometheus.NewDesc("trivet_disk_bytes", "Size of the file system that holds the data.", nil, nil)
	diskFreeDesc        = prometheus.NewDesc("trivet_disk_free_bytes", "Available space on the file system that holds the data.", nil, nil)
)

// A clusterCollector tells how many members answer the leader. Other nodes do
// not know, and show nothing. It implements prometheus.Collector.
type clusterCollector struct {
	group *consensus.Group
	peers *peer.Directory
}

// Describe implements prometheus.Collector.
func (clusterCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- reachableDesc
	ch <- votersDesc
	ch <- votersReachableDesc
}

// Collect implements prometheus.Collector.
func (c clusterCollector) Collect(ch chan<- prometheus.Metric) {
	if !c.group.Leads() {
		return
	}
	var members, voters, reachable float64
	for _, s := range c.group.Members() {
		answers := truth(!c.peers.Unreachable(s.ID, 0))
		members += answers
		if s.Voter {
			voters++
			reachable += answers
		}
	}
	ch <- prometheus.MustNewConstMetric(reachableDesc, prometheus.GaugeValue, members)
	ch <- prometheus.MustNewConstMetric(votersDesc, prometheus.GaugeValue, voters)
	ch <- prometheus.MustNewConstMetric(votersReachableDesc, prometheus.GaugeValue, reachable)
}

// A clockCollector tells how wrong the machine's clock is. It implements
// prometheus.Collector.
type clockCollector struct{ c *clock.Clock }

// Describe implements prometheus.Collector.
func (clockCollector) Describe(ch chan<- *prometheus.Desc) { ch <- skewDesc }

// Collect implements prometheus.Collector.
func (c clockCollector) Collect(ch chan<- prometheus.Metric) {
	if ahead, known := c.c.Skew(); known {
		ch <- prometheus.MustNewConstMetric(skewDesc, prometheus.GaugeValue, ahead.Seconds())
	}
}

// A diskCollector measures the file system of the data directory, where the
// system can tell. It implements prometheus.Collector.
type diskCollector struct {
	space func() (size, free uint64, err error)
}

// Describe implements prometheus.Collector.
func (diskCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- diskDesc
	ch <- diskFreeDesc
}

// Collect implements prometheus.Collector.
func (c diskCollector) Collect(ch chan<- prometheus.Metric) {
	size, free, err := c.space()
	if err != nil {
		return
	}
	ch <- prometheus.MustNewConstMetric(diskDesc, prometheus.GaugeValue, float64(size))
	ch <- prometheus.MustNewConstMetric(diskFreeDesc, prometheus.GaugeValue, float64(free))
}

// A cachedCollector wraps a collector that reads the state. During a long entry it repeats the last
// values, so that the scrape does not time out.
type cachedCollector struct {
	prometheus.Collector
	replica *replica.Replica
	latest  task.Latest[[]prometheus.Metric]
}

// Collect implements prometheus.Collector.
func (c *cachedCollector) Collect(ch chan<- prometheus.Metric) {
	for _, m := range c.latest.Get(c.collect, func() bool { return c.replica.Busy() > 0 }) {
		ch <- m
	}
}

func (c *cachedCollector) collect() (all []prometheus.Metric) {
	ch := make(chan prometheus.Metric)
	go func() {
		defer close(ch)
		c.Collector.Collect(ch)
	}()
	for m := range ch {
		all = append(all, m)
	}
	return all
}

var queueDesc = prometheus.NewDesc("trivet_queue_length", "Length of each key listed in --queue-metrics.", []string{"db", "key"}, nil)

// lengths are the commands that tell how much a key holds; all but the one of
// its type refuse it.
var lengths = []string{"LLEN", "ZCARD", "XLEN", "SCARD"}

// A queueKey is a key whose length is shown.
type queueKey struct {
	db  int
	key string
}

// parseQueueKey reads KEY, or DB/KEY for another database than 0.
func parseQueueKey(s string) (queueKey, error) {
	q := queueKey{key: s}
	if number, key, ok := strings.Cut(s, "/"); ok {
		if db, err := strconv.Atoi(number); err == nil {
			q = queueKey{db, key}
		}
	}
	if q.db < 0 || q.db >= fsm.Databases || q.key == "" {
		return q, fmt.Errorf("use KEY, or DB/KEY with a database from 0 to %d", fsm.Databases-1)
	}
	return q, nil
}

// queueKeys returns the keys of the configuration, which is valid.
func queueKeys(c *Config) []queueKey {
	keys := map[queueKey]bool{}
	for _, q := range c.QueueMetrics {
		k, _ := parseQueueKey(q)
		keys[k] = true // a key that is named twice is shown once
	}
	return slices.Collect(maps.Keys(keys))
}

// A queueCollector tells the lengths of keys. It implements
// prometheus.Collector. It reads all keys under one lock, so the lengths belong to the same
// moment.
type queueCollector struct {
	replica *replica.Replica
	keys    []queueKey
}

// Describe implements prometheus.Collector.
func (queueCollector) Describe(ch chan<- *prometheus.Desc) { ch <- queueDesc }

// Collect implements prometheus.Collector.
func (c queueCollector) Collect(ch chan<- prometheus.Metric) {
	n := make([]int64, len(c.keys))
	c.replica.View(func(s *fsm.State) {
		for i, k := range c.keys {
			n[i] = length(s, k)
		}
	})
	for i, k := range c.keys {
		ch <- prometheus.MustNewConstMetric(queueDesc, prometheus.GaugeValue, float64(n[i]), strconv.Itoa(k.db), k.key)
	}
}

// length returns how many elements a list, sorted set, stream or set has; 0 for
// other keys and for none.
func length(s *fsm.State, k queueKey) int64 {
	for _, name := range lengths {
		v := s.Read(fsm.Request{Command: fsm.Lookup(name), Args: [][]byte{[]byte(name), []byte(k.key)}, DB: k.db})
		if v.Kind == resp.Integer {
			return v.Int
		}
	}
	return 0
}

// A stateReader answers the reads of package queues from this node's state.
type stateReader struct {
	replica  *replica.Replica
	front    *server.Server
	stopping *atomic.Bool
}

// connect returns a connection to the state on the leader, and nil on other nodes.
func (r stateReader) connect() queues.Do {
	if !r.replica.Group().Leads() {
		return nil
	}
	return r.open()
}

// open returns a connection to this node's state.
func (r stateReader) open() queues.Do {
	db := 0
	return queues.Run(func(_ context.Context, words ...string) (resp.Value, error) {
		var args [][]byte
		for _, w := range words {
			args = append(args, []byte(w))
		}
		if r.stopping.Load() {
			return resp.Nil, errors.New("the node is stopping")
		}
		now := r.replica.Now()
		switch {
		case words[0] == "SELECT":
			var err error
			db, err = strconv.Atoi(words[1])
			return resp.OK, err
		case words[0] == "QUEUE" && words[1] == "INFO":
			jobs, err := r.replica.Peek(server.JobsOf(db, args[2]))
			return r.front.QueueInfo(now, db, words[2], jobs), err
		}
		c := fsm.Lookup(words[0])
		if c != nil && c.Flags&spec.Container != 0 {
			c = fsm.Lookup(words[0] + "|" + words[1])
		}
		if c == nil || c.Flags&spec.Read == 0 {
			return resp.Err("ERR " + words[0] + " is no read"), nil
		}
		return r.replica.Peek(fsm.Request{Command: c, Args: args, DB: db, Now: now})
	}).Do
}
