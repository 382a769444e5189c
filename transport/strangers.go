package transport

import (
	"net"
	"slices"
	"sync"
	"time"
)

// Strangers limit the connections that were accepted and not admitted yet. When there are too
// many, the oldest one of the host with the most is closed, so a host that opens many hurts only
// itself. All methods may be called concurrently.
type Strangers struct {
	limit int

	mu    sync.Mutex
	hosts map[string][]net.Conn // the oldest first
	count int
}

// NewStrangers returns Strangers that allow up to limit connections.
func NewStrangers(limit int) *Strangers {
	return &Strangers{limit: limit, hosts: make(map[string][]net.Conn)}
}

// hostOf returns the address without its port, since each connection of a host has another
// port.
func hostOf(conn net.Conn) string {
	host, _, err := net.SplitHostPort(conn.RemoteAddr().String())
	if err != nil {
		return conn.RemoteAddr().String()
	}
	return host
}

// Enter adds a connection, and closes another one if there are too many.
func (s *Strangers) Enter(conn net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.count >= s.limit {
		most := ""
		for host, conns := range s.hosts {
			if len(conns) > len(s.hosts[most]) {
				most = host
			}
		}
		s.hosts[most][0].Close()
		s.drop(most, 0)
	}
	host := hostOf(conn)
	s.hosts[host] = append(s.hosts[host], conn)
	s.count++
}

// Leave removes a connection, if Enter has not closed it already.
func (s *Strangers) Leave(conn net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	host := hostOf(conn)
	if i := slices.Index(s.hosts[host], conn); i >= 0 {
		s.drop(host, i)
	}
}

// drop removes the i-th connection of a host. s.mu is held.
func (s *Strangers) drop(host string, i int) {
	s.hosts[host] = slices.Delete(s.hosts[host], i, i+1)
	if len(s.hosts[host]) == 0 {
		delete(s.hosts, host)
	}
	s.count--
}

// A throttle limits log lines, so that strangers cannot fill the disk.
type throttle struct {
	mu   sync.Mutex
	last time.Time
	room float64 // lines that may pass now
	left int     // lines left out since the last one that passed
}

// The burst and the rate of log lines.
const (
	linesAtOnce  = 10
	linesASecond = 1
)

// pass reports whether a line may be logged, and how many were left out before it.
func (t *throttle) pass(now time.Time) (ok bool, left int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.last.IsZero() {
		t.room = linesAtOnce
	} else {
		t.room = min(linesAtOnce, t.room+linesASecond*now.Sub(t.last).Seconds())
	}
	t.last = now
	if t.room < 1 {
		t.left++
		return false, 0
	}
	t.room--
	left, t.left = t.left, 0
	return true, left
}
