package fsm

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// Errors of scripts and of the commands that they call.
var (
	errNegativeKeys = resp.Err("ERR Number of keys can't be negative")
	errNoScript     = resp.Err("NOSCRIPT No matching script. Please use EVAL.")
	errScriptFlush  = resp.Err("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
	errScriptWrites = resp.Err("ERR Can not execute a script with write flag using *_ro command.")
	errInScript     = resp.Err("ERR This Redis command is not allowed from script")
	errInReadOnly   = resp.Err("ERR Write commands are not allowed from read-only scripts.")
	errScriptName   = resp.Err("ERR Unknown Redis command called from script")
	errScriptArity  = resp.Err("ERR Wrong number of args calling Redis command from script")
)

// A scriptHost runs the commands that a script calls.
type scriptHost struct {
	tx       *Tx
	readOnly bool
	full     bool // the data exceeded maxmemory when the script began
	wrote    bool // the script has called a write
	ended    any  // the panic of a command, which ends the script, too
}

// scriptRows are commands that a node answers itself, except in scripts. There the reply
// must be the same on all nodes.
var scriptRows = map[string]*Command{
	"PING":    {Row: &spec.Row{Name: "PING", Arity: -1, Flags: spec.Read}, Run: scriptPing},
	"ECHO":    {Row: &spec.Row{Name: "ECHO", Arity: 2, Flags: spec.Read}, Run: func(_ *Tx, args [][]byte) resp.Value { return resp.Str(string(args[1])) }},
	"TIME":    {Row: &spec.Row{Name: "TIME", Arity: 1, Flags: spec.Read}, Run: scriptTime},
	"SELECT":  {Row: &spec.Row{Name: "SELECT", Arity: 2, Flags: spec.Read}, Run: scriptSelect},
	"WAIT":    {Row: &spec.Row{Name: "WAIT", Arity: 3, Flags: spec.Read, Feature: level.BlockingInScripts}, Run: scriptWait},
	"WAITAOF": {Row: &spec.Row{Name: "WAITAOF", Arity: 4, Flags: spec.Read, Feature: level.Redis8ScriptCalls}, Run: scriptWaitAOF},
}

// A callable is a command as scripts find it by name.
type callable struct {
	*Command
	node  bool     // answered by the node itself, so not allowed in scripts
	needs *Feature // to be allowed in scripts; may be nil
}

// callables has each name in upper and lower case, which saves most calls a conversion.
var callables = map[string]callable{}

func init() {
	add := func(name string, c callable) { callables[name], callables[strings.ToLower(name)] = c, c }
	for _, row := range spec.All() {
		if strings.Contains(row.Name, "|") || row.Flags&spec.Internal != 0 {
			continue
		}
		if c := Lookup(row.Name); c != nil {
			found := callable{Command: c}
			if row.Group == spec.Queue || c.blocker != nil && c.Flags&spec.MovableKeys == 0 {
				found.needs = level.BlockingInScripts
			}
			add(row.Name, found)
		} else {
			add(row.Name, callable{Command: &Command{Row: &spec.Row{Name: row.Name, Feature: row.Feature}}, node: true})
		}
	}
	for name, c := range scriptRows {
		add(name, callable{Command: c, needs: c.Feature})
	}
	add("MIGRATE", callable{Command: &Command{Row: &spec.Row{Name: "MIGRATE"}}, node: true}) // of Redis, not of trivet
	lateTable = table
}

// lateTable is table, for the commands in it: that would be an initialization cycle.
var lateTable map[string]*Command

// findRow is their Lookup.
func findRow(name string) *Command { return lateTable[name] }

// maxCommandName bounds the names that are converted to upper case, in bytes.
const maxCommandName = 64

// find returns the command that a script calls, or nil, and the error if the script must
// not call it.
func (h *scriptHost) find(args [][]byte) (*Command, resp.Value) {
	if len(args[0]) > maxCommandName {
		return nil, errScriptName
	}
	found, ok := callables[string(args[0])]
	if !ok {
		found = callables[strings.ToUpper(string(args[0]))]
	}
	c := found.Command
	if c != nil && c.Flags&spec.Container != 0 && len(args) > 1 {
		if len(args[1]) > maxCommandName {
			return nil, errScriptName
		}
		c = findRow(c.Name + "|" + strings.ToUpper(string(args[1])))
	}
	switch {
	case found.node && !h.tx.Has(level.Replication) && (c.Name == "PSYNC" || c.Name == "REPLCONF"): // they had no row
		return nil, errScriptName
	case found.node && h.tx.Has(c.Feature):
		return c, h.forbidden(args)
	case !h.tx.Has(found.needs):
		return c, errInScript
	case c == nil || c.Flags&spec.Internal != 0 || !h.tx.Has(c.Feature):
		return nil, errScriptName
	case !c.ArityOK(len(args)) || c.Flags&spec.Container != 0:
		return c, errScriptArity
	case c.Flags&(spec.NoScript|spec.Local) != 0:
		return c, errInScript
	case h.readOnly && c.Flags&spec.Read == 0:
		return c, errInReadOnly
	}
	return c, resp.Nil
}

// Call runs a command for a script. If the command panics, at a limit or by a bug, the
// script has to end: the panic must not become a Lua error, which the script could catch.
// Below level 1 it did.
func (h *scriptHost) Call(args [][]byte) (v resp.Value, ok bool) {
	reads := h.tx.reads
	defer func() {
		h.tx.reads = reads
		if h.tx.Bounded() {
			if h.ended = recover(); h.ended != nil {
				v, ok = resp.Nil, false
			}
		}
	}()
	c, fail := h.find(args)
	if !fail.IsError() {
		fail = h.tx.permit(c, args)
	}
	if !fail.IsError() {
		fail = h.refuse(c)
	}
	if !fail.IsError() && c.Group == "stream" && h.tx.Has(level.BlockingInScripts) && !h.tx.Has(level.Redis8ScriptCalls) && Waits(c, args) {
		fail = resp.Err("ERR " + string(args[0]) + " command is not allowed with BLOCK option from scripts")
	}
	if fail.IsError() {
		h.tx.calls.note(c, false, fail)
		return fail, true
	}
	args[0] = append(args[0][:0], c.Name...)
	h.tx.reads = c.Flags&spec.Read != 0
	return h.run(c, args), true
}

// run runs a command that the script may call, and accounts for what it has done.
func (h *scriptHost) run(c *Command, args [][]byte) resp.Value {
	tx, allocated := h.tx, h.tx.Allocated()
	tx.Running(c.Row)
	v := tx.call(c, args)
	tx.calls.note(c, true, v)
	tx.noteReads(c, args)
	if tx.Write {
		if tx.st.shortage.Active() {
			tx.activity.Add(tx.st.keys.Changes(), c.Row, args, &v)
		}
		tx.st.measure()
		tx.CountStored(c.Row, args, allocated)
		tx.st.keys.EvictLoaded()
	}
	tx.EndCall(&v)
	return v
}

// refuse returns the OOM error if the command may grow the data. A script that has already
// written may go on, so that it is not stopped half way.
func (h *scriptHost) refuse(c *Command) resp.Value {
	if h.full && !h.wrote && c.Flags&spec.DenyOOM != 0 {
		return errs.OOM
	}
	if c.Flags&spec.Write != 0 {
		h.wrote = true
		h.tx.mixed = h.tx.mixed || !removes(c)
	}
	return resp.Nil
}

// Known reports whether the command exists, also if scripts must not call it.
func (h *scriptHost) Known(args [][]byte) bool {
	_, fail := h.find(args)
	return fail.Str != errScriptName.Str
}

// Allowed reports whether the user may call a command. Without limits on the user it is
// true for any command. Else, below level 4, it is false for those that scripts must not call.
func (h *scriptHost) Allowed(args [][]byte) bool {
	if h.tx.user == nil {
		return true
	}
	c, fail := h.find(args)
	if fail.IsError() {
		row := h.tx.declaredRow(args)
		if row == nil || !h.tx.Has(level.Redis8Permissions) {
			return false
		}
		c = &Command{Row: row}
	}
	why, _ := h.tx.user.Check(h.tx.callOf(c, args))
	return why == acl.Allowed || why == acl.DeniedPattern && h.tx.Has(level.ScriptPermissions)
}

// Seed returns a random number, the same one on all nodes.
func (h *scriptHost) Seed() uint64 { return uint64(h.tx.random(1 << 31)) }

func scriptPing(_ *Tx, args [][]byte) resp.Value {
	switch len(args) {
	case 1:
		return resp.Status("PONG")
	case 2:
		return resp.Str(string(args[1]))
	}
	return errs.Arity("ping")
}

// scriptTime returns the entry's time, which does not change while a script runs.
func scriptTime(tx *Tx, _ [][]byte) resp.Value {
	return resp.Strs(num.Format(tx.now/1000), num.Format(tx.now%1000*1000))
}

// scriptSelect changes the database until the script ends.
func scriptSelect(tx *Tx, args [][]byte) resp.Value {
	tooLarge := errs.DBIndex
	if tx.Has(level.Redis8ScriptCalls) {
		tooLarge = errs.Int32
	}
	db, fail := parseDB(args[1], errs.NotInteger, tooLarge)
	if fail.IsError() {
		return fail
	}
	tx.db = db
	return resp.OK
}

// Calls count the commands that scripts have called, for the statistics of the node whose
// clients ran them. They are not replicated. The zero Calls is empty.
type Calls struct {
	Commands map[*Command]*CallCount
	Errors   map[string]uint64 // by first word, without those that a script returned to its client
}

// A CallCount has the calls of one command.
type CallCount struct {
	Run      uint64
	Failed   uint64 // how many of Run returned an error
	Rejected uint64 // not run, for example for lack of permission
}

// Count sets the origin whose scripts' calls are counted.
func (s *State) Count(own Origin) { s.own = own }

// TakeCalls returns the calls since it was last called.
func (s *State) TakeCalls() Calls {
	c := s.calls
	s.calls = Calls{}
	return c
}

// note counts a call and its reply. Command is nil if there is none of that name.
func (c *Calls) note(command *Command, ran bool, v resp.Value) {
	if c == nil {
		return
	}
	if c.Commands == nil {
		c.Commands, c.Errors = map[*Command]*CallCount{}, map[string]uint64{}
	}
	if v.IsError() {
		c.Errors[codeOf(v)]++
	}
	if command == nil {
		return
	}
	n := c.Commands[command]
	if n == nil {
		n = &CallCount{}
		c.Commands[command] = n
	}
	switch {
	case !ran:
		n.Rejected++
	case v.IsError():
		n.Failed++
		fallthrough
	default:
		n.Run++
	}
}

// passOn uncounts an error that a script returns to its client, since the node counts that
// reply itself.
func (c *Calls) passOn(v resp.Value) {
	if code := codeOf(v); c != nil && c.Errors[code] > 0 {
		c.Errors[code]--
	}
}

// codeOf returns the first word of an error, such as WRONGTYPE.
func codeOf(v resp.Value) string {
	code, _, _ := strings.Cut(v.Str, " ")
	return code
}
