package server

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// A choice selects clients for CLIENT LIST and KILL: those that pass all filters. If a
// filter comes twice, the last one counts, except that IDs add up.
type choice struct {
	withMe  bool
	filters map[string]filter // by name
	ids     map[string]map[int64]bool
}

// A filter reports whether a client passes. Any goroutine may call it.
type filter func(*session) bool

func (c *choice) has(s, me *session) bool {
	if s == me && !c.withMe {
		return false
	}
	for _, lets := range c.filters {
		if !lets(s) {
			return false
		}
	}
	return true
}

// parse reads pairs of a filter and its value. ID takes several values.
func (c *choice) parse(srv *Server, args [][]byte, errID resp.Value) resp.Value {
	c.filters, c.ids = map[string]filter{}, map[string]map[int64]bool{}
	for len(args) > 1 {
		name, value := command.Upper(args[0]), args[1]
		args = args[2:]
		fail := resp.Nil
		switch what, not := strings.CutPrefix(name, "NOT-"); {
		case what == "ID":
			fail = c.addID(name, value, errID)
			for ; !fail.IsError() && len(args) > 0 && isNumber(args[0]); args = args[1:] {
				fail = c.addID(name, args[0], errID)
			}
		case name == "SKIPME" && (resp.Is(value, "YES") || resp.Is(value, "NO")):
			c.withMe = resp.Is(value, "NO")
		default:
			var lets filter
			lets, fail = srv.filterBy(what, value, not)
			c.filters[name] = func(s *session) bool { return lets(s) != not }
		}
		if fail.IsError() {
			return fail
		}
	}
	if len(args) > 0 {
		return errSyntax
	}
	return resp.Nil
}

func isNumber(arg []byte) bool {
	_, ok := num.Parse(arg)
	return ok
}

func (c *choice) addID(name string, arg []byte, fail resp.Value) resp.Value {
	id, ok := num.Parse(arg)
	if !ok || id < 1 && fail.Str == errKillID.Str { // CLIENT LIST takes any number
		return fail
	}
	ids := c.ids[name]
	if ids == nil {
		ids = map[int64]bool{}
		c.ids[name] = ids
		c.filters[name] = func(s *session) bool { return ids[s.id] == (name == "ID") }
	}
	ids[id] = true
	return resp.Nil
}

// filterBy returns the filter with a name, for a value. Not says that the caller negates
// it.
func (s *Server) filterBy(name string, arg []byte, not bool) (filter, resp.Value) {
	value := string(arg)
	equal := func(of func(*session) string) (filter, resp.Value) {
		return func(s *session) bool { return of(s) == value }, resp.Nil
	}
	switch name {
	case "TYPE":
		kind, fail := clientType(arg)
		return func(s *session) bool { return s.gauges.kind() == kind }, fail
	case "ADDR":
		return equal(func(s *session) string { return s.conn.RemoteAddr().String() })
	case "LADDR":
		return equal(func(s *session) string { return s.conn.LocalAddr().String() })
	case "IP":
		return equal(func(s *session) string {
			host, _, _ := net.SplitHostPort(s.conn.RemoteAddr().String())
			return host
		})
	case "USER":
		if s.users.get().Get(value) == nil {
			return nil, errNoSuchUser(arg)
		}
		return equal(told(func(who *identity) string { return who.user }))
	case "NAME":
		return equal(told(func(who *identity) string { return who.name }))
	case "LIB-NAME":
		return equal(told(func(who *identity) string { return who.libName }))
	case "LIB-VER":
		return equal(told(func(who *identity) string { return who.libVer }))
	case "DB":
		if !isNumber(arg) {
			return nil, errDBIndex
		}
		return equal(told(func(who *identity) string { return strconv.Itoa(who.db) }))
	case "FLAGS":
		return lettersOf((*session).flags, clientFlags, "flags", value, not)
	case "CAPA":
		return lettersOf(told(func(who *identity) string { return who.capa }), capaRedirect, "capa", value, not)
	case "MAXAGE", "IDLE":
		least, fail := seconds(strings.ToLower(name), arg)
		if not {
			fail = errSyntax
		}
		if name == "IDLE" {
			return func(s *session) bool { return s.gauges.idleSeconds(time.Now()) >= least }, fail
		}
		return func(s *session) bool { return int64(time.Since(s.who.born).Seconds()) >= least }, fail
	}
	return nil, errSyntax
}

// told returns a function that reads a part of the identity.
func told(part func(*identity) string) func(*session) string {
	return func(s *session) string {
		s.who.mu.Lock()
		defer s.who.mu.Unlock()
		return part(&s.who)
	}
}

// lettersOf returns a filter for clients that have all letters of value. Known has all
// letters that there are.
func lettersOf(of func(*session) string, known, what, value string, not bool) (filter, resp.Value) {
	fail := resp.Nil
	if strings.Trim(value, known) != "" {
		where := "provided"
		if not {
			where = "NOT-" + strings.ToUpper(what)
		}
		fail = resp.Err(fmt.Sprintf("ERR Unknown %s found in the %s filter: %s", what, where, reply.Shown([]byte(value), reply.MaxShown)))
	}
	return func(s *session) bool {
		has := of(s)
		for _, letter := range value {
			if !strings.ContainsRune(has, letter) {
				return false
			}
		}
		return true
	}, fail
}

const (
	clientFlags  = "AbBcdeEiIMNOPrRStTuUx" // those of CLIENT LIST in Redis and Valkey
	capaRedirect = "r"
)

// clientType reads a client type into the form of gauges.kind.
func clientType(arg []byte) (string, resp.Value) {
	switch name := strings.ToLower(string(arg)); name {
	case "normal", "master", "replica", "pubsub":
		return name, resp.Nil
	case "primary":
		return "master", resp.Nil
	case "slave":
		return "replica", resp.Nil
	}
	return "", errClientType(arg)
}

// seconds reads a positive number of seconds.
func seconds(what string, arg []byte) (int64, resp.Value) {
	n, ok := num.Parse(arg)
	switch {
	case !ok:
		return 0, resp.Err("ERR " + what + " is not an integer or out of range")
	case n <= 0:
		return 0, resp.Err("ERR " + what + " should be greater than 0")
	}
	return n, resp.Nil
}
