package lua

import (
	"fmt"
	"strconv"

	"github.com/yuin/gopher-lua/ast"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
)

// For strict runs more is replaced: single instructions that may take long, and memory that
// is not charged otherwise.
//
//	a == b            same(a, b)              and ~= < <= > >=, unless a or b is short
//	t[k]              t[text(k)]              hashes k
//	f(...)            f(many(...))            copies all values
//	function() end    closure(function() end)
//	a % b             mod(a, b)               slow if a is much larger
//	t.x = v           paid(20) before it
//	{nil, nil, ...}   made({...}, 3)
//
// There is also a bound on constants: gopher-lua's compiler searches all constants of a
// function for each one.

const (
	// maxIdentifier bounds the length of names, which are hashed, too.
	maxIdentifier = 255
	// maxShort is the length of strings up to which nothing is paid for them.
	maxShort = 64
	// maxScans is how many constants the compiler may pass, which takes it 0.3 s.
	maxScans = 20_000_000
	// smallTable is up to how many elements made does not charge for a constructor.
	smallTable = 8

	fieldCost = 20 // steps of a new field t.x
)

// comparisons are the operators that replace Lua's.
var comparisons = map[string]int{"==": sameOp, "~=": otherOp, "<": lessOp, "<=": mostOp, ">": moreOp, ">=": leastOp}

// isNumber reports whether an expression certainly is a number.
func (r *rewriter) isNumber(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.NumberExpr, *ast.UnaryLenOpExpr:
		return true
	case *ast.IdentExpr:
		v, ok := r.local(e.Value)
		return ok && v.number
	case *ast.ArithmeticOpExpr:
		return r.isNumber(e.Lhs) && r.isNumber(e.Rhs)
	}
	return false
}

// isShort reports whether an expression certainly is no long string.
func (r *rewriter) isShort(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.NilExpr, *ast.TrueExpr, *ast.FalseExpr, *ast.UnaryNotOpExpr, *ast.RelationalOpExpr, *ast.TableExpr, *ast.FunctionExpr:
		return true
	case *ast.StringExpr:
		return len(e.Value) <= maxShort
	}
	return r.isNumber(e)
}

// compare rewrites a comparison.
func (r *rewriter) compare(x *ast.RelationalOpExpr) ast.Expr {
	short := !r.strict || r.isShort(x.Lhs) || r.isShort(x.Rhs)
	r.expr(&x.Lhs)
	r.expr(&x.Rhs)
	if short {
		return x
	}
	return operator(comparisons[x.Operator], x, x.Lhs, x.Rhs)
}

// index rewrites the key of an index.
func (r *rewriter) index(x *ast.AttrGetExpr, paid bool) {
	short := !r.strict || paid || r.isShort(x.Key)
	r.expr(&x.Key)
	if !short {
		x.Key = operator(textOp, x.Key, x.Key)
	}
}

// open rewrites the last expression of a list if it is ... and stands for any number of
// values.
func (r *rewriter) open(list []ast.Expr) {
	if !r.strict || len(list) == 0 {
		return
	}
	if rest, ok := list[len(list)-1].(*ast.Comma3Expr); ok && !rest.AdjustRet {
		list[len(list)-1] = operatorCall(manyOp, rest, []ast.Expr{rest}, false)
	}
}

// call returns a statement that calls one of the operators.
func (r *rewriter) call(op int, at ast.PositionHolder, arg ast.Expr) ast.Stmt {
	place(arg, at.Line(), at.Line())
	return placeAt(&ast.FuncCallStmt{Expr: operatorCall(op, arg, []ast.Expr{arg}, false)}, arg)
}

// fields returns how many fields t.x a statement sets.
func fields(s ast.Stmt) (n int) {
	var targets []ast.Expr
	switch s := s.(type) {
	case *ast.AssignStmt:
		targets = s.Lhs
	case *ast.FuncDefStmt:
		targets = []ast.Expr{s.Name.Func}
		if s.Name.Receiver != nil {
			n++
		}
	}
	for _, e := range targets {
		if x, ok := e.(*ast.AttrGetExpr); ok {
			if _, ok := x.Key.(*ast.StringExpr); ok {
				n++
			}
		}
	}
	return n
}

// statements rewrites the statements of a block. New fields are paid for at the start of the
// block, or before each statement if a goto may lead into the middle.
func (r *rewriter) statements(stmts []ast.Stmt) []ast.Stmt {
	if !r.strict {
		for i, s := range stmts {
			stmts[i] = r.stmt(s)
		}
		return stmts
	}
	sum, labels := 0, false
	for _, s := range stmts {
		_, ok := s.(*ast.LabelStmt)
		labels = labels || ok
		sum += fields(s)
	}
	var all []ast.Stmt
	pay := func(n int, at ast.Stmt) {
		if n > 0 {
			all = append(all, r.call(paidOp, at, &ast.NumberExpr{Value: strconv.Itoa(n * fieldCost)}))
		}
	}
	if !labels && sum > 0 {
		pay(sum, stmts[0])
	}
	for _, s := range stmts {
		if labels {
			pay(fields(s), s)
		}
		name, outermost := localFunction(s), r.hoist != nil && r.depth == 0
		if outermost {
			r.mayHoist(s)
		}
		if s = r.stmt(s); outermost && r.hoists(s) {
			continue
		}
		all = append(all, s)
		if name != "" { // it may call itself, so it cannot be wrapped
			all = append(all, r.call(closureOp, s, &ast.IdentExpr{Value: name}))
		}
	}
	return all
}

// localFunction returns the name of the local function that a statement declares, or "".
func localFunction(s ast.Stmt) string {
	if s, ok := s.(*ast.LocalAssignStmt); ok && len(s.Names) == 1 && len(s.Exprs) == 1 {
		if _, ok := s.Exprs[0].(*ast.FunctionExpr); ok {
			return s.Names[0]
		}
	}
	return ""
}

// definition returns the assignment that "function a.b:c() end" stands for.
func definition(s *ast.FuncDefStmt) *ast.AssignStmt {
	target := s.Name.Func
	if s.Name.Receiver != nil {
		key := &ast.StringExpr{Value: s.Name.Method}
		key.SetLine(s.Line())
		target = place(&ast.AttrGetExpr{Object: s.Name.Receiver, Key: key}, s.Line(), s.Line())
		s.Func.ParList.Names = append([]string{"self"}, s.Func.ParList.Names...)
	}
	return placeAt(&ast.AssignStmt{Lhs: []ast.Expr{target}, Rhs: []ast.Expr{s.Func}}, s)
}

// rest keeps gopher-lua from making the table arg at each call of a function with ..., or
// pays for it if the script may use it.
func (r *rewriter) rest(f *ast.FunctionExpr) {
	if !r.strict || !f.ParList.HasVargs {
		return
	}
	if r.uses.arg {
		table := strconv.Itoa(native.TableCost + native.StrictTableCost)
		f.Stmts = append([]ast.Stmt{r.call(paidOp, f, &ast.NumberExpr{Value: table})}, f.Stmts...)
		return
	}
	rest := &ast.LocalAssignStmt{Names: []string{"(rest)"}, Exprs: []ast.Expr{&ast.Comma3Expr{}}}
	rest.SetLine(f.Line())
	rest.Exprs[0].SetLine(f.Line())
	f.Stmts = append([]ast.Stmt{rest}, f.Stmts...)
}

// size returns the steps that made charges for a large constructor, or nil.
func (r *rewriter) size(x *ast.TableExpr) ast.Expr {
	if !r.strict || len(x.Fields) <= smallTable {
		return nil
	}
	n := 0
	for _, f := range x.Fields {
		if n += registerCost; f.Key != nil {
			n += fieldCost
		}
	}
	size := &ast.NumberExpr{Value: strconv.Itoa(n)}
	size.SetLine(x.Line())
	return size
}

// constant notes a constant of the current function.
func (r *rewriter) constant(v any, at ast.PositionHolder) {
	if !r.strict {
		return
	}
	if r.constants == nil {
		r.constants = map[any]struct{}{}
	}
	r.constants[v] = struct{}{}
	if r.scans += len(r.constants); r.scans > maxScans && r.err == nil {
		r.err = fmt.Errorf("%d: constant table overflow", at.Line())
	}
}

// identifier checks the length of a name.
func (r *rewriter) identifier(name string, line int) {
	if r.strict && len(name) > maxIdentifier && r.err == nil {
		r.err = fmt.Errorf("%d: name is too long near '%s'", line, name[:maxIdentifier])
	}
}
