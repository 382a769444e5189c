package lua

import (
	"math"
	"strconv"

	lua "github.com/yuin/gopher-lua"
	"github.com/yuin/gopher-lua/ast"

	"github.com/trivetdb/trivet/fsm/internal/calc"
	"github.com/trivetdb/trivet/fsm/internal/lua/number"
)

// power is the operator ^. Gopher-lua's own gives other bits on other architectures.
func power(c call) int {
	c.Charge(mathCost)
	if f := metamethod(c.Get(1), "__pow"); f != lua.LNil {
		return c.results(c.callback(f, c.Get(1), c.Get(2)))
	}
	return c.arithmetic("__pow", calc.Pow)
}

// mod is the operator % of strict runs.
func mod(c call) int {
	a, ok := c.Get(1).(lua.LNumber)
	b, ok2 := c.Get(2).(lua.LNumber)
	if ok && ok2 {
		c.payMod(float64(a), float64(b))
		return c.PushNumber(modulo(float64(a), float64(b)))
	}
	if f := metamethod(c.Get(1), "__mod"); f != lua.LNil {
		return c.results(c.callback(f, c.Get(1), c.Get(2)))
	}
	return c.arithmetic("__mod", modulo)
}

// power rewrites the operator ^: as a call, or as the result if both sides are literals.
func (r *rewriter) power(x *ast.ArithmeticOpExpr) ast.Expr {
	a, ok := x.Lhs.(*ast.NumberExpr)
	b, ok2 := x.Rhs.(*ast.NumberExpr)
	if !ok || !ok2 {
		return operator(powerOp, x, x.Lhs, x.Rhs)
	}
	f, _ := number.Parse(a.Value) // decimal by now
	g, _ := number.Parse(b.Value)
	result := calc.Pow(f, g)
	if math.IsInf(result, 0) {
		return operator(powerOp, x, x.Lhs, x.Rhs)
	}
	a.Value = strconv.FormatFloat(result, 'g', -1, 64)
	return a
}
