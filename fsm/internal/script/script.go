package script

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/internal/script/cache"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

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
func runScript(tx *exec.Tx, p *lua.Program, keys, argv [][]byte, readOnly bool) resp.Value {
	if readOnly && p.Flagged && !p.ReadOnly {
		return errScriptWrites
	}
	full := !readOnly && !p.ReadOnly && !p.AllowOOM && tx.Full()
	if full && p.Flagged {
		return errs.OOM
	}
	chargeArguments(tx, keys, argv)
	return runLua(tx, keys, argv, readOnly || p.ReadOnly, full, func(m *lua.Machine, host lua.Host) resp.Value {
		return m.Run(p, host, keys, argv)
	})
}

// chargeArguments charges for copying a script's arguments.
func chargeArguments(tx *exec.Tx, lists ...[][]byte) {
	for _, list := range lists {
		tx.Charge(cost.Times(len(list), cost.Element) + cost.Read(limits.ArgBytes(list)))
	}
}

// runLua runs Lua code and charges the command for it. The code may change the database
// for its own calls. If full, it must not call commands that may grow the data.
//
// A panic of a command that the script called goes on behind the script, so that the
// whole command ends as it would without one.
func runLua(tx *exec.Tx, keys, argv [][]byte, readOnly, full bool, code func(*lua.Machine, lua.Host) resp.Value) (v resp.Value) {
	db, typed := tx.DB, tx.Typed
	defer func() { tx.DB, tx.Typed, tx.InScript = db, typed, false }()
	tx.Typed, tx.InScript = nil, true
	m := &tx.Store().Machine
	if !tx.Write {
		if m = tx.Machine; m == nil { // reads run concurrently
			m = new(lua.Machine)
		}
		m.Stop, m.Reused = tx.Stop, tx.Machine != nil
		defer func() { m.Stop = nil }()
	} else {
		m.Exclusive, m.Borrows = true, 0
		if least := len(tx.Large) / 8; least > 0 && slices.ContainsFunc(argv, func(arg []byte) bool { return len(arg) >= least && tx.InLarge(arg) }) {
			m.Borrows = least // a shorter one could keep much more than itself alive
		}
	}
	m.Redis8 = tx.Has(level.Redis8Scripts) // also for reads, which must see the same version
	defer func() {
		if m.Relayed {
			exec.UncountError(tx.Calls, v)
		}
	}()
	if !tx.Bounded() {
		return code(m, &scriptHost{tx: tx, readOnly: readOnly, full: full})
	}
	m.Meter, m.Deep, m.Unshared = &tx.Meter, tx.Has(level.DeepScripts), tx.Loads()
	m.Exact = tx.Has(level.MemoryShares)
	defer func() { m.Meter, m.Deep, m.Unshared, m.Exact = nil, false, false, false }()
	host := &scriptHost{tx: tx, readOnly: readOnly, full: full, pops: len(tx.Store().Deliveries.List)}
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

func eval(tx *exec.Tx, args [][]byte) resp.Value            { return evalSource(tx, args, false) }
func evalReadOnly(tx *exec.Tx, args [][]byte) resp.Value    { return evalSource(tx, args, true) }
func evalSHA(tx *exec.Tx, args [][]byte) resp.Value         { return evalCached(tx, args, false) }
func evalSHAReadOnly(tx *exec.Tx, args [][]byte) resp.Value { return evalCached(tx, args, true) }

func evalSource(tx *exec.Tx, args [][]byte, readOnly bool) resp.Value {
	keys, argv, fail := scriptArgs(args)
	if fail.IsError() {
		return fail
	}
	tx.Charge(cost.Made(len(args[1])))
	body := string(args[1])
	return evalBody(tx, lua.Sum(body), body, keys, argv, readOnly)
}

func evalCached(tx *exec.Tx, args [][]byte, readOnly bool) resp.Value {
	sha := strings.ToLower(string(args[1]))
	if len(sha) != lua.SumSize {
		return errNoScript
	}
	keys, argv, fail := scriptArgs(args)
	if fail.IsError() {
		return fail
	}
	body, ok := tx.Store().Scripts.Body(sha)
	if !ok {
		return errNoScript
	}
	return evalBody(tx, sha, body, keys, argv, readOnly)
}

// evalBody runs a script by its SHA1. Reads run concurrently, so they do not change the
// cache.
func evalBody(tx *exec.Tx, sha, body string, keys, argv [][]byte, readOnly bool) resp.Value {
	var p *lua.Program
	var err error
	if tx.Dry && !tx.Store().Scripts.Compiled(sha) {
		tx.AboutToChange()
	}
	chargeCompile(tx, sha, body)
	if tx.Dry || readOnly && (!tx.Write || !tx.Has(level.KeptScripts)) {
		p, err = tx.Store().Scripts.Compile(sha, body, scriptForm(tx))
	} else {
		tx.Allocate(keyspace.UndoBytes + keyspace.CopyBytes)
		p, err = tx.Store().Scripts.Remember(&tx.Store().Keys.Undo, sha, body, false, scriptForm(tx), tx.Store().Level)
	}
	if err != nil {
		return resp.Err(err.Error())
	}
	return runScript(tx, p, keys, argv, readOnly)
}

// chargeCompile charges for compiling a script that is not in the cache. It must not
// depend on whether this node has the program already.
func chargeCompile(tx *exec.Tx, sha, body string) {
	if _, ok := tx.Store().Scripts.Body(sha); !ok {
		tx.ChargeAtOnce(lua.CompileCost(body))
		tx.Charge(tx.Store().Scripts.ForgetSteps(tx.Store().Level))
		if tx.Write {
			tx.Allocate(cache.CodeBytes(body))
		}
	}
}

func scriptLoad(tx *exec.Tx, args [][]byte) resp.Value {
	tx.Charge(cost.Made(len(args[2])))
	body := string(args[2])
	sha := lua.Sum(body)
	if tx.Bounded() && !tx.Has(level.KeptScripts) && tx.Full() {
		return errs.OOM
	}
	chargeCompile(tx, sha, body)
	if fail := tx.Store().Scripts.Load(&tx.Store().Keys.Undo, sha, body, scriptForm(tx), tx.Store().Level); fail.IsError() {
		return fail
	}
	return resp.Str(sha)
}

// scriptKeep is for the node, from level 4 on: it caches a script that has run as a read.
func scriptKeep(tx *exec.Tx, args [][]byte) resp.Value {
	tx.Charge(cost.Made(len(args[1])))
	body := string(args[1])
	sha := lua.Sum(body)
	chargeCompile(tx, sha, body)
	if _, err := tx.Store().Scripts.Remember(&tx.Store().Keys.Undo, sha, body, false, scriptForm(tx), tx.Store().Level); err != nil {
		return resp.Err(err.Error())
	}
	return resp.OK
}

func scriptExists(tx *exec.Tx, args [][]byte) resp.Value {
	tx.Charge(cost.Times(len(args), cost.Lookup))
	found := resp.List()
	for _, sha := range args[2:] {
		_, ok := tx.Store().Scripts.Body(strings.ToLower(string(sha)))
		found.Elems = append(found.Elems, exec.Bool(ok))
	}
	return found
}

func scriptShow(tx *exec.Tx, args [][]byte) resp.Value {
	body, ok := tx.Store().Scripts.Body(strings.ToLower(string(args[2])))
	if !ok {
		return errNoScript
	}
	tx.ChargeReply(1, len(body))
	return resp.Str(body)
}

// scriptReads is for the node: it takes the name of a command and its first argument.
func scriptReads(tx *exec.Tx, args [][]byte) resp.Value {
	what := string(args[2])
	switch string(args[1]) {
	case "FCALL":
		f, ok := tx.Store().Functions.Find(what)
		return exec.Bool(ok && f.Flags&lua.NoWrites != 0)
	case "EVALSHA":
		what, _ = tx.Store().Scripts.Body(strings.ToLower(what))
	}
	return exec.Bool(lua.Reads(what))
}

func scriptFlush(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args) > 3 || len(args) == 3 && !resp.Is(args[2], "SYNC") && !resp.Is(args[2], "ASYNC") {
		return errScriptFlush
	}
	old := tx.Store().Scripts
	tx.Store().Keys.Undo.OnUndo(func() { tx.Store().Scripts = old })
	tx.Store().Scripts = cache.Scripts{}
	return resp.OK
}

func scriptForm(tx *exec.Tx) lua.Form { return cache.FormAt(tx.Store().Level, tx.Bounded()) }
