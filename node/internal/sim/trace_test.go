package sim

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/trivetdb/trivet/node/internal/audit"
)

// The kinds of lines in a trace. The first two are most of it.
const (
	kindCall      = "call"  // a client's command and its reply
	kindEntry     = "entry" // a node appends to its log
	kindDisk      = "disk"  // any other change of what a node stores
	kindLog       = "log"   // a node's own log
	kindFault     = "FAULT"
	kindRun       = "run" // phases of the run; processes that start and end
	kindViolation = "VIOLATION"
)

// A trace is the record of a run, a line for each event: virtual seconds, kind, who, what.
type trace struct {
	start time.Time

	mu         sync.Mutex
	out        *bufio.Writer
	violations []string
	violated   chan struct{} // closed at the first violation
}

func newTrace(out io.Writer) *trace {
	return &trace{start: time.Now(), out: bufio.NewWriterSize(out, 64<<10), violated: make(chan struct{})}
}

func (t *trace) now() time.Duration { return time.Since(t.start) }

func (t *trace) add(kind, who, format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprintf(t.out, "%11.6f %-5s %-5s ", t.now().Seconds(), kind, who)
	fmt.Fprintf(t.out, format, args...)
	t.out.WriteByte('\n')
	if kind != kindCall && kind != kindEntry {
		t.out.Flush() // a panic in a node ends the process
	}
}

// violate records that a promise was broken, which ends the run.
func (t *trace) violate(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	t.add(kindViolation, "", "%s", text)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.violations = append(t.violations, text); len(t.violations) == 1 {
		close(t.violated)
	}
}

func (t *trace) failed() bool { return closed(t.violated) }

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// A logHandler puts the log of a process into the trace.
type logHandler struct {
	process *process
	attrs   []slog.Attr
}

func (h logHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo && h.process.alive()
}

func (h logHandler) Handle(_ context.Context, r slog.Record) error {
	var line strings.Builder
	r.AddAttrs(h.attrs...)
	r.Attrs(func(a slog.Attr) bool {
		fmt.Fprintf(&line, " %s=%v", a.Key, a.Value)
		return true
	})
	h.process.note(kindLog, "%v %s%s", r.Level, r.Message, line.String())
	// The audit reports this only in its log, since the states may still be equal.
	if r.Message == audit.StepsDiffer {
		h.process.member.cluster.trace.violate("the audit finds a difference: %s: %s%s", h.process.name, r.Message, line.String())
	}
	return nil
}

func (h logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return logHandler{h.process, append(h.attrs[:len(h.attrs):len(h.attrs)], attrs...)}
}

func (h logHandler) WithGroup(string) slog.Handler { return h }

// Excerpt returns up to n lines of a trace that lead to its first violation, or to its end,
// without commands and appended entries.
func Excerpt(trace string, n int) string {
	var lines []string
	for line := range strings.Lines(trace) {
		words := strings.Fields(line)
		if len(words) < 2 || words[1] == kindCall || words[1] == kindEntry {
			continue
		}
		if lines = append(lines, line); words[1] == kindViolation {
			break
		}
	}
	return strings.Join(lines[max(0, len(lines)-n):], "")
}
