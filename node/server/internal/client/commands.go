package client

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// A Func carries out a command that needs no more than the connection.
type Func = func(c *Conn, args [][]byte) resp.Value

// Commands returns the functions by the names of their rows in package spec. What a command sets belongs to its
// connection. LIST, KILL, UNBLOCK and PAUSE find the clients of all nodes, as if they were those of one server.
func Commands() map[string]Func {
	return map[string]Func{
		"ASKING":          func(*Conn, [][]byte) resp.Value { return resp.OK },
		"CLIENT|CAPA":     clientCapa,
		"CLIENT|GETNAME":  clientGetName,
		"CLIENT|ID":       clientID,
		"CLIENT|INFO":     clientInfo,
		"CLIENT|KILL":     clientKill,
		"CLIENT|LIST":     listEverywhere,
		"CLIENT|NO-EVICT": clientSwitch(func(g *Gauges) *atomic.Bool { return &g.NoEvict }),
		"CLIENT|NO-TOUCH": clientSwitch(func(g *Gauges) *atomic.Bool { return &g.NoTouch }),
		"CLIENT|PAUSE":    Everywhere(clientPause, first),
		"CLIENT|READS":    clientReads,
		"CLIENT|SETINFO":  clientSetInfo,
		"CLIENT|SETNAME":  clientSetName,
		"CLIENT|UNBLOCK":  Everywhere(clientUnblock, Sum),
		"CLIENT|UNPAUSE":  Everywhere(clientUnpause, first),
		"ECHO":            echo,
		"QUIT":            quit,
		"READONLY":        readOnly,
		"READWRITE":       readWrite,
		"TIME":            timeNow,
	}
}

func clientID(c *Conn, _ [][]byte) resp.Value { return resp.Int(c.ID) }

func clientGetName(c *Conn, _ [][]byte) resp.Value {
	if c.Who.Name == "" {
		return resp.Nil
	}
	return resp.Str(c.Who.Name)
}

func clientSetName(c *Conn, args [][]byte) resp.Value {
	if fail := CheckName(args[2]); fail.IsError() {
		return fail
	}
	c.Set(func(who *Identity) { who.Name = string(args[2]) })
	return resp.OK
}

// clientCapa notes what the client can do. CLIENT LIST and KILL can filter by it; nothing
// else depends on it.
func clientCapa(c *Conn, args [][]byte) resp.Value {
	if slices.ContainsFunc(args[2:], func(arg []byte) bool { return resp.Is(arg, "REDIRECT") }) {
		c.Set(func(who *Identity) { who.capa = capaRedirect })
	}
	return resp.OK
}

func clientSetInfo(c *Conn, args [][]byte) resp.Value {
	option, value := args[2], args[3]
	field := &c.Who.LibName
	if resp.Is(option, "LIB-VER") {
		field = &c.Who.libVer
	} else if !resp.Is(option, "LIB-NAME") {
		return resp.Err(fmt.Sprintf("ERR Unrecognized option '%s'", reply.Shown(option, reply.MaxShown)))
	}
	switch {
	case len(value) > MaxName:
		return errLongName(strings.ToLower(string(option)))
	case !validName(value):
		return resp.Err("ERR " + string(option) + " cannot contain spaces, newlines or special characters.")
	}
	c.Set(func(*Identity) { *field = string(value) })
	return resp.OK
}

// clientSwitch returns a command that switches a gauge on and off.
func clientSwitch(flag func(*Gauges) *atomic.Bool) Func {
	return func(c *Conn, args [][]byte) resp.Value {
		on := resp.Is(args[2], "ON")
		if !on && !resp.Is(args[2], "OFF") {
			return reply.Syntax
		}
		flag(&c.Gauges).Store(on)
		return resp.OK
	}
}

// clientReads shows or sets the consistency of this connection's reads. Redis has no such
// command.
func clientReads(c *Conn, args [][]byte) resp.Value {
	switch {
	case len(args) == 2 && c.Who.Linearizable:
		return resp.Str("linearizable")
	case len(args) == 2:
		return resp.Str("local")
	case len(args) > 3 || !resp.Is(args[2], "LOCAL") && !resp.Is(args[2], "LINEARIZABLE"):
		return reply.Syntax
	}
	linearizable := resp.Is(args[2], "LINEARIZABLE")
	c.Set(func(who *Identity) { who.Linearizable = linearizable })
	return resp.OK
}

func clientInfo(c *Conn, _ [][]byte) resp.Value { return resp.Text(c.Describe()) }

// listEverywhere is CLIENT LIST.
func listEverywhere(c *Conn, args [][]byte) resp.Value {
	if len(args) == 3 && resp.Is(args[2], "STEADY") {
		return listSteady(c, args)
	}
	return Everywhere(clientList, joined)(c, args)
}

func clientList(c *Conn, args [][]byte) resp.Value {
	chosen := choice{withMe: true}
	if fail := chosen.parse(c.all, args[2:], errListID); fail.IsError() {
		return fail
	}
	var text strings.Builder
	for _, other := range c.all.List() {
		if chosen.has(other, c) {
			text.WriteString(other.Describe())
		}
	}
	return resp.Text(text.String())
}

// clientKill closes clients on all nodes. The old form with an address answers OK or an
// error, the new one how many there were.
func clientKill(c *Conn, args [][]byte) resp.Value {
	switch killed := Everywhere(killClients, Sum)(c, args); {
	case killed.IsError(), c.Proxy, len(args) > 3:
		return killed
	case killed.Int == 0:
		return errNoSuchClient
	}
	return resp.OK
}

// killClients closes connections to this node, and returns how many.
func killClients(c *Conn, args [][]byte) resp.Value {
	old := len(args) == 3
	if old {
		args = [][]byte{nil, nil, []byte("ADDR"), args[2]}
	}
	chosen := choice{withMe: old}
	if fail := chosen.parse(c.all, args[2:], errKillID); fail.IsError() {
		return fail
	}
	killed := int64(0)
	for _, other := range c.all.List() {
		switch {
		case !chosen.has(other, c):
			continue
		case other == c:
			c.End.Quit = true // once this is answered
		default:
			other.Kill()
		}
		killed++
	}
	return resp.Int(killed)
}

func echo(_ *Conn, args [][]byte) resp.Value { return resp.Str(string(args[1])) }

func quit(c *Conn, _ [][]byte) resp.Value {
	c.End.Quit = true
	return resp.OK
}

// timeNow shows the clock of this machine. Keys expire by the cluster's time, which may
// differ.
func timeNow(*Conn, [][]byte) resp.Value {
	now := time.Now().UnixMicro()
	return resp.Strs(strconv.FormatInt(now/1e6, 10), strconv.FormatInt(now%1e6, 10))
}

// readOnly has the client read what this node knows. In Redis Cluster READONLY also accepts
// that replicas may be behind.
func readOnly(c *Conn, _ [][]byte) resp.Value {
	c.Set(func(who *Identity) { who.Linearizable = false })
	return resp.OK
}

// readWrite undoes readOnly: reads are as the server is configured.
func readWrite(c *Conn, _ [][]byte) resp.Value {
	c.Set(func(who *Identity) { who.Linearizable = c.all.Linearizable })
	return resp.OK
}

// MaxName bounds the names of a client and its library. Redis has no such bound, but
// anybody can be a client, so little may be kept of each.
const MaxName = 512

// CheckName returns the error for an invalid client name.
func CheckName(name []byte) resp.Value {
	switch {
	case len(name) > MaxName:
		return errLongName("client name")
	case !validName(name):
		return errClientName
	}
	return resp.Nil
}

// validName reports whether CLIENT LIST can show a name.
func validName(name []byte) bool {
	return !slices.ContainsFunc(name, func(b byte) bool { return b < '!' || b > '~' })
}

var (
	errClientName    = resp.Err("ERR Client names cannot contain spaces, newlines or special characters.")
	errNoSuchClient  = resp.Err("ERR No such client")
	errUnblockReason = resp.Err("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
	errKillID        = resp.Err("ERR client-id should be greater than 0")
	errListID        = resp.Err("ERR Invalid client ID")
)

func errLongName(what string) resp.Value {
	return spec.ErrorID("too-long").Reply(what, MaxName)
}

// ErrDBIndex is the reply to the number of a database that does not exist.
var ErrDBIndex = resp.Err("ERR DB index is out of range")
