package server

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// DEBUG needs no switch in the configuration: what it does here harms nobody but the client
// that asks.
var debugCode = code{
	"DEBUG": debugging,
}

func debugging(s *session, args [][]byte) resp.Value {
	switch {
	case resp.Is(args[1], "SLEEP") && len(args) == 3:
		return debugSleep(s, args)
	case resp.Is(args[1], "OBJECT") && len(args) == 3:
		return debugObject(s, args)
	case resp.Is(args[1], "ERROR") && len(args) == 3:
		return resp.Err(strings.NewReplacer("\r", " ", "\n", " ").Replace(string(args[2])))
	case resp.Is(args[1], "HELP") && len(args) == 2:
		return resp.List(
			resp.Status("DEBUG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"),
			resp.Status("ERROR <string>"),
			resp.Status("    Reply with <string> as an error."),
			resp.Status("OBJECT <key>"),
			resp.Status("    Show how the value of <key> is stored."),
			resp.Status("SLEEP <seconds>"),
			resp.Status("    Block this connection for <seconds>. Decimals are allowed."),
			resp.Status("HELP"),
			resp.Status("    Show the subcommands."),
		)
	}
	return reply.SubcommandSyntax(args)
}

// debugSleep blocks this connection, while in Redis it blocks the server. The time counts
// for SLOWLOG, which it is used to test.
func debugSleep(s *session, args [][]byte) resp.Value {
	seconds, err := strconv.ParseFloat(string(args[2]), 64)
	if err != nil || math.IsNaN(seconds) || seconds <= 0 || s.call.inExec { // EXEC does not wait
		return resp.OK
	}
	s.call.keep(args)
	b := newBlocked(s)
	b.Until = time.Now().Add(time.Duration(min(seconds, client.Forever.Seconds()) * float64(time.Second)))
	_, s.call.fault = s.waitFor(b)
	return resp.OK
}

var (
	objectEncoding = fsm.Lookup("OBJECT|ENCODING")
	dump           = fsm.Lookup("DUMP")
)

// aroundDump is how many bytes DUMP adds to a value: its type, a version and a checksum.
const aroundDump = 11

// debugObject shows the fields that tools read. The length is that of the value in DUMP, or
// 0 for a typed value of a classic client, which cannot be dumped.
func debugObject(s *session, args [][]byte) resp.Value {
	ask := func(c *fsm.Command, args ...[]byte) (v resp.Value) {
		v, s.call.fault = s.ask(fsm.Request{Command: c, Args: args, DB: s.Who.DB})
		return v
	}
	encoding := ask(objectEncoding, nil, nil, args[2])
	if s.call.fault != nil || encoding.Kind != resp.Bulk {
		return errNoSuchKey
	}
	if !s.srv.longReads.enter(s.Ctx) { // a dump may hold as much as any read
		s.call.fault = ErrNoLeader
		return resp.Nil
	}
	defer s.srv.longReads.leave()
	size := 0
	if v := ask(dump, nil, args[2]); v.Kind == resp.Bulk {
		size = len(v.Str) - aroundDump
	}
	return resp.Status(fmt.Sprintf("Value at:0x0 refcount:1 encoding:%s serializedlength:%d lru:0 lru_seconds_idle:0", encoding.Str, size))
}

var errNoSuchKey = resp.Err("ERR no such key")
