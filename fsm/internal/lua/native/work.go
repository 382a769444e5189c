package native

import (
	"errors"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/cost"
)

// Steps of what several libraries do. A step is one instruction of a script.
const (
	BytesPerStep = 8 // of a new string
	TableCost    = 200
	HashCost     = 80 // of an element that goes into a hash table

	// Only strict runs pay for these.
	numberCost      = 15  // of a string that is converted to a number
	ElementCost     = 6   // of an element of an array, with its number
	MoveCost        = 3   // of an element that changes its place
	StrictTableCost = 200 // of a table, besides TableCost
	NextCost        = 2   // of a step through a table, besides the places it walks over
)

const (
	// MaxStack is how many arguments and results a library function may have together, as in
	// Lua. It bounds unpack.
	MaxStack = 8000
	// MaxString bounds the strings that scripts make, as Redis bounds its own.
	MaxString = 512 << 20
	// MaxStrictString bounds them in strict runs, as longer ones could not be stored.
	MaxStrictString = 64 << 20
	// ShortString is the length up to which the bytes of a string are not paid for.
	ShortString = 64
	// maxKey bounds the strings that are keys of tables.
	maxKey = 1 << 20

	// StepScale is how many steps of package cost a step of a script is. Gopher-lua takes 30
	// to 80 ns for an instruction that makes a number.
	StepScale = 2
)

// ErrBudget ends a script that takes too many steps.
var ErrBudget = errors.New("script ended: it exceeded its budget of instructions")

// Work is what a run may still do. It is strict if it has a meter, see fsm/internal/lua/bounds.go.
type Work struct {
	Left    int         // steps; negative once the run has exceeded them
	Meter   *cost.Meter // of the command that runs the script, or nil
	granted int         // what Left was at the last Take or Give
	Redis8  bool        // the libraries behave as in Redis 8.8, not 7.2
	Arena   *Arena      // may be nil

	// Made is how many steps were charged for work that may allocate, at most BytesPerStep for
	// each. Pending is the part of that which running library functions have charged: what they
	// are building cannot be reached from the script's variables yet.
	Made, Pending int

	// Next is Lua's next, and charges for the places that it passes. The engine sets it: it
	// alone knows what is behind the empty tables that stand for libraries.
	Next func(c Call, t *lua.LTable, key lua.LValue) (k, v lua.LValue)
}

// Strict reports whether the run pays for everything.
func (w *Work) Strict() bool { return w.Meter != nil }

// Measured reports whether the run's meter renews. Then steps do not bound its memory, which is
// measured instead, see fsm/internal/lua/memory.go.
func (w *Work) Measured() bool { return w.Meter != nil && w.Meter.Renews() }

// Use takes n steps and reports whether the run may go on. If not, Left is negative.
func (w *Work) Use(n int) bool {
	if n < 0 || n > w.Left {
		return w.renew(n)
	}
	w.Left -= n
	return true
}

// renew asks the meter's source for n steps.
func (w *Work) renew(n int) bool {
	if n >= 0 && w.Left >= 0 && w.Measured() {
		w.Give()
		if w.Meter.Renew(cost.Times(n, StepScale)) {
			w.Take()
			return true
		}
	}
	w.Left = -1
	return false
}

// checkedBytes is the size from which Reserve has the run's memory checked at once.
const checkedBytes = 32 << 10

// Reserve announces memory that is about to be allocated, and reports whether the run may go on.
// It costs no steps.
func (w *Work) Reserve(bytes int) bool {
	w.Pending += bytes / BytesPerStep
	if bytes >= checkedBytes && w.Measured() {
		return w.renew(0)
	}
	return w.Left >= 0
}

// AtOnce is cost.Meter.AtOnce in the steps of a script.
func (w *Work) AtOnce() int {
	if w.Measured() && w.Left >= 0 {
		return cost.Limit / StepScale
	}
	return w.Left
}

// Take lets a strict run have all that the meter has left.
func (w *Work) Take() {
	w.Left = w.Meter.Left() / StepScale
	w.granted = w.Left
}

// Limit lets the run spend at most n steps.
func (w *Work) Limit(n int) {
	w.Left = min(w.Left, n)
	w.granted = w.Left
}

// Give tells the meter what the run has spent since Take. It comes before each command that
// the host runs, which spends from the same meter.
func (w *Work) Give() {
	if w.Left < 0 {
		w.Meter.Spend(-1)
	} else {
		w.Meter.Spend(StepScale * (w.granted - w.Left))
	}
	w.granted = w.Left
}

// Charge takes n steps from the run, and ends it if there are not as many. The work may allocate.
func (c Call) Charge(n int) {
	c.Made += n
	c.Pending += n
	c.ChargeTime(n)
}

// ChargeTime is Charge for work that keeps no memory.
func (c Call) ChargeTime(n int) {
	if !c.Use(n) {
		c.Error(lua.LString(ErrBudget.Error()), 0)
	}
}

// PayTime is Pay for work that keeps no memory.
func (c Call) PayTime(n int) {
	if c.Strict() {
		c.ChargeTime(n)
	}
}

// Part returns a part of a string of whole bytes as a value of its own. In a measured run it is a
// copy, since a short part would keep a long string in memory unseen. The few of an Arena cannot keep much.
func (c Call) Part(part string, whole int) lua.LValue {
	if whole > ShortString && c.Measured() {
		c.PayMade(len(part))
		if !c.Arena.holds(whole) {
			part = strings.Clone(part)
		}
	}
	return c.Arena.String(part)
}

// Pay charges a strict run.
func (c Call) Pay(n int) {
	if c.Strict() {
		c.Charge(n)
	}
}

// PayRead pays for reading n bytes.
func (c Call) PayRead(n int) {
	if n >= 1<<6 {
		c.PayTime(cost.Read(n))
	}
}

// PayMade pays for making n bytes.
func (c Call) PayMade(n int) {
	if n >= 1<<6 {
		c.Pay(cost.Made(n))
	}
}

// payError pays for long texts within an error.
func (c Call) payError(args []any) {
	for _, a := range args {
		if s, ok := a.(string); ok && len(s) > 1<<10 {
			c.Pay(len(s))
		}
	}
}

// Spread pays for n results of a call. Each caller further up may return them, too.
func (c Call) Spread(n int) {
	if c.Strict() && n > 8 {
		c.Pay(2*n + n/16*Frames(c.LState))
	}
}

// Longest returns the bound of new strings.
func (c Call) Longest() int {
	if c.Strict() {
		return MaxStrictString
	}
	return MaxString
}

// Fits raises an error if a strict run is about to make a string of too many bytes.
func (c Call) Fits(size int) {
	if c.Strict() && size > MaxStrictString {
		c.Raise(ErrTooLarge)
	}
}

// ErrTooLarge is Lua's text for a string that is too long.
const ErrTooLarge = "resulting string too large"
