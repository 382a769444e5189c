package server

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

var monitorCode = code{
	"MONITOR": monitor,
}

// monitors are the clients that see what others do, by MONITOR. One that does not read is
// disconnected, as a subscriber is.
type monitors struct {
	count atomic.Int64 // len(all), readable without the lock
	mu    sync.RWMutex
	all   map[*session]bool
}

func (m *monitors) add(s *session) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.all == nil {
		m.all = map[*session]bool{}
	}
	m.all[s] = true
	m.count.Store(int64(len(m.all)))
}

func (m *monitors) remove(s *session) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.all, s)
	m.count.Store(int64(len(m.all)))
}

// showMonitors shows monitors a command that is about to run or has just run, unless it is
// an administrative one. Passwords in it are redacted. Without monitors it costs one atomic
// load.
func (s *session) showMonitors(r *command.Row, args [][]byte) {
	m := &s.srv.monitors
	if m.count.Load() == 0 || r.Flags&spec.Admin != 0 || r.Flags&spec.SkipMonitor != 0 && r.Group != "scripting" {
		return
	}
	line := resp.Status(s.shownLine(r.Redacted(args)))
	m.mu.RLock()
	defer m.mu.RUnlock()
	for to := range m.all {
		to.Push(line)
	}
}

// maxShownLine is how many bytes of a command monitors see; three dots stand for the rest.
const maxShownLine = 4 << 20

// shownLine returns a command in the form of MONITOR.
func (s *session) shownLine(args [][]byte) string {
	var b strings.Builder
	now := time.Now().UnixMicro()
	fmt.Fprintf(&b, "%d.%06d [%d %s]", now/1e6, now%1e6, s.Who.DB, s.Net.RemoteAddr())
	left := maxShownLine
	for _, arg := range args {
		b.WriteByte(' ')
		quote(&b, arg[:min(len(arg), left)])
		if left -= len(arg); left < 0 {
			b.WriteString(" ...")
			break
		}
	}
	return b.String()
}

// escapes are the characters with a short form.
var escapes = map[byte]string{
	'\\': `\\`, '"': `\"`, '\n': `\n`, '\r': `\r`, '\t': `\t`, '\a': `\a`, '\b': `\b`,
}

// quote writes text as Redis's logs do, with escapes for all but printable ASCII.
func quote(b *strings.Builder, text []byte) {
	b.WriteByte('"')
	plain := 0 // start of what is not written yet
	for i, c := range text {
		if c >= ' ' && c <= '~' && c != '"' && c != '\\' {
			continue
		}
		b.Write(text[plain:i])
		plain = i + 1
		if short := escapes[c]; short != "" {
			b.WriteString(short)
		} else {
			fmt.Fprintf(b, `\x%02x`, c)
		}
	}
	b.Write(text[plain:])
	b.WriteByte('"')
}

// monitor shows the commands of this node's clients only.
func monitor(s *session, _ [][]byte) resp.Value {
	if s.call.inExec {
		return errMonitorInMulti
	}
	if !s.feeds.monitor {
		s.StartPushes()
		s.HoldPushes() // commands are shown after the OK
		s.feeds.monitor = true
		s.srv.monitors.add(s)
		s.say(resp.OK)
	}
	return noReply
}

var errMonitorInMulti = resp.Err("ERR MONITOR isn't allowed for DENY BLOCKING client")

// leaveMonitors ends MONITOR.
func (s *session) leaveMonitors() {
	if s.feeds.monitor {
		s.feeds.monitor = false
		s.srv.monitors.remove(s)
	}
}

var errMonitorReads = resp.Err("ERR Replica can't interact with the keyspace")
