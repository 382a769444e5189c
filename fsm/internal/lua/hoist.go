package lua

import (
	"maps"
	"slices"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

// Libraries such as BullMQ paste dozens of helper functions into each script, and most runs call few of
// them. So in the form Hoisted, the constants of a script's outermost block move into the chunk around it,
// which runs once and is not charged. A constant is a local variable that is never assigned to, and holds
//
//   - a number or a string,
//   - a function of a library, as in local rcall = redis.call, or
//   - a function that uses no other variables of the script than constants.
//
// The built-in globals that a script uses become constants too. None of these can change, so no run
// sees anything of another.

// A hoister collects the constants while a script is rewritten.
type hoister struct {
	moved    []ast.Stmt
	globals  map[string]bool // the names that were used as globals so far
	name     string          // that the current statement of the outermost block declares, if it may be a constant
	captures bool            // that statement uses a variable that is no constant
}

// mayHoist is called before a statement of the outermost block is rewritten.
func (r *rewriter) mayHoist(s ast.Stmt) {
	r.hoist.name, r.hoist.captures = "", false
	local, ok := s.(*ast.LocalAssignStmt)
	if !ok || len(local.Names) != 1 || len(local.Exprs) != 1 {
		return
	}
	name := local.Names[0]
	if _, shadows := r.local(name); shadows || r.uses.assigned[name] {
		return
	}
	switch e := local.Exprs[0].(type) {
	case *ast.FunctionExpr, *ast.NumberExpr, *ast.StringExpr:
		r.hoist.name = name
	case *ast.AttrGetExpr:
		library, ok := e.Object.(*ast.IdentExpr)
		key, ok2 := e.Key.(*ast.StringExpr)
		if ok && ok2 && r.exists(e) && known(library.Value, key.Value) && library.Value != "_G" {
			r.hoist.name = name
		}
	}
}

// noteUse is called for each use of a variable.
func (r *rewriter) noteUse(name string) {
	if r.hoist == nil {
		return
	}
	switch v, local := r.local(name); {
	case !local:
		r.hoist.globals[name] = true
	case v.level == 0 && !v.constant && name != r.hoist.name:
		r.hoist.captures = true
	}
}

// hoists takes the statement after it was rewritten, and reports whether it has moved.
func (r *rewriter) hoists(s ast.Stmt) bool {
	h := r.hoist
	if h.name == "" || h.captures || h.globals[h.name] || r.err != nil { // it would hide that global
		return false
	}
	r.locals[len(r.locals)-1].constant = true
	h.moved = append(h.moved, s)
	return true
}

// hoisted returns the statements that declare all constants.
func (r *rewriter) hoisted() (all []ast.Stmt) {
	for _, name := range slices.Sorted(maps.Keys(r.hoist.globals)) {
		if known("_G", name) && !r.uses.assigned[name] {
			all = append(all, &ast.LocalAssignStmt{Names: []string{name}, Exprs: []ast.Expr{&ast.IdentExpr{Value: name}}})
		}
	}
	return append(all, r.hoist.moved...)
}

// script returns the function of a Hoisted script, with its constants. Whether it was kept from an earlier
// run must not show, neither in steps nor in Held.
func (m *Machine) script(r *run, L *lua.LState, form *compiled) *lua.LFunction {
	if m.Exclusive && form.script != nil && form.script.Env == r.env {
		return form.script
	}
	if f := m.scripts[form]; f != nil && f.Env == r.env {
		return f
	}
	L.RemoveContext()
	r.pushChunk(L, form.proto)
	L.Call(len(operators), 1)
	f := L.Get(-1).(*lua.LFunction)
	L.SetTop(0)
	L.SetContext(r)
	native.ClearStack(L)
	detach(f, map[*lua.LFunction]bool{})
	if m.Exclusive {
		form.script = f
	} else if m.Reused {
		if m.scripts == nil || len(m.scripts) >= keptScripts {
			m.scripts = map[*compiled]*lua.LFunction{}
		}
		m.scripts[form] = f
	}
	return f
}

// keptScripts is how many programs a Reused machine keeps alive.
const keptScripts = 8

// detach replaces the upvalues of constants, since even closed ones refer to the stack that they came from.
func detach(f *lua.LFunction, seen map[*lua.LFunction]bool) {
	seen[f] = true
	for i, u := range f.Upvalues {
		v := u.Value()
		f.Upvalues[i] = new(lua.Upvalue)
		f.Upvalues[i].SetValue(v)
		if inner, ok := v.(*lua.LFunction); ok && !inner.IsG && !seen[inner] {
			detach(inner, seen)
		}
	}
}
