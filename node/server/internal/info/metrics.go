package info

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/node/internal/stats"
	"github.com/trivetdb/trivet/node/internal/tick"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/counters"
)

const ratePeriod = 100 * time.Millisecond

// SampleRates feeds the rates of INFO until ctx ends.
func (s *Reporter) SampleRates(ctx context.Context) {
	sample := func() {
		s.rates.Add(stats.Sample{At: time.Now(), Commands: s.Counts.Commands.Load(), In: s.Counts.In.Load(), Out: s.Counts.Out.Load()})
	}
	sample()
	tick.Every(ctx.Done(), ratePeriod, sample)
}

// Register publishes the metrics. It must be called before the first session starts.
func (s *Reporter) Register(reg prometheus.Registerer) {
	s.Counts.Seconds = new(counters.Seconds)
	reg.MustRegister(s.Counts.Seconds)
	gauge := func(name, help string, labels prometheus.Labels, value func() float64) {
		reg.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: labels}, value))
	}
	counter := func(name, help string, labels prometheus.Labels, n *atomic.Uint64) {
		reg.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help, ConstLabels: labels},
			func() float64 { return float64(n.Load()) }))
	}
	for _, port := range client.PortNames {
		gauge("trivet_connections", "Connected clients.", prometheus.Labels{"listener": port}, func() float64 { return float64(s.Clients.Count(port)) })
	}
	gauge("trivet_blocked_clients", "Clients waiting in a blocking command.", nil, func() float64 { return float64(s.Counts.Blocked.Load()) })
	gauge("trivet_client_held_bytes", "Memory held for clients: unread replies, requests, transactions and channel names.", nil,
		func() float64 { return float64(s.Usage.Bytes()) })
	gauge("trivet_client_memory_wait_seconds", "How long the first client in line has waited for memory.", nil,
		func() float64 { return s.Usage.Blocked().Seconds() })
	gauge("trivet_client_spooled_bytes", "Requests and transactions that are on disk until they have arrived and get memory.", nil,
		func() float64 { return float64(s.Spooled()) })
	ended := func(reason string, n *atomic.Uint64) {
		counter("trivet_ended_clients_total", "Clients disconnected for exceeding a limit, by reason: clients-memory, output-limit, unread, newcomer (unauthenticated) or patterns.", prometheus.Labels{"reason": reason}, n)
	}
	for why, name := range counters.EndReasonNames {
		ended(name, &s.Counts.Ended[why])
	}
	ended("unread", &s.Counts.Silent)
	reg.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "trivet_returned_elements_total", Help: "Popped elements returned to their keys because the reply was not delivered.",
	}, func() float64 { return float64(s.Returned()) }))
	reg.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "trivet_dead_elements_total", Help: "Popped elements moved to KEY:dead because workers kept failing to receive them.",
	}, func() float64 { return float64(s.Dead()) }))
	counter("trivet_rejected_connections_total", "Connections rejected at the client limit.", nil, &s.Counts.Rejected)
	counter("trivet_missed_subscribers_total", "Subscribers disconnected because the node installed a snapshot and missed messages.", nil, &s.Counts.Missed)
	counter("trivet_throttled_requests_total", "Requests refused because requests like them keep ending at a limit.", nil, &s.Counts.Throttled)
	counter("trivet_tls_handshake_failures_total", "Failed TLS handshakes with clients.", nil, &s.Counts.Handshakes)
	counter("trivet_net_input_bytes_total", "Bytes read from clients.", nil, &s.Counts.In)
	counter("trivet_net_output_bytes_total", "Bytes sent to clients.", nil, &s.Counts.Out)
	counter("trivet_error_replies_total", "Error replies sent to clients.", nil, &s.Counts.Errors)
}
