package client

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
type filter func(*Conn) bool

func (ch *choice) has(c, me *Conn) bool {
	if c == me && !ch.withMe {
		return false
	}
	for _, lets := range ch.filters {
		if !lets(c) {
			return false
		}
	}
	return true
}

// parse reads pairs of a filter and its value. ID takes several values.
func (ch *choice) parse(all *Registry, args [][]byte, errID resp.Value) resp.Value {
	ch.filters, ch.ids = map[string]filter{}, map[string]map[int64]bool{}
	for len(args) > 1 {
		name, value := command.Upper(args[0]), args[1]
		args = args[2:]
		fail := resp.Nil
		switch what, not := strings.CutPrefix(name, "NOT-"); {
		case what == "ID":
			fail = ch.addID(name, value, errID)
			for ; !fail.IsError() && len(args) > 0 && isNumber(args[0]); args = args[1:] {
				fail = ch.addID(name, args[0], errID)
			}
		case name == "SKIPME" && (resp.Is(value, "YES") || resp.Is(value, "NO")):
			ch.withMe = resp.Is(value, "NO")
		default:
			var lets filter
			lets, fail = all.filterBy(what, value, not)
			ch.filters[name] = func(c *Conn) bool { return lets(c) != not }
		}
		if fail.IsError() {
			return fail
		}
	}
	if len(args) > 0 {
		return reply.Syntax
	}
	return resp.Nil
}

func isNumber(arg []byte) bool {
	_, ok := num.Parse(arg)
	return ok
}

func (ch *choice) addID(name string, arg []byte, fail resp.Value) resp.Value {
	id, ok := num.Parse(arg)
	if !ok || id < 1 && fail.Str == errKillID.Str { // CLIENT LIST takes any number
		return fail
	}
	ids := ch.ids[name]
	if ids == nil {
		ids = map[int64]bool{}
		ch.ids[name] = ids
		ch.filters[name] = func(c *Conn) bool { return ids[c.ID] == (name == "ID") }
	}
	ids[id] = true
	return resp.Nil
}

// filterBy returns the filter with a name, for a value. Not says that the caller negates
// it.
func (r *Registry) filterBy(name string, arg []byte, not bool) (filter, resp.Value) {
	value := string(arg)
	equal := func(of func(*Conn) string) (filter, resp.Value) {
		return func(c *Conn) bool { return of(c) == value }, resp.Nil
	}
	switch name {
	case "TYPE":
		kind, fail := clientType(arg)
		return func(c *Conn) bool { return c.Gauges.kind() == kind }, fail
	case "ADDR":
		return equal(func(c *Conn) string { return c.Net.RemoteAddr().String() })
	case "LADDR":
		return equal(func(c *Conn) string { return c.Net.LocalAddr().String() })
	case "IP":
		return equal(func(c *Conn) string {
			host, _, _ := net.SplitHostPort(c.Net.RemoteAddr().String())
			return host
		})
	case "USER":
		if !r.HasUser(value) {
			return nil, resp.Err(fmt.Sprintf("ERR No such user '%s'", reply.Shown(arg, reply.MaxShown)))
		}
		return equal(func(c *Conn) string { return c.Identity().User })
	case "NAME":
		return equal(func(c *Conn) string { return c.Identity().Name })
	case "LIB-NAME":
		return equal(func(c *Conn) string { return c.Identity().LibName })
	case "LIB-VER":
		return equal(func(c *Conn) string { return c.Identity().libVer })
	case "DB":
		if !isNumber(arg) {
			return nil, ErrDBIndex
		}
		return equal(func(c *Conn) string { return strconv.Itoa(c.Identity().DB) })
	case "FLAGS":
		return lettersOf((*Conn).flags, clientFlags, "flags", value, not)
	case "CAPA":
		return lettersOf(func(c *Conn) string { return c.Identity().capa }, capaRedirect, "capa", value, not)
	case "MAXAGE", "IDLE":
		least, fail := seconds(strings.ToLower(name), arg)
		if not {
			fail = reply.Syntax
		}
		if name == "IDLE" {
			return func(c *Conn) bool { return c.Gauges.idleSeconds(time.Now()) >= least }, fail
		}
		return func(c *Conn) bool { return int64(time.Since(c.Born).Seconds()) >= least }, fail
	}
	return nil, reply.Syntax
}

// lettersOf returns a filter for clients that have all letters of value. Known has all
// letters that there are.
func lettersOf(of func(*Conn) string, known, what, value string, not bool) (filter, resp.Value) {
	fail := resp.Nil
	if strings.Trim(value, known) != "" {
		where := "provided"
		if not {
			where = "NOT-" + strings.ToUpper(what)
		}
		fail = resp.Err(fmt.Sprintf("ERR Unknown %s found in the %s filter: %s", what, where, reply.Shown([]byte(value), reply.MaxShown)))
	}
	return func(c *Conn) bool { return strings.Trim(value, of(c)) == "" }, fail
}

const (
	clientFlags  = "AbBcdeEiIMNOPrRStTuUx" // those of CLIENT LIST in Redis and Valkey
	capaRedirect = "r"
)

// clientType reads a client type into the form of Gauges.kind.
func clientType(arg []byte) (string, resp.Value) {
	switch name := strings.ToLower(string(arg)); name {
	case "normal", "master", "replica", "pubsub":
		return name, resp.Nil
	case "primary":
		return "master", resp.Nil
	case "slave":
		return "replica", resp.Nil
	}
	return "", resp.Err(fmt.Sprintf("ERR Unknown client type '%s'", reply.Shown(arg, reply.MaxShown)))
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
