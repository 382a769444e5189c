// Package latency keeps in memory what was slow on this node, and answers SLOWLOG and LATENCY.
package latency

import (
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/stats"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// The defaults are Redis's.
const (
	DefaultSlowerThan = 10_000
	DefaultSlowMaxLen = 128
)

// A Monitor may be used by many goroutines.
type Monitor struct {
	Events stats.Latency

	table   *command.Table
	onSlow  func(stats.SlowCommand)
	slowLog stats.SlowLog

	slowerThan atomic.Int64 // slowlog-log-slower-than: microseconds; 0 logs all, less logs none
	slowMaxLen atomic.Int64 // slowlog-max-len: entries
	threshold  atomic.Int64 // latency-monitor-threshold: milliseconds; 0 keeps none
}

// New returns a monitor that must be configured. OnSlow gets what SLOWLOG gets, and may be nil.
func New(table *command.Table, onSlow func(stats.SlowCommand)) *Monitor {
	return &Monitor{table: table, onSlow: onSlow}
}

// Configure applies the cluster's settings.
func (m *Monitor) Configure(settings *fsm.Settings) {
	m.slowerThan.Store(settings.Int("slowlog-log-slower-than", DefaultSlowerThan))
	m.slowMaxLen.Store(min(settings.Int("slowlog-max-len", DefaultSlowMaxLen), fsm.MaxSlow))
	m.threshold.Store(settings.Int("latency-monitor-threshold", 0))
}

// Delayed tells LATENCY how long something took.
func (m *Monitor) Delayed(event string, took time.Duration) {
	least := m.threshold.Load()
	if least > 0 && took.Milliseconds() >= least {
		m.Events.Add(event, stats.Delay{Second: time.Now().Unix(), Millis: took.Milliseconds()})
	}
}

// Ran is Delayed for a command, and reports whether that belongs in SLOWLOG. EXEC does not count, but the commands
// that it carries out do.
func (m *Monitor) Ran(r *command.Row, took time.Duration) (slow bool) {
	event := eventCommand
	if r.Flags&spec.Fast != 0 {
		event = eventFast
	}
	if r.Flags&spec.Unqueued == 0 {
		m.Delayed(event, took)
	}
	least := m.slowerThan.Load()
	return least >= 0 && took.Microseconds() >= least && r.Flags&spec.SkipSlowlog == 0
}

// Commands returns the functions by the names of their rows in package spec, except for [Monitor.SlowLogGet].
func (m *Monitor) Commands() map[string]func(args [][]byte) resp.Value {
	return map[string]func([][]byte) resp.Value{
		"LATENCY|DOCTOR":    m.latencyDoctor,
		"LATENCY|GRAPH":     m.latencyGraph,
		"LATENCY|HISTOGRAM": m.latencyHistogram,
		"LATENCY|HISTORY":   m.latencyHistory,
		"LATENCY|LATEST":    m.latencyLatest,
		"LATENCY|RESET":     m.latencyReset,
		"SLOWLOG|LEN":       m.slowlogLen,
		"SLOWLOG|RESET":     m.slowlogReset,
	}
}

// AddSlow logs a command and the number of others that went through the log with it.
func (m *Monitor) AddSlow(from *client.Conn, r *command.Row, took time.Duration, args [][]byte, more int) {
	c := stats.SlowCommand{
		At: time.Now(), Took: took, Command: r.FullName(), Keys: len(r.KeysOf(args)), More: more, Args: stats.SlowArgs(r.Redacted(args), more),
		Addr: from.Address(), Name: from.Who.Name, User: from.Who.User,
	}
	r.Stats.AddSlow(took)
	m.slowLog.Add(c, m.slowMaxLen.Load())
	if m.onSlow != nil {
		m.onSlow(c)
	}
}
