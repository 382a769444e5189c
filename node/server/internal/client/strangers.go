package client

import (
	"container/list"
	"net"
	"time"
)

const (
	// NewcomerGrace is how long a newcomer keeps its place for certain.
	NewcomerGrace = time.Second
	// busyFactor is how many times the usual time a newcomer gets at most while its host is busy.
	busyFactor = 10
)

// strangers has the connections that anybody can open in any number, and decides which of them must go. Its user locks it.
//
// A newcomer has not authenticated, or not sent any command yet. Its time is limited, and includes the TLS handshake.
// A guest uses a public port without logging in. It may stay, since it waits for a Sentinel's events.
type strangers struct {
	newcomers list.List // of *Conn, the oldest first
	guests    list.List // likewise
	// busy has the hosts whose clients were slow to log in, and when one last did.
	busy map[string]time.Time
}

// A standing is a connection's place among the strangers. It is zero for other clients.
type standing struct {
	in *list.List
	at *list.Element
}

func (s *strangers) addNewcomer(c *Conn) {
	c.standing = standing{&s.newcomers, s.newcomers.PushBack(c)}
}

// addGuest makes a newcomer a guest. Guests get a quarter of all places, so it may return another that must go.
func (s *strangers) addGuest(c *Conn, places int) (surplus *Conn) {
	if c.standing.in != &s.newcomers { // it is being closed
		return nil
	}
	s.remove(c)
	if s.guests.Len() >= max(1, places/4) {
		surplus = oldest(&s.guests)
	}
	c.standing = standing{&s.guests, s.guests.PushBack(c)}
	return surplus
}

// loggedIn makes a stranger an ordinary client.
func (s *strangers) loggedIn(c *Conn) {
	if c.standing.in == &s.newcomers && time.Since(c.Born) > NewcomerGrace {
		if s.busy == nil {
			s.busy = map[string]time.Time{}
		}
		s.busy[hostOf(c)] = time.Now()
	}
	s.remove(c)
}

func (s *strangers) remove(c *Conn) {
	if c.standing.in != nil {
		c.standing.in.Remove(c.standing.at)
		c.standing = standing{}
	}
}

// displaced returns the stranger that must make room for a new connection, or nil. Newcomers get half of all places.
func (s *strangers) displaced(places int, full bool) *Conn {
	if !full && s.newcomers.Len() < max(1, places/2) {
		return nil
	}
	if c := oldest(&s.newcomers); c != nil && time.Since(c.Born) >= NewcomerGrace {
		return c
	}
	if full {
		return oldest(&s.guests)
	}
	return nil
}

// late returns the newcomers whose time is over. A client that is short of CPU may open more connections than it gets
// through in that time. So they get longer as long as others from their host log in, and are slow at it too.
func (s *strangers) late(limit time.Duration) (found []*Conn) {
	for host, at := range s.busy {
		if time.Since(at) >= limit {
			delete(s.busy, host)
		}
	}
	for e := s.newcomers.Front(); e != nil; e = e.Next() {
		c := e.Value.(*Conn)
		age := time.Since(c.Born)
		if age < limit {
			break
		}
		if _, busy := s.busy[hostOf(c)]; !busy || age >= busyFactor*limit {
			found = append(found, c)
		}
	}
	return found
}

func oldest(conns *list.List) *Conn {
	if conns.Len() == 0 {
		return nil
	}
	return conns.Front().Value.(*Conn)
}

// hostOf returns the client's address without its port, or "" if it has none.
func hostOf(c *Conn) string {
	host, _, _ := net.SplitHostPort(c.Net.RemoteAddr().String())
	return host
}
