package lua

import (
	"cmp"
	"slices"

	lua "github.com/yuin/gopher-lua"
)

// A Form is how code is compiled. It decides the steps of a run, so it follows from the cluster's level.
type Form uint8

// The forms.
const (
	Plain   Form = iota // for runs that are not strict
	Strict              // see bounds.go
	Hoisted             // for strict runs of scripts with Redis8, see hoist.go
)

func formOf(strict bool) Form {
	if strict {
		return Strict
	}
	return Plain
}

// A code is the source of a script or a library, and one compiled form of it.
type code struct {
	body   string
	source string // its name in errors
	kept   Form   // of form
	form   *compiled
}

type compiled struct {
	proto   *lua.FunctionProto
	names   names
	hoisted bool
	script  *lua.LFunction // what proto has returned, if hoisted; for Exclusive machines only
}

// use returns the code in a form. If that is not the one that is kept, the code is
// compiled for this call only.
func (c *code) use(form Form) (*compiled, error) {
	if c.form != nil && c.kept == form {
		return c.form, nil
	}
	result, err := compile(c.body, c.source, form)
	if err != nil && form == Hoisted { // the constants may exceed a limit on variables
		return compile(c.body, c.source, Strict)
	}
	return result, err
}

// keep compiles the code and keeps the form. Nobody else may use the code meanwhile.
func (c *code) keep(form Form) (err error) {
	if c.form, err = c.use(form); err == nil {
		c.kept = form
	}
	return err
}

// maxUpvalues is how many variables of outer functions a function may use. Gopher-lua
// counts them in a byte and does not check.
const maxUpvalues = 255

// clip frees memory that the compiler reserved and did not use. It returns the line of a
// function with too many upvalues, or 0.
func clip(p *lua.FunctionProto) (tooMany int) {
	if len(p.DbgUpvalues) > maxUpvalues {
		tooMany = max(p.LineDefined, 1)
	}
	p.Code = slices.Clone(p.Code)
	p.DbgSourcePositions = slices.Clone(p.DbgSourcePositions)
	p.Constants = slices.Clone(p.Constants)
	p.FunctionPrototypes = slices.Clone(p.FunctionPrototypes)
	p.DbgLocals, p.DbgCalls, p.DbgUpvalues = nil, nil, nil // only debug functions read them
	for _, inner := range p.FunctionPrototypes {
		tooMany = cmp.Or(tooMany, clip(inner))
	}
	return tooMany
}
