//go:build libraries

package libraries

import (
	"bytes"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

// A wire is a connection through a service, with all that went over it.
type wire struct {
	node     string
	worker   bool
	untraced bool
	conn     net.Conn   // to the node
	mu       sync.Mutex // guards what follows
	parts    []part
	ended    time.Time
	cut      bool // by the node
}

type part struct {
	at   time.Time
	kind kind
	data []byte
}

type kind string

const (
	request kind = "request"
	reply   kind = "reply"
)

func (w *wire) note(k kind, data []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.parts = append(w.parts, part{time.Now(), k, slices.Clone(data)})
}

func (w *wire) end(cut bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended.IsZero() {
		w.ended, w.cut = time.Now(), cut
	}
}

// unanswered returns the request that the node's end left without a reply.
func (w *wire) unanswered() (part, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.cut || len(w.parts) == 0 {
		return part{}, false
	}
	last := w.parts[len(w.parts)-1]
	return last, last.kind == request
}

// takes matches the commands by which the libraries take jobs.
var takes = regexp.MustCompile(`(?i)\r\n(B?[LR]POP|B?RPOPLPUSH|B?L?MOVE|BLMOVE|BZPOPMIN|ZPOPMIN|EVAL|EVALSHA|EXEC|ZREM|ZRANGEBYSCORE|XREADGROUP)\r\n`)

// puts matches the commands by which jobs get into lists and sorted sets.
var puts = regexp.MustCompile(`(?i)\r\n([LR]PUSH|ZADD)\r\n`)

// noted is where a worker of Celery notes what it has taken.
var noted = []byte("\r\nZADD\r\n$13\r\nunacked_index\r\n")

// takes reports whether a part asks for a job.
func (p part) takes() bool {
	return p.kind == request && takes.Match(p.data) && !puts.Match(p.data)
}

// cuts counts the requests that nodes left unanswered, and how many of them were
// to take a job. So many jobs may be lost: those taken by a library that keeps no
// copy, and those that a worker held which ended for the lack of the reply.
func (s *service) cuts() (all, taking int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.wires {
		if last, ok := w.unanswered(); ok {
			all++
			if takes.Match(last.data) {
				taking++
			}
		}
	}
	return all, taking
}

// inFlightAtCut reports whether a job passed over a worker's connection just before its node ended. Any library may
// then run it again: the node has not told the others of the delivery yet, or the worker's last request was lost.
func (s *service) inFlightAtCut(job string) (found bool) {
	s.mentions(job, func(w *wire, i int) {
		found = found || w.worker && w.cut && w.ended.Sub(w.parts[i].at) < 500*time.Millisecond
	})
	return found
}

// publishes matches a PUBLISH and its channel.
var publishes = regexp.MustCompile(`\r\nPUBLISH\r\n(\$\d+\r\n[^\r]*\r\n)`)

// betweenSubscriptions reports whether a message about a job was published after its subscriber had lost its node,
// and before it had subscribed again. Redis would not deliver that either.
func (s *service) betweenSubscriptions(job string) bool {
	var sent time.Time
	var confirmation []byte
	s.mentions(job, func(w *wire, i int) {
		if m := publishes.FindSubmatch(w.parts[i].data); m != nil {
			sent, confirmation = w.parts[i].at, append([]byte("\r\nsubscribe\r\n"), m[1]...)
		}
	})
	if confirmation == nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var lost, kept, renewed bool
	for _, w := range s.wires {
		w.mu.Lock()
		i := slices.IndexFunc(w.parts, func(p part) bool { return p.kind == reply && bytes.Contains(p.data, confirmation) })
		switch {
		case i < 0:
		case w.parts[i].at.After(sent):
			renewed = true
		case w.cut && w.ended.Sub(sent) < 500*time.Millisecond:
			lost = true
		default:
			kept = true
		}
		w.mu.Unlock()
	}
	return lost && renewed && !kept
}

// waiting returns the connections on which a worker waits for a job, or has last asked for one.
func (s *service) waiting() (wires []*wire) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.wires {
		w.mu.Lock()
		if n := len(w.parts); w.worker && w.ended.IsZero() && slices.ContainsFunc(w.parts[max(0, n-2):], part.takes) {
			wires = append(wires, w)
		}
		w.mu.Unlock()
	}
	return wires
}

// stranded returns the command that put a job into a list or a sorted set, if no worker got it since. A worker that puts it
// there has the job until the node answers.
func (s *service) stranded(job string) (command string) {
	var last time.Time
	s.mentions(job, func(w *wire, i int) {
		p := w.parts[i]
		put := puts.FindSubmatch(p.data)
		switch {
		case p.at.Before(last):
		case p.kind == request && put != nil && w.carriedOut(i) && !bytes.Contains(p.data, noted):
			last, command = p.at, strings.ToUpper(string(put[1]))
		case p.kind == reply && i > 0 && w.parts[i-1].takes():
			last, command = p.at, ""
		}
	})
	return command
}

// answer returns the start of the reply to a request, or "" if none came. The caller holds the lock.
func (w *wire) answer(i int) string {
	for _, p := range w.parts[i+1:] {
		if p.kind == reply {
			return string(p.data[:min(len(p.data), 40)])
		}
	}
	return ""
}

// carriedOut reports whether a request was answered, by something other than an error.
func (w *wire) carriedOut(i int) bool {
	answer := w.answer(i)
	return answer != "" && answer[0] != '-'
}

// mentions calls f for each part of a connection that has the name of a job.
func (s *service) mentions(job string, f func(w *wire, part int)) {
	name := regexp.MustCompile(`(?:^|[^\w.-])` + regexp.QuoteMeta(job) + `(?:$|[^\w.-])`)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.wires {
		w.mu.Lock()
		for i, p := range w.parts {
			if bytes.Contains(p.data, []byte(job)) && name.Match(p.data) { // the first is quick
				f(w, i)
			}
		}
		w.mu.Unlock()
	}
}

// trace tells where a job went: each connection on which its name was seen.
func (s *service) trace(job string) string {
	var b strings.Builder
	s.mentions(job, func(w *wire, i int) {
		p := w.parts[i]
		fmt.Fprintf(&b, "\n\t%s connection from %s to %s, %s %.60q", p.at.Format("15:04:05.000"), w.conn.LocalAddr(), w.node, p.kind, p.data)
		if answer := w.answer(i); p.kind == request && answer != "" {
			fmt.Fprintf(&b, ", answered by %q", answer)
		} else if p.kind == request {
			fmt.Fprintf(&b, ", without an answer until the connection's end at %s", w.ended.Format("15:04:05.000"))
		}
	})
	return b.String()
}
