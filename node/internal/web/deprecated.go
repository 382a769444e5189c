package web

import (
	"regexp"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// An alias serves a library's metric under the name and in the unit of release ebad5f3, such as
// trivet_raft_commitTime in milliseconds. It is computed during a scrape, so it costs Raft nothing.
type alias struct {
	desc  *prometheus.Desc
	scale float64
}

var separators = regexp.MustCompile(`[^A-Za-z0-9_]`)

// newAlias returns the alias of the metric that has a key and options, or nil if it needs none.
func newAlias(key []string, current prometheus.Opts) *alias {
	name := "trivet_" + separators.ReplaceAllString(strings.Join(key[1:], "_"), "_")
	if name == current.Name {
		return nil
	}
	a := &alias{scale: 1}
	help := "Deprecated: use " + current.Name + "."
	if key[0] == "timer" || scale(key) != 1 {
		a.scale, help = 1000, help+" This one is in milliseconds."
	}
	a.desc = prometheus.NewDesc(name, help, nil, current.ConstLabels)
	return a
}

// collect sends the value of the current metric under the old name.
func (a *alias) collect(current prometheus.Metric, to chan<- prometheus.Metric) {
	var m dto.Metric
	err := current.Write(&m)
	var old prometheus.Metric
	switch {
	case err != nil:
	case m.Gauge != nil:
		old, err = prometheus.NewConstMetric(a.desc, prometheus.GaugeValue, m.Gauge.GetValue()*a.scale)
	case m.Counter != nil:
		old, err = prometheus.NewConstMetric(a.desc, prometheus.CounterValue, m.Counter.GetValue())
	default:
		quantiles := map[float64]float64{}
		for _, q := range m.Summary.GetQuantile() {
			quantiles[q.GetQuantile()] = q.GetValue() * a.scale
		}
		old, err = prometheus.NewConstSummary(a.desc, m.Summary.GetSampleCount(), m.Summary.GetSampleSum()*a.scale, quantiles)
	}
	if err != nil {
		old = prometheus.NewInvalidMetric(a.desc, err)
	}
	to <- old
}
