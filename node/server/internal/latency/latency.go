package latency

import (
	"fmt"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/stats"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// The events. The names are Redis's where Redis has the event.
const (
	eventCommand = "command"          // a command, from its being read to its reply
	eventFast    = "fast-command"     // the same for one that is flagged fast
	EventSync    = "aof-fsync-always" // writing the log to this node's disk
	EventApply   = "apply"            // applying a log entry
)

func (m *Monitor) latencyLatest(_ [][]byte) resp.Value {
	list := resp.List()
	for _, e := range m.Events.Events() {
		last := e.Delays[len(e.Delays)-1]
		list.Elems = append(list.Elems, resp.List(
			resp.Str(e.Name), resp.Int(last.Second), resp.Int(last.Millis), resp.Int(e.Max)))
	}
	return list
}

func (m *Monitor) latencyHistory(args [][]byte) resp.Value {
	e, _ := m.Events.Event(string(args[2]))
	list := resp.List()
	for _, d := range e.Delays {
		list.Elems = append(list.Elems, resp.List(resp.Int(d.Second), resp.Int(d.Millis)))
	}
	return list
}

func (m *Monitor) latencyReset(args [][]byte) resp.Value {
	var events []string
	for _, arg := range args[2:] {
		events = append(events, string(arg))
	}
	return resp.Int(m.Events.Reset(events))
}

// latencyHistogram leaves out what was never called, as Redis does. The name of a
// container stands for its subcommands.
func (m *Monitor) latencyHistogram(args [][]byte) resp.Value {
	d := resp.Dict()
	add := func(r *command.Row) {
		h := r.Stats.Times.Load()
		if h == nil || r.Flags&spec.ClassicOnly != 0 {
			return
		}
		counts := resp.Dict()
		for _, o := range h.Cumulative() {
			counts.Elems = append(counts.Elems, resp.Int(int64(o.Usec)), resp.Int(int64(o.Count)))
		}
		d.Elems = append(d.Elems, resp.Str(r.Full), resp.Dict(
			resp.Str("calls"), resp.Int(int64(h.Total())), resp.Str("histogram_usec"), counts))
	}
	if len(args) == 2 {
		for _, r := range m.table.All {
			add(r)
		}
		return d
	}
	for _, name := range args[2:] {
		r := m.table.FindPath(name)
		if r == nil {
			continue
		}
		add(r)
		for _, sub := range r.Subs {
			add(sub)
		}
	}
	return d
}

func (m *Monitor) latencyDoctor(_ [][]byte) resp.Value {
	if m.threshold.Load() == 0 {
		return resp.Text("Latency monitoring is off. Turn it on with `CONFIG SET latency-monitor-threshold <milliseconds>`.\n")
	}
	events := m.Events.Events()
	if len(events) == 0 {
		return resp.Text("Nothing on this node has reached latency-monitor-threshold.\n")
	}
	var b strings.Builder
	b.WriteString("This node has seen delays:\n\n")
	for i, e := range events {
		mean, deviation := e.Mean()
		span := float64(max(1, e.Delays[len(e.Delays)-1].Second-e.Delays[0].Second))
		fmt.Fprintf(&b, "%d. %s: %d seconds with delays (average %dms, mean deviation %dms, period %.2f sec). Worst all time event %dms.\n",
			i+1, e.Name, len(e.Delays), mean, deviation, span/float64(len(e.Delays)), e.Max)
	}
	b.WriteString("\nWhere to look:\n\n")
	for _, e := range events {
		if advice := advices[e.Name]; advice != "" {
			fmt.Fprintf(&b, "- %s: %s\n", e.Name, advice)
		}
	}
	return resp.Text(b.String())
}

var advices = map[string]string{
	eventCommand: "SLOWLOG GET names the commands. A write waits for the disks of a majority of the nodes and for the network between them.",
	eventFast:    "SLOWLOG GET names the commands. A normally fast command waited for a disk, the network or another command.",
	EventSync:    "this node's disk is slow to sync. Use one with fast syncs, and keep other writers off it.",
	EventApply:   "one log entry did a lot of work: a script, a command on a large value, or many commands at once.",
}

const (
	graphColumns = 80
	graphRows    = 4
)

// latencyGraph draws a column for each delay, the newest at the right, and below it how
// long ago it was.
func (m *Monitor) latencyGraph(args [][]byte) resp.Value {
	e, ok := m.Events.Event(string(args[2]))
	if !ok {
		return resp.Err(fmt.Sprintf("ERR No samples available for event '%s'", reply.Shown(args[2], reply.MaxShown)))
	}
	delays := e.Delays[max(0, len(e.Delays)-graphColumns):]
	low, high := delays[0].Millis, delays[0].Millis
	for _, d := range delays {
		low, high = min(low, d.Millis), max(high, d.Millis)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s - high %d ms, low %d ms (all time high %d ms)\n%s\n", e.Name, high, low, e.Max, strings.Repeat("-", graphColumns))
	for row := graphRows; row > 0; row-- {
		for _, d := range delays {
			level := 1 + (d.Millis-low)*(graphRows-1)/max(1, high-low)
			switch {
			case level == int64(row):
				b.WriteByte('#')
			case level > int64(row):
				b.WriteByte('|')
			default:
				b.WriteByte(' ')
			}
		}
		b.WriteByte('\n')
	}
	b.WriteByte('\n')
	writeAges(&b, delays)
	return resp.Text(b.String())
}

// writeAges writes the ages of delays from top to bottom, in columns.
func writeAges(b *strings.Builder, delays []stats.Delay) {
	ages := make([]string, len(delays))
	for i, d := range delays {
		ages[i] = ago(time.Since(time.Unix(d.Second, 0)))
	}
	for line := range 3 {
		for _, age := range ages {
			if line < len(age) {
				b.WriteByte(age[line])
			} else {
				b.WriteByte(' ')
			}
		}
		b.WriteByte('\n')
	}
}

// ago writes a duration in few letters: 5s, 12m, 3h, 9d.
func ago(d time.Duration) string {
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%ds", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%dm", int(d.Minutes()))
	case d < 24*time.Hour:
		return fmt.Sprintf("%dh", int(d.Hours()))
	}
	return fmt.Sprintf("%dd", int(d.Hours()/24))
}
