package web

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// A sink makes metrics of what raft, memberlist and the log stores report. Their names and
// units become what Prometheus asks for: raft.commitTime, a time, is
// trivet_raft_commit_time_seconds. L is the type of labels of the package they report to.
type sink[L labelType] struct {
	recent [256]atomic.Pointer[series[L]] // by slotOf; spares nearly all reports the lock and the map

	mu  sync.Mutex
	all map[string]*series[L] // by key and labels
}

type labelType interface{ ~struct{ Name, Value string } }

type label = struct{ Name, Value string }

type series[L labelType] struct {
	kind   string
	key    []string
	labels []L
	metric prometheus.Collector
	scale  float64 // what reported values are multiplied by
}

// Describe implements prometheus.Collector. Which metrics there will be is not known.
func (s *sink[L]) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (s *sink[L]) Collect(c chan<- prometheus.Metric) {
	s.mu.Lock()
	all := maps.Clone(s.all)
	s.mu.Unlock()
	for _, one := range all {
		one.metric.Collect(c)
	}
}

// find returns the metric for a key and its scale. Raft reports some twenty values for each log entry.
func find[L labelType](s *sink[L], kind string, key []string, labels []L, create func(prometheus.Opts) prometheus.Collector) (prometheus.Collector, float64) {
	slot := &s.recent[slotOf(key, labels)]
	one := slot.Load()
	if one == nil || one.kind != kind || !slices.Equal(one.key, key) || !slices.Equal(one.labels, labels) {
		one = s.series(kind, key, labels, create)
		slot.Store(one)
	}
	return one.metric, one.scale
}

// slotOf is a hash that reads next to no text. The IDs of members have the same length.
func slotOf[L labelType](key []string, labels []L) (h uint8) {
	for _, word := range key {
		h = h*31 + uint8(len(word))
	}
	for _, l := range labels {
		if v := label(l).Value; v != "" {
			h = h*31 + v[0] + 7*v[len(v)-1]
		}
	}
	return h
}

// series returns that of a key, and makes it when the key is first reported.
func (s *sink[L]) series(kind string, words []string, labels []L, create func(prometheus.Opts) prometheus.Collector) *series[L] {
	key := append([]string{kind}, words...)
	if kind == "timer" && samples.MatchString(strings.Join(words, ".")) {
		key[0] = "sample"
	}
	id := make([]byte, 0, 192)
	for _, word := range key {
		id = append(append(id, word...), '.')
	}
	for _, l := range labels {
		id = append(append(id, ';'), label(l).Name...)
		id = append(append(id, '='), label(l).Value...)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if known, ok := s.all[string(id)]; ok {
		return known
	}
	opts := describe(key)
	opts.ConstLabels = prometheus.Labels{}
	for _, l := range labels {
		opts.ConstLabels[label(l).Name] = label(l).Value
	}
	if s.all == nil {
		s.all = map[string]*series[L]{}
	}
	made := &series[L]{kind, slices.Clone(words), slices.Clone(labels), create(opts), scale(key)}
	s.all[string(id)] = made
	return made
}

// SetGauge implements metrics.MetricSink, as do those below.
func (s *sink[L]) SetGauge(key []string, v float32) { s.SetGaugeWithLabels(key, v, nil) }

func (s *sink[L]) SetGaugeWithLabels(key []string, v float32, labels []L) {
	m, scale := find(s, "gauge", key, labels, newGauge)
	m.(prometheus.Gauge).Set(float64(v) * scale)
}

func (s *sink[L]) IncrCounter(key []string, v float32) { s.IncrCounterWithLabels(key, v, nil) }

func (s *sink[L]) IncrCounterWithLabels(key []string, v float32, labels []L) {
	m, _ := find(s, "counter", key, labels, newCounter)
	m.(prometheus.Counter).Add(max(0, float64(v))) // it panics below 0
}

func (s *sink[L]) AddSample(key []string, v float32) { s.AddSampleWithLabels(key, v, nil) }

func (s *sink[L]) AddSampleWithLabels(key []string, v float32, labels []L) {
	m, scale := find(s, "timer", key, labels, newSummary)
	m.(prometheus.Summary).Observe(float64(v) * scale)
}

func (s *sink[L]) EmitKey([]string, float32) {}

func newGauge(o prometheus.Opts) prometheus.Collector {
	return prometheus.NewGauge(prometheus.GaugeOpts(o))
}

func newCounter(o prometheus.Opts) prometheus.Collector {
	return prometheus.NewCounter(prometheus.CounterOpts(o))
}

// newSummary returns a sum and a count. Quantiles are dear, and only for what tells how the
// cluster does as a whole.
func newSummary(o prometheus.Opts) prometheus.Collector {
	opts := prometheus.SummaryOpts{Name: o.Name, Help: o.Help, ConstLabels: o.ConstLabels}
	if o.Name == "trivet_raft_commit_time_seconds" || o.Name == "trivet_raft_leader_last_contact_seconds" {
		opts.Objectives = map[float64]float64{0.5: 0.05, 0.9: 0.01, 0.99: 0.001}
	}
	return prometheus.NewSummary(opts)
}

// samples are the keys that the libraries pass to AddSample. All others that arrive there are timers. go-metrics
// can say which is which, but only by allocating a longer key for each report.
var samples = regexp.MustCompile(`^(raft\.(thread\..*\.saturation|leader\.lastContact|fsm\.applyBatchNum)|memberlist\.(queue\.broadcasts|size\.remote)|` +
	`raft\.boltdb\.(txstats\..*|logSize|logsPerBatch|logBatchSize|writeCapacity))$`)

// milliseconds are the keys that are reported in this unit without being timers.
var milliseconds = map[string]bool{
	"raft.leader.lastContact": true, "raft.fsm.lastRestoreDuration": true,
	"raft.boltdb.txstats.rebalanceTime": true, "raft.boltdb.txstats.spillTime": true, "raft.boltdb.txstats.writeTime": true,
}

// scale is what the values of a key are multiplied by.
func scale(key []string) float64 {
	if milliseconds[strings.Join(key[1:], ".")] {
		return 0.001
	}
	return 1
}

var (
	humps   = regexp.MustCompile(`([a-z0-9])([A-Z])|([A-Z])([A-Z][a-z])`)
	strange = regexp.MustCompile(`[^a-z0-9_]+`)
)

// describe returns the name and help of a metric. The first word of the key is its type.
func describe(key []string) prometheus.Opts {
	reported := strings.Join(key[1:], ".")
	name := strange.ReplaceAllString(strings.ToLower(humps.ReplaceAllString(reported, "$1${3}_$2$4")), "_")
	switch {
	case key[0] == "timer" || milliseconds[reported]:
		name += "_seconds"
	case key[0] == "counter":
		name += "_total"
	}
	text := helps[reported]
	if text == "" {
		text = "Reported by the " + key[1] + " library as " + reported + "."
	}
	return prometheus.Opts{Name: "trivet_" + name, Help: text}
}

// helps explain what operators are likely to look at. The libraries' own documentation has
// the rest.
var helps = map[string]string{
	"raft.apply":                           "Log entries that this node proposed as leader.",
	"raft.candidate.electSelf":             "Time to request votes.",
	"raft.commitTime":                      "Time from proposing a log entry to committing it, at the leader.",
	"raft.commitNumLogs":                   "Log entries in the last commit.",
	"raft.fsm.apply":                       "Time to apply a log entry.",
	"raft.fsm.restore":                     "Time to load a snapshot.",
	"raft.fsm.lastRestoreDuration":         "Duration of the last snapshot load.",
	"raft.leader.dispatchLog":              "Time for the leader to write entries to its own log.",
	"raft.leader.lastContact":              "Time since the leader last heard from a majority.",
	"raft.peers":                           "Members in the configuration that the leader uses.",
	"raft.replication.appendEntries.logs":  "Log entries sent to a member.",
	"raft.replication.appendEntries.rpc":   "Time for a member to store entries and reply. Includes up to 10 ms of pacing if no write waits for it.",
	"raft.replication.heartbeat":           "Time for a member to answer a heartbeat.",
	"raft.replication.installSnapshot":     "Time to send a snapshot to a member.",
	"raft.rpc.appendEntries":               "Time to handle entries that the leader sent.",
	"raft.snapshot.persist":                "Time to write a snapshot to disk.",
	"raft.snapshot.takeSnapshot":           "Time to take a snapshot.",
	"raft.state.candidate":                 "Times that this node became a candidate.",
	"raft.state.follower":                  "Times that this node became a follower.",
	"raft.state.leader":                    "Times that this node became the leader.",
	"raft.transition.heartbeat_timeout":    "Heartbeat timeouts at this node.",
	"raft.transition.leader_lease_timeout": "Times that this node stepped down because it could not reach a majority.",
	"memberlist.gossip":                    "Time to send a round of gossip.",
	"memberlist.health.score":              "Gossip health score; 0 is healthy and higher is worse.",
	"memberlist.msg.alive":                 "Messages that a node is alive.",
	"memberlist.msg.dead":                  "Messages that a node is dead.",
	"memberlist.msg.suspect":               "Messages that a node may be dead.",
	"memberlist.node.instances":            "Nodes known by gossip, by state.",
	"memberlist.probeNode":                 "Time for another node to answer a probe.",
	"memberlist.pushPullNode":              "Time for a full gossip state exchange with another node.",
	"memberlist.tcp.accept":                "Gossip connections accepted.",
	"memberlist.tcp.connect":               "Gossip connections opened.",
	"memberlist.tcp.sent":                  "Gossip bytes sent by TCP.",
	"memberlist.udp.received":              "Gossip bytes received by UDP.",
	"memberlist.udp.sent":                  "Gossip bytes sent by UDP.",
}
