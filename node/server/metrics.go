package server

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/node/server/stats"
	"github.com/trivetdb/trivet/node/tick"
	"github.com/trivetdb/trivet/resp"
)

const ratePeriod = 100 * time.Millisecond

// sampleRates feeds the rates of INFO until the server ends.
func (s *Server) sampleRates() {
	sample := func() {
		s.rates.Add(stats.Sample{At: time.Now(), Commands: s.counts.Commands.Load(), In: s.counts.In.Load(), Out: s.counts.Out.Load()})
	}
	sample()
	tick.Every(s.ctx.Done(), ratePeriod, sample)
}

func (s *Server) register(reg prometheus.Registerer) {
	s.counts.Seconds = new(counters.Seconds)
	reg.MustRegister(s.counts.Seconds)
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
	gauge("trivet_blocked_clients", "Clients waiting in a blocking command.", nil, func() float64 { return float64(s.counts.Blocked.Load()) })
	gauge("trivet_client_held_bytes", "Memory held for clients: unread replies, requests, transactions and channel names.", nil,
		func() float64 { return float64(s.usage.Bytes()) })
	ended := func(reason string, n *atomic.Uint64) {
		counter("trivet_ended_clients_total", "Clients disconnected for exceeding a limit, by reason.", prometheus.Labels{"reason": reason}, n)
	}
	for why, name := range counters.EndReasonNames {
		ended(name, &s.counts.Ended[why])
	}
	ended("unread", &s.counts.Silent)
	reg.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "trivet_returned_elements_total", Help: "Popped elements returned to their keys because the reply was not delivered.",
	}, func() float64 { return float64(s.pops.Returned()) }))
	counter("trivet_rejected_connections_total", "Connections rejected at the client limit.", nil, &s.counts.Rejected)
	counter("trivet_missed_subscribers_total", "Subscribers disconnected because the node installed a snapshot and missed messages.", nil, &s.counts.Missed)
	counter("trivet_throttled_requests_total", "Requests refused because requests like them keep ending at a limit.", nil, &s.counts.Throttled)
	counter("trivet_tls_handshake_failures_total", "Failed TLS handshakes with clients.", nil, &s.counts.Handshakes)
	counter("trivet_net_input_bytes_total", "Bytes read from clients.", nil, &s.counts.In)
	counter("trivet_net_output_bytes_total", "Bytes sent to clients.", nil, &s.counts.Out)
	counter("trivet_error_replies_total", "Error replies sent to clients.", nil, &s.counts.Errors)
}

// Called counts the commands that scripts of this node's clients have called. Their time
// counts for the scripts alone.
func (s *Server) Called(calls fsm.Calls) {
	for c, n := range calls.Commands {
		r := s.table.findPath([]byte(c.Name))
		if r == nil || r.Flags&spec.Container != 0 { // the subcommand is not known
			continue
		}
		s.counts.Commands.Add(n.Run)
		r.stats.Calls.Add(n.Run)
		r.stats.Failed.Add(n.Failed)
		r.stats.Rejected.Add(n.Rejected)
	}
	for code, n := range calls.Errors {
		if n > 0 {
			s.counts.Failed(code, n)
		}
	}
}

// observe counts a command of the session's client.
func (s *session) observe(r *row, took time.Duration, v resp.Value) {
	s.countCalls(r, took, 1)
	r.stats.Answered(v)
}

// countCalls counts n commands that took the same time.
func (s *session) countCalls(r *row, took time.Duration, n uint64) {
	s.gauges.ran.Add(int64(n))
	s.srv.counts.Ran(&r.stats, took, n)
}
