package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/backend"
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

// A collector is a prometheus.Collector for metrics that may be absent, have labels, or are read
// together.
type collector struct {
	descs []*prometheus.Desc
	read  func(samples)
}

func newCollector(read func(samples), descs ...*prometheus.Desc) collector {
	return collector{descs, read}
}

// Describe implements prometheus.Collector.
func (c collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range c.descs {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(ch chan<- prometheus.Metric) { c.read(ch) }

// samples takes what a collector has read.
type samples chan<- prometheus.Metric

func (s samples) gauge(d *prometheus.Desc, v float64, labels ...string) {
	s <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
}

// clusterCollector tells how many members answer the leader. Other nodes do not know, and show
// nothing.
func clusterCollector(group *consensus.Group, peers *peer.Directory) collector {
	return newCollector(func(out samples) {
		if !group.Leads() {
			return
		}
		var members, voters, reachable float64
		for _, s := range group.Members() {
			answers := truth(!peers.Unreachable(s.ID, 0))
			members += answers
			if s.Voter {
				voters++
				reachable += answers
			}
		}
		out.gauge(reachableDesc, members)
		out.gauge(votersDesc, voters)
		out.gauge(votersReachableDesc, reachable)
	}, reachableDesc, votersDesc, votersReachableDesc)
}

var (
	refusedDesc       = prometheus.NewDesc("trivet_producers_refused", "1 if producers get errors, by reason: max-memory, pinned-memory, disk or queue-limit. Leader only.", []string{"reason"}, nil)
	neverBackedUpDesc = prometheus.NewDesc("trivet_never_backed_up", "1 if the cluster has keys and follows no primary, but has no archive and has never been backed up. Leader only.", nil, nil)
	sharedMachineDesc = prometheus.NewDesc("trivet_voters_sharing_machine", "Voters that share a machine whose loss would cost the quorum. Leader only.", nil, nil)
)

// problemsCollector has the alerts see what trivet status and trivet doctor do. Only the leader hears from all members.
func problemsCollector(r *reporter) collector {
	return newCollector(func(out samples) {
		if !r.group.Leads() {
			return
		}
		s := r.reportWith(r.remembered())
		for _, reason := range []backend.Refusal{backend.RefusedMaxMemory, backend.RefusedPinned, backend.RefusedDisk, backend.RefusedQueueLimit} {
			out.gauge(refusedDesc, truth(slices.Contains(s.Node.Refused, reason)), string(reason))
		}
		out.gauge(neverBackedUpDesc, truth(s.NeverBackedUp()))
		out.gauge(sharedMachineDesc, float64(len(backend.SharedMachine(s.Members))))
	}, refusedDesc, neverBackedUpDesc, sharedMachineDesc)
}

// clockCollector tells how wrong the machine's clock is.
func clockCollector(c *clock.Clock) collector {
	return newCollector(func(out samples) {
		if ahead, known := c.Skew(); known {
			out.gauge(skewDesc, ahead.Seconds())
		}
	}, skewDesc)
}

var (
	timeAheadDesc  = prometheus.NewDesc("trivet_time_ahead_seconds", "How far the cluster's time, by which keys expire, is ahead of the clocks of a majority.", nil, nil)
	setBackDesc    = prometheus.NewDesc("trivet_time_set_back_seconds", "By how much the cluster's time was last set back; 0 if it never was.", nil, nil)
	setBackAgeDesc = prometheus.NewDesc("trivet_time_set_back_age_seconds", "How long ago the cluster's time was last set back; 0 if it never was.", nil, nil)
)

// timeCollector tells how wrong the cluster's time is, and was.
func timeCollector(r *replica.Replica) collector {
	return newCollector(func(out samples) {
		t := r.TimeStatus()
		out.gauge(timeAheadDesc, t.Ahead.Seconds())
		out.gauge(setBackDesc, t.LastStep.Seconds())
		out.gauge(setBackAgeDesc, t.Since.Seconds())
	}, timeAheadDesc, setBackDesc, setBackAgeDesc)
}

// diskCollector measures the file system of the data directory, where the system can tell.
func diskCollector(space func() (size, free uint64, err error)) collector {
	return newCollector(func(out samples) {
		if size, free, err := space(); err == nil {
			out.gauge(diskDesc, float64(size))
			out.gauge(diskFreeDesc, float64(free))
		}
	}, diskDesc, diskFreeDesc)
}

var overriddenDesc = prometheus.NewDesc("trivet_setting_overridden", "1 for each setting whose value in this node's configuration is overridden by CONFIG SET.", []string{"name"}, nil)

func overriddenCollector(r *reporter) collector {
	return newCollector(func(out samples) {
		for _, name := range r.overridden() {
			out.gauge(overriddenDesc, 1, name)
		}
	}, overriddenDesc)
}

// A cachedCollector wraps a collector that reads the state. During a long entry it repeats the last
// values, so that the scrape does not time out.
type cachedCollector struct {
	prometheus.Collector
	replica *replica.Replica
	log     *slog.Logger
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
		defer surviveReading(c.log)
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

// maxStateReply bounds a stateReader's replies, in bytes. They are outside the memory for clients, and decoding a job
// takes several times its size.
const maxStateReply = 4 << 20

// A stateReader answers the reads of package queues from this node's state.
type stateReader struct {
	replica  *replica.Replica
	front    *server.Server
	catalog  *queues.Catalog
	stopping *atomic.Bool
}

// connect returns a connection to the state on the leader, and nil on other nodes.
func (r stateReader) connect() queues.Do {
	if !r.replica.Group().Leads() {
		return nil
	}
	return r.open()
}

// catalogKeys returns the filter for the keys that search finds.
func catalogKeys() fsm.KeyFilter {
	id, wants := queues.CatalogKeys()
	return fsm.KeyFilter{ID: id, Wants: wants}
}

// search implements queues.Search.
func (r stateReader) search(db, cursor int, found func(key, kind string)) (next int, err error) {
	if r.stopping.Load() {
		return 0, errReaderStopping
	}
	keys, next, err := r.replica.Search(db, cursor)
	for _, key := range keys {
		found(key.Name, key.Kind)
	}
	return next, err
}

var errReaderStopping = errors.New("the node is stopping")

// keyspace answers INFO with that section. Unlike the one that clients get, it has databases with nothing but leased
// or delayed jobs.
func (r stateReader) keyspace() resp.Value {
	var text []byte
	r.replica.View(func(s *fsm.State) {
		for db := range fsm.Databases {
			if s.InUse(db) {
				text = fmt.Appendf(text, "db%d:keys=%d\r\n", db, s.Len(db))
			}
		}
	})
	return resp.Str(string(text))
}

// open returns a connection to this node's state.
func (r stateReader) open() queues.Do {
	db := 0
	return queues.Run(func(ctx context.Context, words ...string) (resp.Value, error) {
		var args [][]byte
		for _, w := range words {
			args = append(args, []byte(w))
		}
		if r.stopping.Load() {
			return resp.Nil, errReaderStopping
		}
		now := r.replica.LogTime()
		switch {
		case words[0] == "SELECT":
			n, err := strconv.Atoi(words[1])
			if err != nil || n < 0 || n >= fsm.Databases {
				return resp.Err("ERR DB index is out of range"), nil
			}
			db = n
			return resp.OK, nil
		case words[0] == "INFO":
			return r.keyspace(), nil
		case words[0] == "QUEUE" && words[1] == "LIST":
			return r.catalog.Answer(ctx, words[2:], nil)
		case words[0] == "QUEUE" && words[1] == "INFO":
			jobs, err := r.replica.Peek(server.JobsOf(db, args[2]))
			return r.front.QueueInfo(now, db, words[2], jobs), err
		}
		if v, ok := r.front.Inquire(ctx, args); ok {
			return v, nil
		}
		c := fsm.Lookup(words[0])
		if c != nil && c.Flags&spec.Container != 0 {
			c = fsm.Lookup(words[0] + "|" + words[1])
		}
		if c == nil || c.Flags&spec.Read == 0 {
			return resp.Err("ERR " + words[0] + " is not a read command"), nil
		}
		return r.replica.Peek(fsm.Request{Command: c, Args: args, DB: db, Now: now, Light: maxStateReply})
	}).Do
}
