package lua

import (
	"math"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/lua/native"
	"github.com/trivetdb/trivet/resp"
)

// redisFunctions are the functions of the table redis.
var redisFunctions = map[string]function{
	"call":               func(c call) int { return c.invoke(true) },
	"pcall":              func(c call) int { return c.invoke(false) },
	"error_reply":        redisErrorReply,
	"status_reply":       redisStatusReply,
	"sha1hex":            redisSHA1,
	"log":                redisLog,
	"setresp":            redisSetResp,
	"set_repl":           redisSetRepl,
	"replicate_commands": func(c call) int { c.Push(lua.LTrue); return 1 },
	"breakpoint":         func(c call) int { c.Push(lua.LFalse); return 1 },
	"debug":              func(c call) int { return 0 },
	"acl_check_cmd":      redisCheck,
}

var redisConstants = map[string]lua.LValue{
	"LOG_DEBUG": lua.LNumber(0), "LOG_VERBOSE": lua.LNumber(1), "LOG_NOTICE": lua.LNumber(2), "LOG_WARNING": lua.LNumber(3),
	"REPL_NONE": lua.LNumber(0), "REPL_AOF": lua.LNumber(1), "REPL_SLAVE": lua.LNumber(2), "REPL_REPLICA": lua.LNumber(2), "REPL_ALL": lua.LNumber(3),
}

const (
	errNoCommand = "ERR Please specify at least one argument for this redis lib call"
	errArguments = "ERR Lua redis lib command arguments must be strings or integers"
)

// arguments returns the arguments of a command. They are valid until the next call.
func (c call) arguments() (args [][]byte, fault string) {
	r, n := c.run(), c.GetTop()
	if n == 0 {
		return nil, errNoCommand
	}
	// All arguments share one buffer, which is sized first.
	m := &r.command
	size := c.payArguments(n)
	if size > max(keepBuffer, cap(m.buf)) {
		m.buf = make([]byte, 0, size+keepBuffer)
	} else if size > cap(m.buf) {
		m.buf = make([]byte, 0, min(2*size, keepBuffer))
	}
	buf, args := m.buf[:0], m.args[:0]
	for i := 1; i <= n; i++ {
		start, ok := len(buf), false
		if buf, ok = argument(buf, c.Get(i)); !ok {
			return nil, errArguments
		}
		args = append(args, buf[start:len(buf):len(buf)])
	}
	m.args = args
	if steps := callCost + n + len(buf)/native.BytesPerStep; r.exact {
		c.ChargeTime(steps)
	} else {
		c.Charge(steps)
	}
	return m.args, ""
}

// relayed is a field of errors that come from the host. The command has counted them in the
// statistics already, so the script does not.
const relayed = "ignore_error_stats_update"

// invoke is redis.call, or redis.pcall, which returns errors instead of raising them.
func (c call) invoke(raise bool) int {
	r := c.run()
	made, steps := r.Made, 0
	args, fault := c.arguments()
	v := resp.Err(fault)
	if fault == "" {
		if v, steps, fault = c.carryOut(args); fault != "" {
			c.RaiseBare(fault)
		}
		if r.stop != nil {
			r.askStop()
		}
	}
	r.replied = 0
	if v.Kind == resp.Simple && native.Discards(c.LState) { // it costs the same steps as a string, which needs no table
		v.Kind = resp.Bulk
	}
	l := r.value(v)
	if r.replied > keepBuffer {
		r.Arena.Disown()
	}
	// The arguments made no strings, and a command charges for those that it does not share.
	if r.copies {
		steps = r.replied
	}
	r.Made = made + min(steps, r.replied/native.BytesPerStep)
	c.Charge(0)
	if v.IsError() {
		l.(*lua.LTable).RawSetString(relayed, lua.LTrue)
		if raise {
			c.Error(l, 0)
		}
	}
	return c.results(l)
}

// carryOut has the host run a command, and returns the steps that a strict run was charged for it.
// A fault ends the script.
func (c call) carryOut(args [][]byte) (v resp.Value, steps int, fault string) {
	r := c.run()
	if !r.Strict() {
		v, _ = r.host.Call(args)
		return v, 0, ""
	}
	r.Give()
	before := r.Meter.Spent()
	v, ok := r.host.Call(args)
	r.Take()
	if !ok {
		r.Left = -1
		return v, 0, native.ErrBudget.Error()
	}
	return v, r.Meter.Spent() - before, ""
}

// payArguments pays for the copy of the strings among a command's n arguments, and returns the most bytes that all take.
func (c call) payArguments(n int) int {
	const numberBytes = 32
	size, numbers := 0, 0
	for i := 1; i <= n; i++ {
		if s, ok := c.Get(i).(lua.LString); ok {
			size += len(s) // cannot overflow: there are at most native.MaxStack
		} else {
			numbers++
		}
	}
	switch {
	case !c.Strict():
	case !c.run().exact:
		c.PayMade(size)
	case size >= 1<<6: // the same steps, but the copy is not among the script's strings
		c.Pending += cost.Made(size)
		c.ChargeTime(cost.Made(size))
	}
	return size + numbers*numberBytes
}

// oneString returns the only argument of a function that makes a reply. If that is wrong, it
// pushes an error reply.
func (c call) oneString() (string, bool) {
	s, ok := c.Get(1).(lua.LString)
	if !ok || c.GetTop() != 1 {
		c.Pay(native.StrictTableCost + native.TableCost)
		c.Push(field("err", lua.LString("ERR wrong number or type of arguments")))
		return "", false
	}
	return string(s), true
}

func redisErrorReply(c call) int {
	if s, ok := c.oneString(); ok {
		c.Pay(native.StrictTableCost + native.TableCost)
		c.PayMade(2 * len(s))
		c.Push(errorReply(s))
	}
	return 1
}

func redisStatusReply(c call) int {
	if s, ok := c.oneString(); ok {
		c.Pay(native.StrictTableCost + native.TableCost)
		c.Push(field("ok", lua.LString(s)))
	}
	return 1
}

func redisSHA1(c call) int {
	if c.GetTop() != 1 {
		c.redisError("wrong number of arguments")
	}
	s, _ := native.Text(c.Get(1))
	c.Charge(len(s) / 8)
	c.Pay(showCost + sumCost + cost.Made(len(s)))
	return c.results(lua.LString(Sum(s)))
}

// redisError raises an error of the redis library, which has no position.
func (c call) redisError(text string) { c.Error(field("err", lua.LString("ERR "+text)), 0) }

// worded chooses between an error's texts in Redis 7.2 and 8.8.
func (c call) worded(seven, eight string) string {
	if c.Redis8 {
		return eight
	}
	return seven
}

// redisLog only checks its arguments: the state machine does not log.
func redisLog(c call) int {
	if c.GetTop() < 2 {
		c.redisError("redis.log() requires two arguments or more.")
	}
	level, ok := c.Get(1).(lua.LNumber)
	if c.Redis8 {
		n, numeric := c.Number(c.Get(1))
		level, ok = lua.LNumber(math.Trunc(n)), numeric
	}
	if !ok {
		c.redisError("First argument must be a number (log level).")
	}
	if level < 0 || level > 3 {
		c.redisError(c.worded("Invalid debug level.", "Invalid log level."))
	}
	return 0
}

func redisSetResp(c call) int {
	if c.GetTop() != 1 {
		c.redisError("redis.setresp() requires one argument.")
	}
	version, _ := native.ToNumber(c.Get(1))
	if version != 2 && version != 3 {
		c.redisError("RESP version must be 2 or 3.")
	}
	c.run().resp3 = version == 3
	return 0
}

// redisSetRepl only checks its argument: everything a script does is replicated.
func redisSetRepl(c call) int {
	if c.GetTop() != 1 {
		c.redisError(c.worded("redis.set_repl() requires two arguments.", "redis.set_repl() requires one argument."))
	}
	if flags, _ := native.ToNumber(c.Get(1)); flags < 0 || flags > 3 {
		c.redisError("Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
	return 0
}

// An arityChecker is a Host that can tell whether a known command has the right number of arguments.
type arityChecker interface{ ArityOK(args [][]byte) bool }

func redisCheck(c call) int {
	args, fault := c.arguments()
	switch {
	case fault != "":
		c.Error(field("err", lua.LString(fault)), 0)
	case !c.run().host.Known(args):
		c.redisError("Invalid command passed to redis.acl_check_cmd()")
	}
	if host, ok := c.run().host.(arityChecker); ok && c.Redis8 && !host.ArityOK(args) {
		c.redisError("Wrong number of args for redis.acl_check_cmd()")
	}
	return c.results(lua.LBool(c.run().host.Allowed(args)))
}
