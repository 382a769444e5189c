package appends

import (
	"bufio"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// maxIdle is how many connections to a member are kept: for entries, heartbeats and commits.
	maxIdle = 3
	// keepBuffer is the capacity up to which a connection keeps its buffer.
	keepBuffer = 2 << 20
)

// A Member is who must answer, and where.
type Member struct {
	ID   raft.ServerID
	Addr raft.ServerAddress
}

// A Sender sends requests to the [Receiver]s of other members. Each request has a connection to
// itself, so that no heartbeat waits behind entries. Its methods may be called concurrently.
type Sender struct {
	Dial    func(Member) (net.Conn, error)
	Timeout time.Duration // for a request with its answer

	mu     sync.Mutex // guards what follows
	idle   map[Member][]*stream
	closed bool
}

type stream struct {
	net.Conn
	in   *bufio.Reader
	out  []byte
	used bool // since the last CloseUnused
}

// Send sends a request and waits for the answer. After an error the member may or may not have
// got the request. Errors of Dial are returned as they are.
func (s *Sender) Send(to Member, q *raft.AppendEntriesRequest) (a Answer, err error) {
	c := s.take(to)
	if c == nil {
		conn, err := s.Dial(to)
		if err != nil {
			return a, err
		}
		c = &stream{Conn: conn, in: bufio.NewReader(conn)}
	}
	c.SetDeadline(time.Now().Add(s.Timeout))
	if c.out, err = writeRequest(c, c.out, q); err == nil {
		a, err = readAnswer(c.in)
	}
	if err != nil {
		for ; c != nil; c = s.take(to) { // the others are unlikely to be better
			c.Close()
		}
		return Answer{}, err
	}
	if !s.keep(to, c) {
		c.Close()
	}
	if a.fault != "" {
		return Answer{}, errors.New(a.fault)
	}
	return a, nil
}

// take returns an idle connection, nil for none.
func (s *Sender) take(to Member) *stream {
	s.mu.Lock()
	defer s.mu.Unlock()
	idle := s.idle[to]
	if len(idle) == 0 {
		delete(s.idle, to)
		return nil
	}
	s.idle[to] = idle[:len(idle)-1]
	return idle[len(idle)-1]
}

// keep reports whether it has kept a connection for later.
func (s *Sender) keep(to Member, c *stream) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.idle[to]) >= maxIdle {
		return false
	}
	if s.idle == nil {
		s.idle = map[Member][]*stream{}
	}
	if cap(c.out) > keepBuffer {
		c.out = nil
	}
	c.used = true
	s.idle[to] = append(s.idle[to], c)
	return true
}

// CloseUnused closes the connections that have carried no request since its last call. Nothing else
// would close those to a member that is gone, unless a request to it fails.
func (s *Sender) CloseUnused() {
	var unused []*stream
	s.mu.Lock()
	all := s.idle
	s.idle = map[Member][]*stream{}
	for to, idle := range all {
		for _, c := range idle {
			if c.used {
				c.used = false
				s.idle[to] = append(s.idle[to], c)
			} else {
				unused = append(unused, c)
			}
		}
	}
	s.mu.Unlock()
	for _, c := range unused {
		c.Close()
	}
}

// Close closes each connection, at once or after its request.
func (s *Sender) Close() {
	s.mu.Lock()
	all := s.idle
	s.idle, s.closed = nil, true
	s.mu.Unlock()
	for _, idle := range all {
		for _, c := range idle {
			c.Close()
		}
	}
}
