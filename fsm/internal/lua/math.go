package lua

import (
	"math"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/calc"
	"github.com/trivetdb/trivet/fsm/internal/lua/number"
)

var mathConstants = map[string]lua.LValue{"pi": lua.LNumber(math.Pi), "huge": lua.LNumber(math.Inf(1))}

// Functions that are not exact come from calc: Go's math gives other bits on other
// architectures.
var mathFunctions = map[string]function{
	"abs":        of(math.Abs),
	"acos":       slow(calc.Acos),
	"asin":       slow(calc.Asin),
	"atan":       slow(calc.Atan),
	"atan2":      slow2(calc.Atan2),
	"ceil":       of(math.Ceil),
	"cos":        slow(calc.Cos),
	"cosh":       slow(calc.Cosh),
	"deg":        of(func(x float64) float64 { return x / (math.Pi / 180) }),
	"exp":        slow(calc.Exp),
	"floor":      of(math.Floor),
	"fmod":       mathMod,
	"frexp":      mathFrexp,
	"ldexp":      func(c call) int { return c.PushNumber(math.Ldexp(c.Num(1), clampExponent(c.Int(2)))) },
	"log":        slow(calc.Log),
	"log10":      slow(calc.Log10),
	"max":        func(c call) int { return c.extreme(func(a, b float64) bool { return a > b }) },
	"min":        func(c call) int { return c.extreme(func(a, b float64) bool { return a < b }) },
	"mod":        mathMod,
	"modf":       mathModf,
	"pow":        slow2(calc.Pow),
	"rad":        of(func(x float64) float64 { return x * (math.Pi / 180) }),
	"random":     mathRandom,
	"randomseed": mathRandomSeed,
	"sin":        slow(calc.Sin),
	"sinh":       slow(calc.Sinh),
	"sqrt":       of(math.Sqrt),
	"tan":        slow(calc.Tan),
	"tanh":       slow(calc.Tanh),
}

// mathCost is the extra steps of a function of calc.
const mathCost = 10

func slow(f func(float64) float64) function {
	return of(f).charging(mathCost)
}

func slow2(f func(a, b float64) float64) function {
	return of2(f).charging(mathCost)
}

// Reducing an angle past largeAngle to a full turn takes many more digits.
const (
	largeAngle = 1 << 28
	largeCost  = 200
)

// charging returns a function that costs more steps, and much more for large angles.
func (f function) charging(cost int) function {
	return func(c call) int {
		c.Charge(cost)
		c.Pay(2 * cost)
		for i := 1; i <= min(c.GetTop(), 2); i++ {
			if x, ok := c.Get(i).(lua.LNumber); ok && (x > largeAngle || x < -largeAngle) {
				c.Pay(largeCost)
			}
		}
		return f(c)
	}
}

func of(f func(float64) float64) function {
	return func(c call) int { return c.PushNumber(f(c.Num(1))) }
}

func of2(f func(a, b float64) float64) function {
	return func(c call) int { return c.PushNumber(f(c.Num(1), c.Num(2))) }
}

func mathMod(c call) int {
	a, b := c.Num(1), c.Num(2)
	c.payMod(a, b)
	return c.PushNumber(remainder(a, b))
}

// payMod pays for math.Mod, which loops over the difference of the exponents.
func (c call) payMod(a, b float64) {
	if a = math.Abs(a); a < 1<<53 && math.Abs(b) >= 1 {
		return
	}
	_, high := math.Frexp(a)
	_, low := math.Frexp(b)
	c.Pay(max(high-low, 0))
}

// remainder is math.Mod, and much quicker for integers.
func remainder(a, b float64) float64 {
	if math.Abs(a) < 1<<53 && math.Abs(b) < 1<<53 {
		if i, j := int64(a), int64(b); float64(i) == a && float64(j) == b && j != 0 {
			return math.Copysign(float64(i%j), a)
		}
	}
	return math.Mod(a, b)
}

// modulo is Lua's operator %.
func modulo(a, b float64) float64 {
	m := remainder(a, b)
	if m != 0 && (m < 0) != (b < 0) {
		m += b
	}
	return m
}

func clampExponent(n int) int { return min(max(n, -5000), 5000) }

func (c call) extreme(better func(a, b float64) bool) int {
	c.Pay(c.GetTop())
	best := c.Num(1)
	for i := 2; i <= c.GetTop(); i++ {
		if f := c.Num(i); better(f, best) {
			best = f
		}
	}
	return c.PushNumber(best)
}

func mathFrexp(c call) int {
	fraction, exponent := math.Frexp(c.Num(1))
	c.PushNumber(fraction)
	return 1 + c.PushNumber(float64(exponent))
}

func mathModf(c call) int {
	f := c.Num(1)
	whole, fraction := math.Trunc(f), 0.0
	if !math.IsInf(f, 0) {
		fraction = f - whole
	}
	c.PushNumber(whole)
	return 1 + c.PushNumber(fraction)
}

// chance is Redis's random generator, that of lrand48.
type chance struct {
	state  uint64
	seeded bool
}

func (g *chance) seed(seed uint32) { *g = chance{uint64(seed)<<16 | 0x330e, true} }

// draw returns the next random number. The seed comes from the host, unless the script set it.
func (r *run) draw() uint32 {
	g := &r.chance
	if !g.seeded {
		g.seed(uint32(r.host.Seed()))
	}
	g.state = (g.state*0x5deece66d + 0xb) & (1<<48 - 1)
	return uint32(g.state >> 17)
}

func mathRandom(c call) int {
	f := float64(c.run().draw()%math.MaxInt32) / math.MaxInt32
	low, high := 1, 0
	switch c.GetTop() {
	case 0:
		return c.PushNumber(f)
	case 1:
		high = c.Int(1)
	case 2:
		low, high = c.Int(1), c.Int(2)
	default:
		c.Raise("wrong number of arguments")
	}
	if low > high {
		c.ArgError(c.GetTop(), "interval is empty")
	}
	return c.PushNumber(math.Floor(float64(f*(float64(high)-float64(low)+1))) + float64(low))
}

func mathRandomSeed(c call) int {
	c.run().chance.seed(uint32(number.ToInt(c.Num(1))))
	return 0
}
