package node

import (
	"net"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/trivetdb/trivet/node/internal/web"
	"github.com/trivetdb/trivet/node/queues"
)

const withheldMetric = "trivet_names_withheld"

// nameLabels are the labels whose values are names that users have chosen.
var nameLabels = []string{"queue", "key", "user"}

// maxScrapers bounds the restricted users whose collectors are kept.
const maxScrapers = 100

// scrapes shows each scraper only the names that it may see. The registry has them all, since OTLP sends it to an
// address that the operator has configured.
type scrapes struct {
	cfg *Config
	all *prometheus.Registry

	mu         sync.Mutex
	restricted map[string]*prometheus.Registry // by user
}

func newScrapes(c *Config, all *prometheus.Registry) *scrapes {
	all.MustRegister(prometheus.NewGauge(prometheus.GaugeOpts{
		Name: withheldMetric, Help: "1 if series that name queues were left out, because the scraper has not logged in.",
	}))
	return &scrapes{cfg: c, all: all}
}

// view returns the metrics for a request. The node is nil while it starts.
func (s *scrapes) view(n *attached, from net.Addr, user, password string, given bool) (prometheus.Gatherer, web.Access) {
	if n == nil {
		return s.withoutNames(true), web.Granted
	}
	switch u, wrong := n.front.Scraper(from, user, password, given); {
	case wrong:
		return nil, web.Unknown
	case u == nil:
		return s.withoutNames(true), web.Granted
	case u.Everything():
		return s.all, web.Granted
	default:
		return prometheus.Gatherers{s.withoutNames(false), s.queuesOf(u.Name, n.status.fullQueues.state)}, web.Granted
	}
}

// withoutNames leaves out every series with a name in a label. With tell, a gauge says so.
func (s *scrapes) withoutNames(tell bool) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := s.all.Gather()
		total := len(families)
		families = slices.DeleteFunc(families, hasNames)
		for _, f := range families {
			if f.GetName() == withheldMetric {
				f.Metric[0].Gauge.Value = new(truth(tell && len(families) < total))
			}
		}
		return families, err
	})
}

func hasNames(f *dto.MetricFamily) bool {
	for _, m := range f.Metric {
		if slices.ContainsFunc(m.Label, func(l *dto.LabelPair) bool { return slices.Contains(nameLabels, l.GetName()) }) {
			return true
		}
	}
	return false
}

// queuesOf returns the metrics of queues as a user's rules allow them to be read.
func (s *scrapes) queuesOf(user string, state stateReader) *prometheus.Registry {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.restricted[user]; r != nil {
		return r
	}
	if s.restricted == nil || len(s.restricted) >= maxScrapers {
		s.restricted = map[string]*prometheus.Registry{}
	}
	r := prometheus.NewRegistry()
	allowed := state.front.Allows(user)
	register := func(c prometheus.Collector) {
		r.MustRegister(&cachedCollector{log: s.cfg.Log, Collector: c, replica: state.replica})
	}
	register(newQueueLengths(s.cfg, state.replica, allowed))
	if s.cfg.QueueNames == "yes" {
		register(&queues.Collector{Do: func() queues.Do { return state.catalog.Restrict(state.connect(), allowed) }})
	}
	s.restricted[user] = r
	return r
}
