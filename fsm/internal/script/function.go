package script

import (
	"errors"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/payload"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/internal/script/cache"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

var (
	errNoFunction    = resp.Err("ERR Function not found")
	errNoLibrary     = resp.Err("ERR Library not found")
	errFunctionKeys  = resp.Err("ERR Bad number of keys provided")
	errFunctionFlush = resp.Err("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
	errRestorePolicy = resp.Err("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
	errDumpKind      = resp.Err("ERR given type is not a function")
	errDumpBroken    = resp.Err("ERR failed loading functions payload")
	errLibrariesFull = spec.ErrorID("libraries-full").Reply()
)

const (
	libraryValues   = 12       // in the description of a library or a function
	maxLibraryBytes = 64 << 20 // of the code in one FUNCTION RESTORE
)

func fcall(tx *exec.Tx, args [][]byte) resp.Value         { return callFunction(tx, args, false) }
func fcallReadOnly(tx *exec.Tx, args [][]byte) resp.Value { return callFunction(tx, args, true) }

// callFunction runs a function of a library. One that is registered with no-writes is held to
// that, also by FCALL.
func callFunction(tx *exec.Tx, args [][]byte, readOnly bool) resp.Value {
	f, ok := tx.Store().Functions.Find(string(args[1]))
	if !ok {
		return errNoFunction
	}
	keys, argv, fail := scriptArgs(args)
	switch noWrites := f.Flags&lua.NoWrites != 0; {
	case fail.Str == errs.NotInteger.Str:
		return errFunctionKeys
	case fail.IsError():
		return fail
	case readOnly && !noWrites:
		return errScriptWrites
	default:
		readOnly = noWrites
	}
	full := !readOnly && f.Flags&lua.AllowOOM == 0 && tx.Full()
	if full {
		return errs.OOM
	}
	chargeArguments(tx, keys, argv)
	if tx.Write { // reads run concurrently
		if err := f.Library.Prepare(tx.Bounded()); err != nil {
			return resp.Err(err.Error())
		}
	}
	return runLua(tx, keys, argv, readOnly, full, func(m *lua.Machine, host lua.Host) resp.Value {
		return m.Call(f.Library, f.Function, host, keys, argv)
	})
}

// functionLoad takes options in args[2:]; the last argument is the code.
func functionLoad(tx *exec.Tx, args [][]byte) resp.Value {
	replace := false
	last := len(args) - 1
	for _, option := range args[2:last] {
		if !resp.Is(option, "REPLACE") {
			return resp.Err("ERR Unknown option given: " + string(option[:min(len(option), exec.MaxName)]))
		}
		replace = true
	}
	chargeAllFunctions(tx)
	l, err := loadLibrary(tx, string(args[last]))
	if err != nil {
		return resp.Err(err.Error())
	}
	if !replace && tx.Store().Functions.Library(l.Name) != nil {
		return resp.Err("ERR Library '" + l.Name + "' already exists")
	}
	if fail := installLibraries(tx, &tx.Store().Functions, replace, l); fail.IsError() {
		return fail
	}
	return resp.Str(l.Name)
}

func functionDelete(tx *exec.Tx, args [][]byte) resp.Value {
	l := tx.Store().Functions.Library(string(args[2]))
	if l == nil {
		return errNoLibrary
	}
	chargeAllFunctions(tx)
	chargeIndexing(tx, l)
	tx.Store().Functions = tx.Store().Functions.Clone()
	tx.Store().Functions.Remove(l)
	return resp.OK
}

func functionFlush(tx *exec.Tx, args [][]byte) resp.Value {
	switch {
	case len(args) > 3:
		return errFunctionSyntax(tx, "FLUSH", args)
	case len(args) == 3 && !resp.Is(args[2], "SYNC") && !resp.Is(args[2], "ASYNC"):
		return errFunctionFlush
	}
	tx.Store().Functions = cache.Libraries{}
	return resp.OK
}

// functionList takes [LIBRARYNAME pattern] [WITHCODE] in any order, each at most once.
func functionList(tx *exec.Tx, args [][]byte) resp.Value {
	var pattern *string
	withCode := false
	for i := 2; i < len(args); i++ {
		switch {
		case !withCode && resp.Is(args[i], "WITHCODE"):
			withCode = true
		case pattern == nil && resp.Is(args[i], "LIBRARYNAME"):
			if i++; i >= len(args) {
				return resp.Err("ERR library name argument was not given")
			}
			lower := strings.ToLower(string(args[i]))
			pattern = &lower
		default:
			return resp.Err("ERR Unknown argument " + string(args[i][:min(len(args[i]), exec.MaxName)]))
		}
	}
	found := resp.List()
	for l := range tx.Store().Functions.All {
		tx.ChargeReply(libraryValues*(1+len(l.Functions)), cache.LibraryBytes(l)-cache.CodePerByte*len(l.Code))
		if withCode {
			tx.ChargeReply(1, len(l.Code))
		}
		if pattern == nil || tx.Matches(*pattern, strings.ToLower(l.Name)) {
			found.Elems = append(found.Elems, describeLibrary(l, withCode))
		}
	}
	return found
}

func describeLibrary(l *lua.Library, withCode bool) resp.Value {
	list := resp.List()
	for _, f := range l.Functions {
		about, flags := resp.Nil, resp.Value{Kind: resp.Set}
		if f.Described {
			about = resp.Str(f.Description)
		}
		for _, name := range f.Flags.Names() {
			flags.Elems = append(flags.Elems, resp.Status(name))
		}
		list.Elems = append(list.Elems, resp.Dict(resp.Str("name"), resp.Str(f.Name),
			resp.Str("description"), about, resp.Str("flags"), flags))
	}
	d := resp.Dict(resp.Str("library_name"), resp.Str(l.Name), resp.Str("engine"), resp.Str("LUA"),
		resp.Str("functions"), list)
	if withCode {
		d.Elems = append(d.Elems, resp.Str("library_code"), resp.Str(l.Code))
	}
	return d
}

// functionCounts replies with the numbers of libraries and functions and their size in
// bytes, then the number of cached scripts and their size.
func functionCounts(tx *exec.Tx, _ [][]byte) resp.Value {
	counts := []resp.Value{resp.Int(int64(tx.Store().Functions.ByName.Len())), resp.Int(int64(tx.Store().Functions.FunctionCount))}
	if known := &tx.Store().Scripts; tx.Has(level.ScriptInspection) {
		counts = append(counts, resp.Int(int64(tx.Store().Functions.Bytes)), resp.Int(int64(known.Len())), resp.Int(int64(known.Bytes)))
	}
	return resp.List(counts...)
}

// errFunctionSyntax names the subcommand as the client wrote it, or below level 3 by
// name.
func errFunctionSyntax(tx *exec.Tx, name string, args [][]byte) resp.Value {
	if !tx.Has(level.Redis72Errors) {
		return errs.SubcommandArgs("FUNCTION", []byte(name))
	}
	return errs.SubcommandArgs("FUNCTION", args[1])
}

func functionDump(tx *exec.Tx, _ [][]byte) resp.Value {
	var code []string
	for l := range tx.Store().Functions.All {
		tx.Charge(cost.Made(2 * len(l.Code)))
		code = append(code, l.Code)
	}
	return resp.Str(string(rdb.AppendLibraries(nil, code)))
}

// functionRestore takes a payload [FLUSH | APPEND | REPLACE].
func functionRestore(tx *exec.Tx, args [][]byte) resp.Value {
	policy := "APPEND"
	if len(args) > 4 {
		return errFunctionSyntax(tx, "RESTORE", args)
	}
	if len(args) == 4 {
		policy = strings.ToUpper(string(args[3][:min(len(args[3]), exec.MaxName)]))
	}
	if policy != "FLUSH" && policy != "APPEND" && policy != "REPLACE" {
		return errRestorePolicy
	}
	tx.Charge(cost.Made(len(args[2])))
	codes, fail := parseFunctionDump(tx, args[2])
	if fail.IsError() {
		return fail
	}
	chargeAllFunctions(tx)
	var more []*lua.Library
	for _, code := range codes {
		l, err := loadLibrary(tx, code)
		if err != nil {
			return resp.Err(err.Error())
		}
		more = append(more, l)
	}
	base := &tx.Store().Functions
	if policy == "FLUSH" {
		base = &cache.Libraries{}
	}
	if fail := installLibraries(tx, base, policy == "REPLACE", more...); fail.IsError() {
		return fail
	}
	return resp.OK
}

// parseFunctionDump returns the code of each library.
func parseFunctionDump(tx *exec.Tx, b []byte) (codes []string, fail resp.Value) {
	parse := rdb.ParseLibraries
	if tx.Has(level.NewerDumps) {
		parse = rdb.ParseNewerLibraries
	}
	codes, err := parse(b, maxLibraryBytes)
	switch {
	case errors.Is(err, rdb.ErrChecksum):
		return nil, payload.ErrChecksum
	case errors.Is(err, rdb.ErrOpcode):
		return nil, errDumpKind
	case err != nil:
		return nil, errDumpBroken
	}
	return codes, resp.Nil
}

// installLibraries adds all of the libraries to those of base, or none, and makes the result the
// state's. It must not grow beyond MaxBytes.
func installLibraries(tx *exec.Tx, base *cache.Libraries, replace bool, more ...*lua.Library) (fail resp.Value) {
	next := base.Clone()
	for _, l := range more {
		if old := next.Library(l.Name); replace && old != nil {
			chargeIndexing(tx, old)
			next.Remove(old)
		}
	}
	for _, l := range more {
		chargeIndexing(tx, l)
		if fail := next.Add(l); fail.IsError() {
			return fail
		}
	}
	if tx.Bounded() && next.Bytes > max(cache.MaxBytes, tx.Store().Functions.Bytes) {
		return errLibrariesFull
	}
	tx.Store().Functions = next
	return resp.Nil
}

// chargeIndexing charges for adding or removing a library, from level 4 on.
func chargeIndexing(tx *exec.Tx, l *lua.Library) {
	const pathBytes = 4 << 10 // of the nodes that are copied for one name
	if tx.Has(level.CheapCode) {
		tx.Charge(cost.Times(1+len(l.Functions), cost.Made(pathBytes)))
	}
}

// chargeAllFunctions is what any change of the libraries is charged below level 4.
func chargeAllFunctions(tx *exec.Tx) {
	if !tx.Has(level.CheapCode) {
		tx.Charge(cost.Times(tx.Store().Functions.Functions.Len(), cost.Insert))
	}
}

// loadLibrary compiles a library and runs its code, and charges the command for both.
func loadLibrary(tx *exec.Tx, code string) (*lua.Library, error) {
	m := &tx.Store().Machine
	m.Redis8 = tx.Has(level.Redis8Scripts)
	if !tx.Bounded() {
		return m.Load(code)
	}
	tx.ChargeAtOnce(lua.CompileCost(code))
	defer func() { m.Meter = nil }()
	if !tx.Meter.Renews() {
		m.Meter = &tx.Meter
		return m.Load(code)
	}
	own := cost.New(cost.Limit) // the code has a small limit of its own, as in reloadLibrary
	m.Meter = &own
	l, err := m.Load(code)
	tx.Charge(own.Spent())
	return l, err
}

func asLibraries(tx *exec.Tx, _ [][]byte, _ resp.Value) {
	tx.Propagate("FUNCTION", "FLUSH")
	for l := range tx.Store().Functions.All {
		tx.Propagate("FUNCTION", "LOAD", l.Code)
	}
}
