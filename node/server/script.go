package server

import (
	"crypto/sha1"
	"encoding/hex"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// scriptCode has the functions of SCRIPT and FUNCTION that need the node; the others are in
// package fsm.
var scriptCode = code{
	"SCRIPT|DEBUG":   scriptDebug,
	"SCRIPT|KILL":    killOf(false),
	"FUNCTION|KILL":  killOf(true),
	"FUNCTION|STATS": functionStats,
}

func killOf(functions bool) func(*session, [][]byte) resp.Value {
	return func(s *session, _ [][]byte) resp.Value { return s.srv.lua.kill(functions) }
}

func scriptDebug(_ *session, args [][]byte) resp.Value {
	switch {
	case resp.Is(args[2], "NO"):
		return resp.OK
	case resp.Is(args[2], "YES"), resp.Is(args[2], "SYNC"):
		return errNoDebugger
	}
	return errScriptDebug
}

var functionCounts = fsm.Lookup("FUNCTION|COUNTS")

func functionStats(s *session, _ [][]byte) resp.Value {
	req := fsm.Request{Command: functionCounts, Args: [][]byte{nil}}
	v, err := s.ask(req)
	if err != nil {
		s.call.fault = err
		return resp.Nil
	}
	lua := resp.Dict(resp.Str("libraries_count"), v.Elems[0], resp.Str("functions_count"), v.Elems[1])
	return resp.Dict(resp.Str("running_script"), s.srv.lua.oldest(), resp.Str("engines"), resp.Dict(resp.Str("LUA"), lua))
}

// Errors about scripts and functions.
var (
	errBusyScript   = resp.Err("BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.")
	errBusyFunction = resp.Err("BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.")
	errUnkillable   = resp.Err("UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.")
	errScriptDebug  = resp.Err("ERR Use SCRIPT DEBUG YES/SYNC/NO")
	errNoDebugger   = spec.ErrorID("no-debugger").Reply()
)

// luaRuns are the scripts and functions that run for clients of this node.
//
// Those that only read run on this node alone, several at once, and can be killed. The
// others run on all nodes and must end at the same place everywhere, so only their budget
// ends them. No client gets BUSY: other reads run beside a script that reads, and writes
// wait for one that writes.
type luaRuns struct {
	mu      sync.Mutex
	reading []*luaRun // the oldest first
	logged  atomic.Int64
}

// A luaRun is a running script or function that only reads.
type luaRun struct {
	function bool
	args     [][]byte // of the command; valid until the run ends
	began    time.Time
	killed   atomic.Bool
}

// start adds a run.
func (l *luaRuns) start(r *command.Row, args [][]byte) *luaRun {
	run := &luaRun{function: r.Name == "FCALL_RO", args: args, began: time.Now()}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reading = append(l.reading, run)
	return run
}

func (l *luaRuns) end(run *luaRun) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reading = slices.DeleteFunc(l.reading, func(r *luaRun) bool { return r == run })
}

// kill ends all reading functions, or all reading scripts.
func (l *luaRuns) kill(functions bool) resp.Value {
	l.mu.Lock()
	defer l.mu.Unlock()
	killed, others := false, false
	for _, run := range l.reading {
		if run.function != functions {
			others = true
			continue
		}
		run.killed.Store(true)
		killed = true
	}
	switch {
	case killed:
		return resp.OK
	case others && functions:
		return errBusyScript
	case others:
		return errBusyFunction
	case l.logged.Load() > 0:
		return errUnkillable
	}
	return errNotBusy
}

// oldest describes the function that has run longest, for FUNCTION STATS.
func (l *luaRuns) oldest() resp.Value {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, run := range l.reading {
		if !run.function {
			continue
		}
		command := resp.List()
		for _, arg := range run.args {
			command.Elems = append(command.Elems, resp.Str(string(arg)))
		}
		return resp.Dict(resp.Str("name"), resp.Str(string(run.args[1])), resp.Str("command"), command,
			resp.Str("duration_ms"), resp.Int(time.Since(run.began).Milliseconds()))
	}
	return resp.Nil
}

// readLua is ask for a script or a function. It ends when that is killed, or when the
// client disconnects.
func (s *session) readLua(r *command.Row, req fsm.Request) (resp.Value, error) {
	run := s.srv.lua.start(r, req.Args)
	defer s.srv.lua.end(run)
	req.Stop = func() bool { return run.killed.Load() || s.Ctx.Err() != nil }
	req.Calls = &fsm.Calls{}
	v, err := s.ask(req)
	if err == nil && tooLarge(v) { // it runs again
		return v, nil
	}
	s.srv.Called(*req.Calls)
	if err == nil && r.Name == "EVAL_RO" && countsKeys(req.Args) && !strings.HasPrefix(v.Str, "ERR Error compiling") {
		s.keepScript(req.Args[1])
	}
	return v, err
}

// countsKeys reports whether a script's number of keys is valid. If not, the script was never compiled.
func countsKeys(args [][]byte) bool {
	n, ok := num.Parse(args[2])
	return ok && n >= 0 && n <= int64(len(args)-3)
}

var scriptExists, scriptKeep = fsm.Lookup("SCRIPT|EXISTS"), fsm.Lookup("SCRIPT|KEEP")

// keepScript has the cluster cache a script that has run as a read, since its client will call it
// by its SHA1 next. Without a leader the read must not wait, and that call gets NOSCRIPT.
func (s *session) keepScript(body []byte) {
	backend, sum := s.srv.opts.Backend, sha1.Sum(body)
	if !fsm.FeatureKeptScripts.On(backend.Level()) {
		return
	}
	known, err := s.ask(fsm.Request{Command: scriptExists, Args: [][]byte{nil, nil, hex.AppendEncode(nil, sum[:])}})
	if err != nil || len(known.Elems) == 0 || known.Elems[0].Int == 1 || backend.Status().LeaderID == "" {
		return
	}
	s.leaveReads()
	var group fsm.Group
	group.Add(scriptKeep, [][]byte{nil, body}, nil)
	_, _, _ = backend.Write(s.Ctx, s.Who.DB, &group)
}
