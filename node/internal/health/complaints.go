package health

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/internal/peer"
)

// A symptom is a log message that an absent member causes again and again.
type symptom struct {
	prefix string // of the message
	detail string // that its attributes must contain; "" for any
	names  bool   // its attributes have the member's address or ID
	atOnce bool   // it is not held back until the members have been asked
}

// symptoms are those of Raft, memberlist, gossip and the peer port.
var symptoms = []symptom{
	{prefix: "failed to heartbeat to", names: true},
	{prefix: "failed to appendEntries to", names: true},
	{prefix: "failed to pipeline appendEntries", names: true},
	{prefix: "failed to start pipeline replication to", names: true},
	{prefix: "failed to send snapshot to", names: true},
	{prefix: "failed to install snapshot", names: true},
	{prefix: "failed to make requestVote RPC", names: true},
	{prefix: "failed to contact", detail: "server-id", names: true},
	{prefix: "cannot connect to a peer", names: true, atOnce: true},
	{prefix: "Election timeout reached"},
	{prefix: "entering candidate state", atOnce: true},
	{prefix: "pre-vote campaign failed", atOnce: true},
	{prefix: "Suspect "},
	{prefix: "Failed fallback TCP ping"},
	{prefix: "Failed to send UDP"},
	{prefix: "Failed to send gossip to"},
	{prefix: "Push/Pull with"},
	{prefix: "gossip has not found all join addresses", detail: "failed to join", atOnce: true},
	// A node that has lost its disk gets what is meant for its former self.
	{prefix: "Got ping for unexpected node"},
	{prefix: "rejected a connection to the peer port", detail: "not admitted: this node is"},
}

// maxComplaints limits how many different ones are tracked. Further ones are logged as they come.
const maxComplaints = 64

// A complaint is the lines of one symptom about one peer.
type complaint struct {
	symptom *symptom
	text    string // the attributes of record
	record  slog.Record
	to      slog.Handler
	count   int       // since logged
	first   time.Time // of those
	logged  time.Time
}

// Quiet returns a logger for the parts that complain of absent members. Such lines go to the debug
// level. If no member turns out to be absent, each is logged after all, at most once a minute.
func (a *Attendance) Quiet() *slog.Logger { return slog.New(quiet{a.log.Handler(), a}) }

type quiet struct {
	slog.Handler
	a *Attendance
}

// WithAttrs implements slog.Handler.
func (q quiet) WithAttrs(attrs []slog.Attr) slog.Handler {
	return quiet{q.Handler.WithAttrs(attrs), q.a}
}

// WithGroup implements slog.Handler.
func (q quiet) WithGroup(name string) slog.Handler { return quiet{q.Handler.WithGroup(name), q.a} }

// Handle implements slog.Handler.
func (q quiet) Handle(ctx context.Context, r slog.Record) error {
	if q.a.takeComplaint(r, q.Handler) {
		if r.Level = slog.LevelDebug; !q.Enabled(ctx, r.Level) {
			return nil
		}
	}
	return q.Handler.Handle(ctx, r)
}

// takeComplaint reports whether a record is a symptom that is not to be logged now.
func (a *Attendance) takeComplaint(r slog.Record, to slog.Handler) bool {
	i := slices.IndexFunc(symptoms, func(s symptom) bool { return strings.HasPrefix(r.Message, s.prefix) })
	if i < 0 || r.Level <= slog.LevelDebug {
		return false
	}
	s, key, text := &symptoms[i], symptoms[i].prefix, ""
	r.Attrs(func(attr slog.Attr) bool {
		if text += attr.String() + " "; s.names && (attr.Key == "peer" || attr.Key == "target" || attr.Key == "server-id") {
			key += attr.String()
		}
		return true
	})
	if !strings.Contains(text, s.detail) {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.explains(s, text) {
		return true
	}
	c := a.complaints[key]
	if s.atOnce || c == nil && len(a.complaints) >= maxComplaints {
		return false
	}
	if c == nil {
		c = &complaint{symptom: s}
		a.complaints[key] = c
	}
	if c.count++; c.count == 1 {
		c.first = time.Now()
	}
	c.text, c.record, c.to = text, r.Clone(), to
	return true
}

// explains reports whether an absence accounts for a symptom. The caller holds mu.
func (a *Attendance) explains(s *symptom, text string) bool {
	for _, absent := range a.absences {
		if !s.names || mentions(text, absent.member) {
			return true
		}
	}
	return false
}

// mentions does not take host:7000 for host:700.
func mentions(text string, m peer.Member) bool {
	return strings.Contains(text, m.ID) || strings.Contains(text, "="+m.Addr+" ")
}

func (c *complaint) due() bool { return c.count > 0 && time.Since(c.logged) >= remindEvery }

func (a *Attendance) hasComplaints() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(slices.Collect(maps.Values(a.complaints)), (*complaint).due)
}

// releaseComplaints logs those that no absence explains, although the members have been asked since.
func (a *Attendance) releaseComplaints(asked time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(a.complaints)) {
		switch c := a.complaints[key]; {
		case c.count > 0 && a.explains(c.symptom, c.text):
			c.count = 0
		case c.due() && c.first.Before(asked):
			c.record.AddAttrs(slog.Int("count", c.count))
			_ = c.to.Handle(context.Background(), c.record) // as slog.Logger does
			c.count, c.logged = 0, time.Now()
		case c.count == 0 && time.Since(c.logged) >= remindEvery:
			delete(a.complaints, key)
		}
	}
}
