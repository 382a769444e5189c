package server

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/stats"
	"github.com/trivetdb/trivet/node/tick"
	"github.com/trivetdb/trivet/resp"
)

// rowStats count a row's commands, for INFO. All sessions write to them, so they are atomic
// and not consistent with each other.
type rowStats struct {
	calls, usec      atomic.Uint64
	rejected, failed atomic.Uint64
	slow             slowStats
	times            atomic.Pointer[stats.Histogram]  // nil before the first call
	seconds          atomic.Pointer[secondsHistogram] // the same
}

func (r *rowStats) reset() {
	r.calls.Store(0)
	r.usec.Store(0)
	r.rejected.Store(0)
	r.failed.Store(0)
	r.times.Store(nil)
	r.slow.reset()
}

// timed counts n commands that took d each.
func (r *rowStats) timed(d time.Duration, n uint64) {
	h := r.times.Load()
	if h == nil {
		h = new(stats.Histogram)
		if !r.times.CompareAndSwap(nil, h) {
			h = r.times.Load()
		}
	}
	if h != nil { // reset may have come in between
		h.AddMany(d, n)
	}
}

// counters count what all sessions do, for INFO and the metrics.
type counters struct {
	accepted, rejected atomic.Uint64 // connections
	handshakes         atomic.Uint64 // that failed
	commands           atomic.Uint64
	in, out            atomic.Uint64 // bytes
	reads, writes      atomic.Uint64 // system calls on connections
	hits, misses       atomic.Uint64 // keys that reads looked for
	errors             atomic.Uint64
	codes              stats.ErrorCodes
	blocked            atomic.Int64              // clients, now
	missed             atomic.Uint64             // subscribers that were disconnected, see Server.Missed
	silent             atomic.Uint64             // clients that read nothing for the write timeout
	ended              [endReasons]atomic.Uint64 // clients that took too much
	throttled          atomic.Uint64             // requests that were refused; see Server.throttled
	peak               atomic.Uint64             // of the heap, as far as INFO has seen it
	peakTime           atomic.Int64              // when it did, Unix seconds
	pipelines          pipelines
}

// failed counts an error reply.
func (c *counters) failed(text string) { c.addErrors(stats.CodeOf(text), 1) }

func (c *counters) addErrors(code string, n uint64) {
	c.errors.Add(n)
	c.codes.Add(code, n)
}

// reset leaves alone what says how things are now: blocked clients, and the peak of the heap.
func (c *counters) reset() {
	for _, n := range []*atomic.Uint64{&c.accepted, &c.rejected, &c.handshakes, &c.commands, &c.in, &c.out, &c.reads, &c.writes, &c.errors, &c.hits, &c.misses, &c.silent, &c.missed, &c.throttled} {
		n.Store(0)
	}
	for i := range c.ended {
		c.ended[i].Store(0)
	}
	c.codes.Reset()
	c.pipelines.reset()
}

const ratePeriod = 100 * time.Millisecond

// sampleRates feeds the rates of INFO until the server ends.
func (s *Server) sampleRates() {
	sample := func() {
		s.rates.Add(stats.Sample{At: time.Now(), Commands: s.counts.commands.Load(), In: s.counts.in.Load(), Out: s.counts.out.Load()})
	}
	sample()
	tick.Every(s.ctx.Done(), ratePeriod, sample)
}

// series are what Prometheus gets beyond the counters. CONFIG RESETSTAT sets those to
// zero, which Prometheus takes for a restart, as it should.
type series struct {
	seconds *commandSeconds // nil for none
}

func newSeries(s *Server, reg prometheus.Registerer) *series {
	if reg == nil {
		return &series{}
	}
	seconds := new(commandSeconds)
	reg.MustRegister(seconds)
	gauge := func(name, help string, labels prometheus.Labels, value func() float64) {
		reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: labels}, value))
	}
	counter := func(name, help string, labels prometheus.Labels, n *atomic.Uint64) {
		reg.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help, ConstLabels: labels},
			func() float64 { return float64(n.Load()) }))
	}
	gauge("trivet_connections", "Connected clients.", prometheus.Labels{"listener": "redis"},
		func() float64 { return float64(s.conns.count(false)) })
	gauge("trivet_connections", "Connected clients.", prometheus.Labels{"listener": "classic"},
		func() float64 { return float64(s.conns.count(true)) })
	gauge("trivet_blocked_clients", "Clients waiting in a blocking command.", nil, func() float64 { return float64(s.counts.blocked.Load()) })
	gauge("trivet_client_held_bytes", "Memory held for clients: unread replies, requests, transactions and channel names.", nil,
		func() float64 { return float64(s.usage.Bytes()) })
	ended := func(reason string, n *atomic.Uint64) {
		counter("trivet_ended_clients_total", "Clients disconnected for exceeding a limit, by reason.", prometheus.Labels{"reason": reason}, n)
	}
	for why, name := range endReasonNames {
		ended(name, &s.counts.ended[why])
	}
	ended("unread", &s.counts.silent)
	reg.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "trivet_returned_elements_total", Help: "Popped elements returned to their keys because the reply was not delivered.",
	}, func() float64 { return float64(s.pops.Returned()) }))
	counter("trivet_rejected_connections_total", "Connections rejected at the client limit.", nil, &s.counts.rejected)
	counter("trivet_missed_subscribers_total", "Subscribers disconnected because the node installed a snapshot and missed messages.", nil, &s.counts.missed)
	counter("trivet_throttled_requests_total", "Requests refused because requests like them keep ending at a limit.", nil, &s.counts.throttled)
	counter("trivet_tls_handshake_failures_total", "Failed TLS handshakes with clients.", nil, &s.counts.handshakes)
	counter("trivet_net_input_bytes_total", "Bytes read from clients.", nil, &s.counts.in)
	counter("trivet_net_output_bytes_total", "Bytes sent to clients.", nil, &s.counts.out)
	counter("trivet_error_replies_total", "Error replies sent to clients.", nil, &s.counts.errors)
	return &series{seconds: seconds}
}

// Called counts the commands that scripts of this node's clients have called. Their time
// counts for the scripts alone.
func (s *Server) Called(calls fsm.Calls) {
	for c, n := range calls.Commands {
		r := s.table.findPath([]byte(c.Name))
		if r == nil || r.Flags&spec.Container != 0 { // the subcommand is not known
			continue
		}
		s.counts.commands.Add(n.Run)
		r.stats.calls.Add(n.Run)
		r.stats.failed.Add(n.Failed)
		r.stats.rejected.Add(n.Rejected)
	}
	for code, n := range calls.Errors {
		if n > 0 {
			s.counts.addErrors(code, n)
		}
	}
}

// observe counts a command of the session's client.
func (s *session) observe(r *row, took time.Duration, v resp.Value) {
	s.countCalls(r, took, 1)
	r.stats.answered(v)
}

// countCalls counts n commands that took the same time.
func (s *session) countCalls(r *row, took time.Duration, n uint64) {
	s.gauges.ran.Add(int64(n))
	s.srv.counts.commands.Add(n)
	r.stats.calls.Add(n)
	r.stats.usec.Add(n * uint64(took.Microseconds()))
	r.stats.timed(took, n)
	if seconds := s.srv.series.seconds; seconds != nil {
		seconds.of(r).add(took, n)
	}
}

// answered counts a command's reply if that is an error.
func (r *rowStats) answered(v resp.Value) {
	if v.IsError() {
		r.failed.Add(1)
	}
}
