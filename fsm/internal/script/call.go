package script

import (
	"maps"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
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
	tx       *exec.Tx
	readOnly bool
	full     bool // the data exceeded maxmemory when the script began
	wrote    bool // the script has called a write
	pops     int  // unconfirmed, when it began
	ended    any  // the panic of a command, which ends the script, too
	takes    takes
}

// A callable is a command as scripts find it by name.
type callable struct {
	*exec.Command
	node  bool           // answered by the node itself, so not allowed in scripts
	needs *level.Feature // to be allowed in scripts; may be nil
}

// callables has each name in upper and lower case, which saves most calls a conversion.
var callables = map[string]callable{}

// shortcuts has the first name of callables for each shortcutOf. Hashing whole names took 3 % of a typical script's time.
// Each is in one piece, so that it costs one cache miss.
var shortcuts [1 << 11]namedCallable

type namedCallable struct {
	length uint8
	name   [39]byte
	callable
}

func shortcutOf(name []byte) int {
	n := len(name)
	return (((int(name[0])*31+int(name[n/4]))*31+int(name[n/2]))*31 + int(name[n-1]) + n<<7) % len(shortcuts)
}

func callableOf(name []byte) callable {
	if len(name) > 0 {
		if c := &shortcuts[shortcutOf(name)]; string(c.name[:c.length]) == string(name) {
			return c.callable
		}
	}
	found, ok := callables[string(name)]
	if !ok {
		found = callables[strings.ToUpper(string(name))]
	}
	return found
}

// IndexCallables must be called once, when all commands are registered.
func IndexCallables() {
	add := func(name string, c callable) { callables[name], callables[strings.ToLower(name)] = c, c }
	for _, row := range spec.All() {
		if strings.Contains(row.Name, "|") || row.Flags&spec.Internal != 0 {
			continue
		}
		if c := exec.Lookup(row.Name); c != nil {
			found := callable{Command: c}
			if row.Group == spec.Queue || c.Flags&(spec.Blocking|spec.MovableKeys) == spec.Blocking {
				found.needs = level.BlockingInScripts
			}
			add(row.Name, found)
		} else {
			add(row.Name, callable{Command: &exec.Command{Row: &spec.Row{Name: row.Name, Feature: row.Feature}}, node: true})
		}
	}
	for name, c := range scriptRows {
		add(name, callable{Command: c, needs: c.Feature})
	}
	add("MIGRATE", callable{Command: &exec.Command{Row: &spec.Row{Name: "MIGRATE"}}, node: true}) // of Redis, not of trivet
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(callables))) {
		c := &shortcuts[shortcutOf([]byte(name))]
		c.length, c.callable = uint8(copy(c.name[:], name)), callables[name]
	}
}

// find returns the command that a script calls, or nil, and the error if the script must
// not call it.
func (h *scriptHost) find(args [][]byte) (*exec.Command, *resp.Value) {
	if len(args[0]) > exec.MaxName {
		return nil, &errScriptName
	}
	found := callableOf(args[0])
	c := found.Command
	if c != nil && c.Flags&spec.Container != 0 && len(args) > 1 {
		if len(args[1]) > exec.MaxName {
			return nil, &errScriptName
		}
		c = exec.Lookup(c.Name + "|" + strings.ToUpper(string(args[1])))
	}
	switch {
	case found.node && !h.tx.Has(level.Replication) && (c.Name == "PSYNC" || c.Name == "REPLCONF"): // they had no row
		return nil, &errScriptName
	case found.node && h.tx.Has(c.Feature):
		return c, new(h.forbidden(args))
	case !h.tx.Has(found.needs):
		return c, &errInScript
	case c == nil || c.Flags&spec.Internal != 0 || !h.tx.Has(c.Feature):
		return nil, &errScriptName
	case !c.ArityOK(len(args)) || c.Flags&spec.Container != 0:
		return c, &errScriptArity
	case c.Flags&(spec.NoScript|spec.Local) != 0:
		return c, &errInScript
	case h.readOnly && c.Flags&spec.Read == 0:
		return c, &errInReadOnly
	}
	return c, nil
}

// admit is find with the checks that depend on the user and the data. Errors are pointers here, since copying
// empty values took 2 % of a typical script's time.
func (h *scriptHost) admit(args [][]byte) (*exec.Command, *resp.Value) {
	c, fail := h.find(args)
	if fail != nil {
		return c, fail
	}
	if h.tx.Dry && !c.RunsDry() {
		h.tx.AboutToChange()
	}
	if h.tx.User != nil {
		if denied := permit(h.tx, c, args); denied.IsError() {
			h.tx.AboutToChange() // for ACL LOG
			return c, new(denied)
		}
	}
	if h.refuses(c) {
		return c, &errs.OOM
	}
	if c.Group == "stream" && h.tx.Has(level.BlockingInScripts) && !h.tx.Has(level.Redis8ScriptCalls) && c.Waits(args) {
		return c, new(resp.Err("ERR " + string(args[0]) + " command is not allowed with BLOCK option from scripts"))
	}
	return c, nil
}

// Call runs a command for a script. If the command panics, at a limit or by a bug, the
// script has to end: the panic must not become a Lua error, which the script could catch.
// Below level 1 it did.
func (h *scriptHost) Call(args [][]byte) (v resp.Value, ok bool) {
	reads := h.tx.Reads
	defer func() {
		h.tx.Reads = reads
		if h.tx.Bounded() {
			if h.ended = recover(); h.ended != nil {
				v, ok = resp.Nil, false
			}
		}
	}()
	c, fail := h.admit(args)
	if fail != nil {
		exec.CountCall(h.tx.Calls, c, false, fail)
		return *fail, true
	}
	args[0] = append(args[0][:0], c.Name...)
	h.tx.Reads = c.Flags&spec.Read != 0
	return h.run(c, args), true
}

// run runs a command that the script may call, and accounts for what it has done.
func (h *scriptHost) run(c *exec.Command, args [][]byte) resp.Value {
	tx, allocated := h.tx, h.tx.Allocated()
	tx.Running(c.Row)
	if tx.Listed.To > 0 && !strings.HasPrefix(c.Name, "ZREMRANGE") {
		tx.Listed = exec.Listing{}
	}
	tx.LimitScriptPops(h.pops)
	v := tx.Call(c, args)
	exec.CountCall(tx.Calls, c, true, &v)
	tx.NoteReads(c, args)
	if tx.Write {
		if tx.Has(level.Permits) {
			tx.Took = h.takes.note(c, args, &v)
		}
		if tx.Judged() {
			tx.NoteActivity(c, args, &v)
		}
		tx.Settle(c, args)
		tx.CountStored(c.Row, args, allocated)
	}
	tx.EndCall(&v)
	return v
}

// refuses reports whether the memory is full and the command may grow the data. A script that has already
// written may go on, so that it is not stopped half way.
func (h *scriptHost) refuses(c *exec.Command) bool {
	if h.full && !h.wrote && c.Flags&spec.DenyOOM != 0 {
		return true
	}
	if c.Flags&spec.Write != 0 {
		h.wrote = true
		h.tx.Took = h.tx.Took || c.Takes() && !h.tx.Has(level.Permits)
		h.tx.Mixed = h.tx.Mixed || !c.Pops && c.Role != spec.RemovesMembers
	}
	return false
}

// Known reports whether the command exists, also if scripts must not call it.
func (h *scriptHost) Known(args [][]byte) bool {
	_, fail := h.find(args)
	return fail == nil || fail.Str != errScriptName.Str
}

// Allowed reports whether the user may call a command. Without limits on the user it is
// true for any command. Else, below level 4, it is false for those that scripts must not call.
func (h *scriptHost) Allowed(args [][]byte) bool {
	if h.tx.User == nil {
		return true
	}
	c, fail := h.find(args)
	if fail != nil {
		row := exec.DeclaredRow(h.tx, args)
		if row == nil || !h.tx.Has(level.Redis8Permissions) {
			return false
		}
		c = &exec.Command{Row: row}
	}
	why, _ := h.tx.User.Check(callOf(h.tx, c, args))
	return why == acl.Allowed || why == acl.DeniedPattern && h.tx.Has(level.ScriptPermissions)
}

// Seed returns a random number, the same one on all nodes.
func (h *scriptHost) Seed() uint64 { return uint64(h.tx.Random(1 << 31)) }
