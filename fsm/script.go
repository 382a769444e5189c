package fsm

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/script/cache"
	"github.com/trivetdb/trivet/fsm/lua"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

var scriptCode = code{
	"EVAL":          eval,
	"EVALSHA":       evalSHA,
	"EVAL_RO":       evalReadOnly,
	"EVALSHA_RO":    evalSHAReadOnly,
	"SCRIPT|LOAD":   scriptLoad,
	"SCRIPT|EXISTS": scriptExists,
	"SCRIPT|FLUSH":  scriptFlush,
	"SCRIPT|SHOW":   scriptShow,
	"SCRIPT|READS":  scriptReads,
	"SCRIPT|KEEP":   scriptKeep,
}

// scriptArgs parses: script numkeys key [key ...] arg [arg ...].
func scriptArgs(args [][]byte) (keys, argv [][]byte, fail resp.Value) {
	n, ok := num.Parse(args[2])
	rest := args[3:]
	switch {
	case !ok:
		return nil, nil, errs.NotInteger
	case n > int64(len(rest)):
		return nil, nil, errs.ManyKeys
	case n < 0:
		return nil, nil, errNegativeKeys
	}
	return rest[:n], rest[n:], resp.Nil
}

// runScript runs a script. What it wrote before an error stays, as in Redis.
func (tx *Tx) runScript(p *lua.Program, keys, argv [][]byte, readOnly bool) resp.Value {
	if readOnly && p.Flagged && !p.ReadOnly {
		return errScriptWrites
	}
	full := !readOnly && !p.ReadOnly && !p.AllowOOM && tx.full()
	if full && p.Flagged {
		return errs.OOM
	}
	tx.chargeArguments(keys, argv)
	return tx.runLua(keys, argv, readOnly || p.ReadOnly, full, func(m *lua.Machine, host lua.Host) resp.Value {
		return m.Run(p, host, keys, argv)
	})
}

// chargeArguments charges for copying a script's arguments.
func (tx *Tx) chargeArguments(lists ...[][]byte) {
	for _, list := range lists {
		tx.Charge(cost.Times(len(list), cost.Element) + cost.Read(limits.ArgBytes(list)))
	}
}

// runLua runs Lua code and charges the command for it. The code may change the database
// for its own calls. If full, it must not call commands that may grow the data.
//
// A panic of a command that the script called goes on behind the script, so that the
// whole command ends as it would without one.
func (tx *Tx) runLua(keys, argv [][]byte, readOnly, full bool, code func(*lua.Machine, lua.Host) resp.Value) (v resp.Value) {
	db, typed := tx.db, tx.typed
	defer func() { tx.db, tx.typed, tx.InScript = db, typed, false }()
	tx.typed, tx.InScript = nil, true
	m := &lua.Machine{Stop: tx.stop} // reads run concurrently
	if tx.Write {
		m = &tx.st.machine
		m.Exclusive = true
	}
	m.Redis8 = tx.Has(level.Redis8Scripts) // also for reads, which must see the same version
	defer func() {
		if m.Relayed {
			tx.calls.passOn(v)
		}
	}()
	if !tx.Bounded() {
		return code(m, &scriptHost{tx: tx, readOnly: readOnly, full: full})
	}
	m.Meter, m.Deep, m.Unshared = &tx.Meter, tx.Has(level.DeepScripts), tx.Loads()
	defer func() { m.Meter, m.Deep, m.Unshared = nil, false, false }()
	host := &scriptHost{tx: tx, readOnly: readOnly, full: full}
	outer := tx.BeginScript(m, keys, argv)
	v = code(m, host)
	tx.InScript = false
	tx.EndScript(outer)
	if host.ended != nil { // the panic of a command that the script called
		panic(host.ended)
	}
	tx.CheckScript(v)
	values, bytes := limits.SizeOf(&v)
	tx.ChargeReply(values, bytes)
	return v
}

func eval(tx *Tx, args [][]byte) resp.Value            { return tx.eval(args, false) }
func evalReadOnly(tx *Tx, args [][]byte) resp.Value    { return tx.eval(args, true) }
func evalSHA(tx *Tx, args [][]byte) resp.Value         { return tx.evalSHA(args, false) }
func evalSHAReadOnly(tx *Tx, args [][]byte) resp.Value { return tx.evalSHA(args, true) }

func (tx *Tx) eval(args [][]byte, readOnly bool) resp.Value {
	keys, argv, fail := scriptArgs(args)
	if fail.IsError() {
		return fail
	}
	tx.Charge(cost.Made(len(args[1])))
	body := string(args[1])
	return tx.evalBody(lua.Sum(body), body, keys, argv, readOnly)
}

func (tx *Tx) evalSHA(args [][]byte, readOnly bool) resp.Value {
	sha := strings.ToLower(string(args[1]))
	if len(sha) != lua.SumSize {
		return errNoScript
	}
	keys, argv, fail := scriptArgs(args)
	if fail.IsError() {
		return fail
	}
	body, ok := tx.st.scripts.Body(sha)
	if !ok {
		return errNoScript
	}
	return tx.evalBody(sha, body, keys, argv, readOnly)
}

// evalBody runs a script by its SHA1. Reads run concurrently, so they do not change the
// cache.
func (tx *Tx) evalBody(sha, body string, keys, argv [][]byte, readOnly bool) resp.Value {
	var p *lua.Program
	var err error
	tx.chargeCompile(sha, body)
	if readOnly && (!tx.Write || !tx.Has(level.KeptScripts)) {
		p, err = tx.st.scripts.Compile(sha, body, tx.scriptForm())
	} else {
		tx.Allocate(keyspace.UndoBytes + keyspace.CopyBytes)
		p, err = tx.st.scripts.Remember(&tx.st.keys.Undo, sha, body, false, tx.scriptForm())
	}
	if err != nil {
		return resp.Err(err.Error())
	}
	return tx.runScript(p, keys, argv, readOnly)
}

// chargeCompile charges for compiling a script that is not in the cache. It must not
// depend on whether this node has the program already.
func (tx *Tx) chargeCompile(sha, body string) {
	if _, ok := tx.st.scripts.Body(sha); !ok {
		tx.ChargeAtOnce(lua.CompileCost(body))
		tx.Charge(tx.st.scripts.ForgetSteps(tx.st.level))
		if tx.Write {
			tx.Allocate(cache.CodeBytes(body))
		}
	}
}

func scriptLoad(tx *Tx, args [][]byte) resp.Value {
	tx.Charge(cost.Made(len(args[2])))
	body := string(args[2])
	sha := lua.Sum(body)
	if tx.Bounded() && !tx.Has(level.KeptScripts) && tx.full() {
		return errs.OOM
	}
	tx.chargeCompile(sha, body)
	if fail := tx.st.scripts.Load(&tx.st.keys.Undo, sha, body, tx.scriptForm()); fail.IsError() {
		return fail
	}
	return resp.Str(sha)
}

// scriptKeep is for the node, from level 4 on: it caches a script that has run as a read.
func scriptKeep(tx *Tx, args [][]byte) resp.Value {
	tx.Charge(cost.Made(len(args[1])))
	body := string(args[1])
	sha := lua.Sum(body)
	tx.chargeCompile(sha, body)
	if _, err := tx.st.scripts.Remember(&tx.st.keys.Undo, sha, body, false, tx.scriptForm()); err != nil {
		return resp.Err(err.Error())
	}
	return resp.OK
}

func scriptExists(tx *Tx, args [][]byte) resp.Value {
	tx.Charge(cost.Times(len(args), cost.Lookup))
	found := resp.List()
	for _, sha := range args[2:] {
		n := int64(0)
		if _, ok := tx.st.scripts.Body(strings.ToLower(string(sha))); ok {
			n = 1
		}
		found.Elems = append(found.Elems, resp.Int(n))
	}
	return found
}

func scriptShow(tx *Tx, args [][]byte) resp.Value {
	body, ok := tx.st.scripts.Body(strings.ToLower(string(args[2])))
	if !ok {
		return errNoScript
	}
	tx.ChargeReply(1, len(body))
	return resp.Str(body)
}

// scriptReads is for the node: it takes the name of a command and its first argument.
func scriptReads(tx *Tx, args [][]byte) resp.Value {
	what := string(args[2])
	switch string(args[1]) {
	case "FCALL":
		f, ok := tx.st.functions.Find(what)
		return truth(ok && f.Flags&lua.NoWrites != 0)
	case "EVALSHA":
		what, _ = tx.st.scripts.Body(strings.ToLower(what))
	}
	return truth(lua.Reads(what))
}

func scriptFlush(tx *Tx, args [][]byte) resp.Value {
	if len(args) > 3 || len(args) == 3 && !resp.Is(args[2], "SYNC") && !resp.Is(args[2], "ASYNC") {
		return errScriptFlush
	}
	old := tx.st.scripts
	tx.st.keys.Undo.OnUndo(func() { tx.st.scripts = old })
	tx.st.scripts = cache.Scripts{}
	return resp.OK
}

func (tx *Tx) scriptForm() lua.Form { return cache.FormAt(tx.st.level, tx.Bounded()) }
