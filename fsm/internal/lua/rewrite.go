package lua

import (
	"fmt"
	"strconv"

	"github.com/yuin/gopher-lua/ast"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
	"github.com/trivetdb/trivet/fsm/internal/lua/number"
)

// Some operators of gopher-lua differ from Lua's and cannot be overridden. Before a script is
// compiled, they are replaced by calls of our own functions. The script has these as upvalues,
// with names that cannot occur in Lua code:
//
//	a .. b            concat(a, b)            formats numbers with 14 digits
//	#a                length(a)               takes logarithmic time
//	for i = a, b, c   for i = forNumber(a, 1), forNumber(b, 2), ...
//	-a                minus(a)                converts strings as Lua does
//	t[k] = v          t[key(t, k)] = v        charges for the growth of the table
//	{...}             made({...})             charges for the table
//	a ^ b             power(a, b)             gives the same bits on all architectures
//
// Number literals become decimal: gopher-lua would read 010 as octal.

// operatorNames has the names of the upvalues, in the order of operators.
var operatorNames = []string{"(concat)", "(length)", "(for)", "(minus)", "(key)", "(made)", "(power)",
	"(same)", "(other)", "(less)", "(most)", "(more)", "(least)", "(text)", "(many)", "(closure)", "(paid)", "(mod)"}

// plainOperators is how many of them come before those for strict runs.
const plainOperators = 7

const (
	concatOp = iota
	lengthOp
	forOp
	minusOp
	keyOp
	madeOp
	powerOp
	sameOp
	otherOp
	lessOp
	mostOp
	moreOp
	leastOp
	textOp
	manyOp
	closureOp
	paidOp
	modOp
)

// maxNesting bounds how deep the syntax of a script may nest. Lua's limit is 200, but does
// not count chains such as 1 + 1 + 1.
const maxNesting = 2000

// maxOperands is how many operands one call of concat gets. Each takes a register, of which
// a function has few.
const maxOperands = 50

// A rewriter replaces the operators of a script. It keeps the first error.
type rewriter struct {
	depth  int
	err    error
	names  names
	locals []variable       // in scope
	places map[string][]int // of the locals, by name
	level  int              // how many functions are around the current place
	strict bool             // for strict runs, see rewritestrict.go

	hoist *hoister // nil unless the form is Hoisted

	// These are for strict runs.
	uses      uses
	constants map[any]struct{} // of the current function
	scans     int              // see maxScans
	paid      *ast.AttrGetExpr // the index whose key is paid for by the operator key
}

// rewrite returns a chunk that takes the operators as its arguments and returns the given
// chunk as a function, and the names of variables for errors.
func rewrite(chunk []ast.Stmt, form Form) ([]ast.Stmt, names, error) {
	r := &rewriter{names: names{}, strict: form != Plain, places: map[string][]int{}}
	if form == Hoisted {
		r.hoist = &hoister{globals: map[string]bool{}}
	}
	names := operatorNames[:plainOperators]
	if r.strict {
		names = operatorNames
		r.uses.look(chunk)
	}
	chunk = r.block(chunk)
	if r.err != nil {
		return nil, nil, r.err
	}
	// A function that uses ... gets no table arg from gopher-lua.
	rest := &ast.LocalAssignStmt{Names: []string{"(rest)"}, Exprs: []ast.Expr{&ast.Comma3Expr{}}}
	last := 1
	if len(chunk) > 0 {
		last = max(chunk[len(chunk)-1].LastLine(), chunk[len(chunk)-1].Line())
	}
	script := &ast.FunctionExpr{ParList: &ast.ParList{HasVargs: true}, Stmts: append([]ast.Stmt{rest}, chunk...)}
	place(script, 1, last)
	operators := &ast.LocalAssignStmt{Names: names, Exprs: []ast.Expr{&ast.Comma3Expr{}}}
	back := &ast.ReturnStmt{Exprs: []ast.Expr{script}}
	back.SetLine(last)
	around := []ast.Stmt{operators}
	if r.hoist != nil {
		around = append(around, r.hoisted()...)
	}
	return append(around, back), r.names, nil
}

// enter counts a level of nesting and reports whether it is allowed.
func (r *rewriter) enter(at ast.PositionHolder) bool {
	r.depth++
	if r.depth > maxNesting && r.err == nil {
		r.err = fmt.Errorf("%d: chunk has too many syntax levels", at.Line())
	}
	return r.err == nil
}

func (r *rewriter) leave() { r.depth-- }

// operator returns a call of one of the operators.
func operator(op int, at ast.Expr, args ...ast.Expr) ast.Expr {
	for _, a := range args { // take only the first value of each
		switch a := a.(type) {
		case *ast.FuncCallExpr:
			a.AdjustRet = true
		case *ast.Comma3Expr:
			a.AdjustRet = true
		}
	}
	return operatorCall(op, at, args, true)
}

// operatorCall returns a call of one of the operators, with the first of its results or with all.
func operatorCall(op int, at ast.Expr, args []ast.Expr, firstOnly bool) ast.Expr {
	name := placeAt(&ast.IdentExpr{Value: operatorNames[op]}, at)
	return placeAt(&ast.FuncCallExpr{Func: name, Args: args, AdjustRet: firstOnly}, at)
}

// place sets the first and last line of a new node, and returns it.
func place[N ast.PositionHolder](node N, line, last int) N {
	node.SetLine(line)
	node.SetLastLine(last)
	return node
}

// placeAt gives a new node the lines of another.
func placeAt[N ast.PositionHolder](node N, at ast.PositionHolder) N {
	return place(node, at.Line(), at.LastLine())
}

func (r *rewriter) block(stmts []ast.Stmt) (all []ast.Stmt) {
	r.scoped(func() { all = r.statements(stmts) })
	return all
}

// stmt rewrites a statement and returns what replaces it.
func (r *rewriter) stmt(s ast.Stmt) ast.Stmt {
	defer r.leave()
	if !r.enter(s) {
		return s
	}
	switch s := s.(type) {
	case *ast.AssignStmt:
		return r.assign(s)
	case *ast.LocalAssignStmt:
		r.localNames(s)
	case *ast.FuncCallStmt:
		r.expr(&s.Expr)
	case *ast.DoBlockStmt:
		s.Stmts = r.block(s.Stmts)
	case *ast.WhileStmt:
		r.expr(&s.Condition)
		s.Stmts = r.block(s.Stmts)
	case *ast.RepeatStmt:
		r.scoped(func() {
			s.Stmts = r.statements(s.Stmts)
			r.expr(&s.Condition) // sees the locals of the block
		})
	case *ast.IfStmt:
		r.expr(&s.Condition)
		s.Then = r.block(s.Then)
		s.Else = r.block(s.Else)
	case *ast.NumberForStmt:
		r.loop(s)
	case *ast.GenericForStmt:
		r.exprs(s.Exprs)
		r.scoped(func() {
			r.declare(false, s.Names...)
			s.Stmts = r.block(s.Stmts)
		})
	case *ast.FuncDefStmt:
		if r.strict {
			return r.assign(definition(s))
		}
		if s.Name.Func != nil {
			r.expr(&s.Name.Func)
		}
		if s.Name.Receiver != nil {
			r.expr(&s.Name.Receiver)
		}
		r.function(s.Func, s.Name.Receiver != nil)
	case *ast.ReturnStmt:
		r.exprs(s.Exprs)
		r.open(s.Exprs)
	}
	return s
}

// assign rewrites an assignment. The operator key needs the table of t[k] = v, too. If t is
// an expression it gets a variable, so that it is evaluated once.
func (r *rewriter) assign(s *ast.AssignStmt) ast.Stmt {
	var objects []ast.Stmt
	for i, e := range s.Lhs {
		x, ok := e.(*ast.AttrGetExpr)
		grows := ok && mayGrow(x)
		many := len(s.Lhs) > 1 && !r.strict // rare, and not charged
		if grows && !many {
			r.paid = x
		}
		r.expr(&s.Lhs[i])
		if !grows {
			continue
		}
		name, simple := x.Object.(*ast.IdentExpr)
		if !simple {
			if many {
				continue
			}
			name = &ast.IdentExpr{Value: "(object" + strconv.Itoa(i) + ")"}
			name.SetLine(x.Line())
			objects = append(objects, placeAt(&ast.LocalAssignStmt{Names: []string{name.Value}, Exprs: []ast.Expr{x.Object}}, s))
			x.Object = name
		}
		again := *name
		x.Key = operator(keyOp, x, &again, x.Key)
	}
	r.exprs(s.Rhs)
	if len(objects) == 0 {
		return s
	}
	return placeAt(&ast.DoBlockStmt{Stmts: append(objects, s)}, s)
}

// mayGrow reports whether t[k] = v may take much memory. t.x, small numbers and t[#t + 1]
// do not.
func mayGrow(x *ast.AttrGetExpr) bool {
	switch key := x.Key.(type) {
	case *ast.StringExpr:
		return false
	case *ast.NumberExpr:
		n, ok := number.Parse(key.Value)
		return !ok || n > native.SmallArray
	case *ast.ArithmeticOpExpr:
		size, ok := key.Lhs.(*ast.UnaryLenOpExpr)
		one, ok2 := key.Rhs.(*ast.NumberExpr)
		if !ok || !ok2 || key.Operator != "+" || one.Value != "1" {
			return true
		}
		a, ok := size.Expr.(*ast.IdentExpr)
		b, ok2 := x.Object.(*ast.IdentExpr)
		return !ok || !ok2 || a.Value != b.Value
	}
	return true
}

// localNames declares local variables: a function before its body, so that it can call
// itself, and others after their values.
func (r *rewriter) localNames(s *ast.LocalAssignStmt) {
	if localFunction(s) != "" {
		r.declare(true, s.Names...)
		x := s.Exprs[0].(*ast.FunctionExpr)
		if r.enter(x) {
			r.function(x, false)
		}
		r.leave()
		return
	}
	r.exprs(s.Exprs)
	r.declare(false, s.Names...)
}

// function rewrites a function. Gopher-lua has a table of constants for each, so they are
// counted anew.
func (r *rewriter) function(f *ast.FunctionExpr, method bool) {
	r.level++
	r.rest(f)
	outer := r.constants
	r.constants = nil
	r.scoped(func() {
		if method {
			r.declare(false, "self")
		}
		r.declare(false, f.ParList.Names...)
		f.Stmts = r.block(f.Stmts)
	})
	r.constants = outer
	r.level--
}

// loop rewrites a numeric for, whose numbers may be strings.
func (r *rewriter) loop(s *ast.NumberForStmt) {
	for i, e := range []*ast.Expr{&s.Init, &s.Limit, &s.Step} {
		if *e == nil {
			continue
		}
		r.expr(e)
		if _, ok := (*e).(*ast.NumberExpr); !ok {
			which := &ast.NumberExpr{Value: strconv.Itoa(i)}
			which.SetLine((*e).Line())
			*e = operator(forOp, *e, *e, which)
		}
	}
	r.scoped(func() {
		r.declare(false, s.Name)
		r.locals[len(r.locals)-1].number = r.strict && !r.uses.assigned[s.Name]
		s.Stmts = r.block(s.Stmts)
	})
}

func (r *rewriter) exprs(list []ast.Expr) {
	for i := range list {
		r.expr(&list[i])
	}
}

// expr rewrites an expression, and replaces it if it is an operator.
func (r *rewriter) expr(e *ast.Expr) {
	defer r.leave()
	if !r.enter(*e) {
		return
	}
	switch x := (*e).(type) {
	case *ast.NumberExpr:
		r.literal(x)
		r.constant(x.Value, x)
	case *ast.StringExpr:
		r.constant(x.Value, x)
	case *ast.IdentExpr:
		r.identifier(x.Value, x.Line())
		r.noteUse(x.Value)
		if _, ok := r.local(x.Value); !ok {
			r.constant(x.Value, x)
		}
	case *ast.AttrGetExpr:
		r.noteIndex(x)
		r.expr(&x.Object)
		r.index(x, r.paid == x)
	case *ast.TableExpr:
		size := r.size(x)
		r.constructor(x)
		if *e = operator(madeOp, x, x); size != nil {
			*e = operator(madeOp, x, x, size)
		}
	case *ast.FuncCallExpr:
		r.funcCall(x)
	case *ast.LogicalOpExpr:
		r.expr(&x.Lhs)
		r.expr(&x.Rhs)
	case *ast.RelationalOpExpr:
		*e = r.compare(x)
	case *ast.ArithmeticOpExpr:
		*e = r.arithmetic(x)
	case *ast.StringConcatOpExpr:
		*e = r.concat(x)
	case *ast.UnaryMinusOpExpr:
		r.names.add(hint{x.Line(), hintMinus, ""}, r.describe(x.Expr))
		r.expr(&x.Expr)
		if _, ok := x.Expr.(*ast.NumberExpr); !ok {
			*e = operator(minusOp, x, x.Expr)
		}
	case *ast.UnaryNotOpExpr:
		r.expr(&x.Expr)
	case *ast.UnaryLenOpExpr:
		r.names.add(hint{x.Line(), hintLength, ""}, r.describe(x.Expr))
		r.expr(&x.Expr)
		*e = operator(lengthOp, x, x.Expr)
	case *ast.FunctionExpr:
		r.function(x, false)
		if r.strict {
			*e = operator(closureOp, x, x)
		}
	}
}

func (r *rewriter) arithmetic(x *ast.ArithmeticOpExpr) ast.Expr {
	r.noteMath(x)
	r.expr(&x.Lhs)
	r.expr(&x.Rhs)
	switch {
	case x.Operator == "^":
		return r.power(x)
	case x.Operator == "%" && r.strict:
		return operator(modOp, x, x.Lhs, x.Rhs)
	}
	return x
}

// funcCall rewrites the parts of a call.
func (r *rewriter) funcCall(x *ast.FuncCallExpr) {
	r.noteCall(x)
	if x.Func != nil {
		r.expr(&x.Func)
	}
	if x.Receiver != nil {
		r.expr(&x.Receiver)
	}
	r.exprs(x.Args)
	r.open(x.Args)
	if x.Func == nil {
		r.identifier(x.Method, x.Line())
		r.constant(x.Method, x)
	}
}

func (r *rewriter) constructor(x *ast.TableExpr) {
	for _, f := range x.Fields {
		if f.Key != nil {
			grows := mayGrow(&ast.AttrGetExpr{Key: f.Key})
			r.expr(&f.Key)
			if grows {
				none := &ast.NilExpr{}
				none.SetLine(x.Line())
				f.Key = operator(keyOp, f.Key, none, f.Key)
			}
		}
		r.expr(&f.Value)
	}
	if last := len(x.Fields) - 1; r.strict && last >= 0 && x.Fields[last].Key == nil {
		value := []ast.Expr{x.Fields[last].Value}
		r.open(value)
		x.Fields[last].Value = value[0]
	}
}

// operandsOf returns the operands of a chain of concatenations, which nests to the right.
func operandsOf(e ast.Expr) (operands []ast.Expr) {
	for {
		c, ok := e.(*ast.StringConcatOpExpr)
		if !ok {
			return append(operands, e)
		}
		operands, e = append(operands, c.Lhs), c.Rhs
	}
}

// concat makes one call of a chain of concatenations.
func (r *rewriter) concat(x *ast.StringConcatOpExpr) ast.Expr {
	operands := operandsOf(x)
	r.noteConcat(x, operands)
	r.exprs(operands)
	first := min(len(operands), maxOperands)
	e := operator(concatOp, x, operands[:first]...)
	for operands = operands[first:]; len(operands) > 0; operands = operands[first:] {
		first = min(len(operands), maxOperands)
		e = operator(concatOp, x, append([]ast.Expr{e}, operands[:first]...)...)
	}
	return e
}

// literal makes a number decimal.
func (r *rewriter) literal(x *ast.NumberExpr) {
	f, ok := number.Parse(x.Value)
	if !ok {
		if r.err == nil {
			r.err = fmt.Errorf("%d: malformed number near '%s'", x.Line(), x.Value)
		}
		return
	}
	x.Value = strconv.FormatFloat(f, 'g', -1, 64)
}
