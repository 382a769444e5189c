package load

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
)

// A Report is what clients had to bear. It says nothing about violations.
type Report struct {
	Span         // since the start
	Marks []Span // in order
	Pops  Pops
}

// Pops are what became of the jobs of "returned", whose workers end their connections in the middle of pops.
type Pops struct {
	Ends    int // of connections
	Jobs    int // whose push was acknowledged
	Lost    int // of them: no worker got it, and it is not left
	Doubled int // came more than once, or came and are left
}

// A Span is the time from a mark to the next one. A request that was under way at a mark
// belongs to it.
type Span struct {
	Name     string
	Began    time.Duration // after the start of the load
	Requests int
	Errors   map[string]int           // by kind
	Longest  map[string]time.Duration // that a client waited for an answer, by the node's address
}

// Wait returns the longest wait at any of the addresses.
func (s Span) Wait(addresses ...string) (longest time.Duration) {
	for _, a := range addresses {
		longest = max(longest, s.Longest[a])
	}
	return longest
}

func newSpan(name string, began time.Duration) Span {
	return Span{name, began, 0, map[string]int{}, map[string]time.Duration{}}
}

func (s *Span) add(addr string, took time.Duration, kind string) {
	s.Requests++
	s.Longest[addr] = max(s.Longest[addr], took)
	if kind != "" {
		s.Errors[kind]++
	}
}

// record is where all clients note their requests.
type record struct {
	mu         sync.Mutex
	all        Span
	marks      []Span
	unexpected []error
	pops       Pops
	answered   int
}

func (r *record) init() { r.all = newSpan("", 0) }

func (r *record) mark(name string, at time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.marks = append(r.marks, newSpan(name, at))
}

// request notes one that took so long.
func (r *record) request(c *client, began, ended, took time.Duration, err error) {
	kind := kindOf(err)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		r.answered++
	}
	r.all.add(c.addr, took, kind)
	if m := r.at(began, ended); m != nil {
		m.add(c.addr, took, kind)
	}
}

// ended notes a connection that has ended in the middle of a pop.
func (r *record) ended() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pops.Ends++
}

// at returns the span of a request: that of the first mark made meanwhile, or else of
// the last one before it.
func (r *record) at(began, ended time.Duration) (span *Span) {
	for i := range r.marks {
		m := &r.marks[i]
		if m.Began > ended {
			break
		}
		span = m
		if m.Began > began {
			break
		}
	}
	return span
}

// refused notes an error that a node answered.
func (r *record) refused(c *client, command []string, text string, ended time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all.Errors[code(text)]++
	if m := r.at(ended, ended); m != nil {
		m.Errors[code(text)]++
	}
	if !expected[code(text)] && len(r.unexpected) < 10 {
		r.unexpected = append(r.unexpected, fmt.Errorf("%v: %s answered %s with %q", ended, c.addr, strings.Join(command, " "), text))
	}
}

// report returns what was noted, and answers that no fault explains.
func (r *record) report() (Report, []error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return Report{r.all, r.marks, r.pops}, r.unexpected
}

// kindOf names an error of a connection.
func kindOf(err error) string {
	var timeout net.Error
	switch {
	case err == nil:
		return ""
	case errors.Is(err, syscall.ECONNREFUSED):
		return "connection refused"
	case errors.Is(err, os.ErrDeadlineExceeded), errors.As(err, &timeout) && timeout.Timeout():
		return "no answer in time"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return "connection closed"
	default:
		return "other"
	}
}
