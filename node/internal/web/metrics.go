package web

import (
	"fmt"
	"regexp"
	"sync"
	"time"

	armon "github.com/armon/go-metrics"
	"github.com/hashicorp/go-metrics"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
)

// Metrics returns a registry with the metrics of the Go runtime, of the process, and of
// raft, its log stores and memberlist, whose names begin with trivet_. These libraries
// report to one place in a process, so all registries show the same values of theirs.
func Metrics() (*prometheus.Registry, error) {
	libraries, err := install()
	if err != nil {
		return nil, fmt.Errorf("metrics of the libraries: %w", err)
	}
	stores, err := installArmon()
	if err != nil {
		return nil, fmt.Errorf("metrics of the log stores: %w", err)
	}
	r := prometheus.NewRegistry()
	for _, c := range []prometheus.Collector{
		collectors.NewGoCollector(collectors.WithGoCollectorRuntimeMetrics(collectors.GoRuntimeMetricsRule{Matcher: regexp.MustCompile("^/sched/latencies:")})),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		libraries,
		stores,
	} {
		if err := r.Register(c); err != nil {
			return nil, fmt.Errorf("register metrics: %w", err)
		}
	}
	return r, nil
}

// install has raft and memberlist report to a sink, once in a process.
var install = sync.OnceValues(func() (prometheus.Collector, error) {
	s := &sink[metrics.Label]{}
	conf := metrics.DefaultConfig("")
	conf.EnableHostname = false
	conf.EnableRuntimeMetrics = false // the Go collector has them
	conf.TimerGranularity = time.Second
	_, err := metrics.NewGlobal(conf, s)
	return s, err
})

// installArmon does the same for the log store of raft-boltdb, which reports to the module
// that go-metrics was before.
var installArmon = sync.OnceValues(func() (prometheus.Collector, error) {
	s := &sink[armon.Label]{}
	conf := armon.DefaultConfig("")
	conf.EnableHostname = false
	conf.EnableRuntimeMetrics = false
	conf.TimerGranularity = time.Second
	_, err := armon.NewGlobal(conf, s)
	return s, err
})
