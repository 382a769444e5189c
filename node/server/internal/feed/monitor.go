package feed

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// monitors are the clients that see what others do, by MONITOR. One that does not read is
// disconnected, as a subscriber is.
type monitors struct {
	count atomic.Int64 // len(all), readable without the lock
	mu    sync.RWMutex
	all   map[*client.Conn]bool
}

func (m *monitors) add(c *client.Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.all == nil {
		m.all = map[*client.Conn]bool{}
	}
	m.all[c] = true
	m.count.Store(int64(len(m.all)))
}

func (m *monitors) remove(c *client.Conn) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.all, c)
	m.count.Store(int64(len(m.all)))
}

// Monitors returns how many clients have sent MONITOR.
func (f *Service) Monitors() int64 { return f.monitors.count.Load() }

// ShowMonitors shows monitors a command that is about to run or has just run, unless it is
// an administrative one. Passwords in it are redacted. Without monitors it costs one atomic
// load.
func (c *Client) ShowMonitors(r *command.Row, args [][]byte) {
	m := &c.all.monitors
	if c.all.Monitors() == 0 || r.Flags&spec.Admin != 0 || r.Flags&spec.SkipMonitor != 0 && r.Group != "scripting" {
		return
	}
	line := resp.Status(c.shownLine(r.Redacted(args)))
	m.mu.RLock()
	defer m.mu.RUnlock()
	for to := range m.all {
		to.Push(line)
	}
}

// MaxShownLine is how many bytes of a command monitors see; three dots stand for the rest.
const MaxShownLine = 4 << 20

// shownLine returns a command in the form of MONITOR.
func (c *Client) shownLine(args [][]byte) string {
	var b strings.Builder
	now := time.Now().UnixMicro()
	fmt.Fprintf(&b, "%d.%06d [%d %s]", now/1e6, now%1e6, c.conn.Who.DB, c.conn.Net.RemoteAddr())
	left := MaxShownLine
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
func monitor(c *Client, _ [][]byte) resp.Value {
	if c.conn.Gauges.InTx.Load() {
		return errMonitorInMulti
	}
	if !c.Monitor {
		c.conn.StartPushes()
		c.conn.HoldPushes() // commands are shown after the OK
		c.Monitor = true
		c.all.monitors.add(c.conn)
		c.session.Say(resp.OK)
	}
	return reply.None
}

var errMonitorInMulti = resp.Err("ERR MONITOR isn't allowed for DENY BLOCKING client")
