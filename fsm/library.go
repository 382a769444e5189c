package fsm

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/lua"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// functions are the loaded libraries. Frozen views, savepoints and concurrent reads share a value,
// so a command changes a clone. That copies only the paths to the names that change.
type functions struct {
	libraries value.Index[*lua.Library]
	byName    value.Index[function] // by the name in lower case
	count     int                   // of all functions, including those that differ only in case
	redis8    int                   // libraries with lua.Library.Redis8
	bytes     int                   // of all libraries
}

// A function is an entry of byName.
type function struct {
	*lua.Function
	library *lua.Library
}

func functionKey(name string) value.Name { return value.Name(strings.ToLower(name)) }

func (f *functions) clone() functions {
	c := *f
	c.libraries, c.byName = f.libraries.Clone(), f.byName.Clone()
	return c
}

func (f *functions) find(name string) (function, bool) {
	if found := f.byName.Get(functionKey(name)); found != nil {
		return *found, true
	}
	return function{}, false
}

// library returns the library of a name, or nil.
func (f *functions) library(name string) *lua.Library {
	if l := f.libraries.Get(value.Name(name)); l != nil {
		return *l
	}
	return nil
}

// all yields the libraries by name.
func (f *functions) all(yield func(*lua.Library) bool) {
	f.libraries.Each("", func(_ value.Name, l **lua.Library) bool { return yield(*l) })
}

// add adds a library to a clone. After an error the clone must be dropped.
// covers reports whether f has a library of each name that other has.
func (f *functions) covers(other *functions) bool {
	for l := range other.all {
		if f.library(l.Name) == nil {
			return false
		}
	}
	return true
}

func (f *functions) add(l *lua.Library) (fail resp.Value) {
	if f.library(l.Name) != nil {
		return resp.Err("ERR Library " + l.Name + " already exists")
	}
	for i := range l.Functions {
		switch known, ok := f.find(l.Functions[i].Name); {
		case !ok:
			f.byName.Put(functionKey(l.Functions[i].Name), function{&l.Functions[i], l})
		case known.library != l: // within a library, the first one counts
			return resp.Err("ERR Function " + l.Functions[i].Name + " already exists")
		}
	}
	f.libraries.Put(value.Name(l.Name), l)
	f.tally(l, 1)
	return resp.Nil
}

// remove removes one of its libraries from a clone.
func (f *functions) remove(l *lua.Library) {
	for i := range l.Functions {
		f.byName.Remove(functionKey(l.Functions[i].Name))
	}
	f.libraries.Remove(value.Name(l.Name))
	f.tally(l, -1)
}

// tally adds a library to the sums, or subtracts it if sign is -1.
func (f *functions) tally(l *lua.Library, sign int) {
	f.count += sign * len(l.Functions)
	f.bytes += sign * libraryBytes(l)
	if l.Redis8 {
		f.redis8 += sign
	}
}

// libraryBytes estimates the size of a library.
func libraryBytes(l *lua.Library) int {
	n := codeBytes(l.Code)
	for i := range l.Functions {
		n += functionOverhead + 2*len(l.Functions[i].Name) + len(l.Functions[i].Description)
	}
	return n
}

// functionOverhead is the size of a function besides its name and description, in bytes.
const functionOverhead = 200

var errLibrariesFull = spec.ErrorID("libraries-full").Reply()

// installLibraries adds all of the libraries to those of base, or none, and makes the result the
// state's. It must not grow beyond maxScriptBytes.
func (tx *Tx) installLibraries(base *functions, replace bool, more ...*lua.Library) (fail resp.Value) {
	next := base.clone()
	for _, l := range more {
		if old := next.library(l.Name); replace && old != nil {
			tx.chargeIndexing(old)
			next.remove(old)
		}
	}
	for _, l := range more {
		tx.chargeIndexing(l)
		if fail := next.add(l); fail.IsError() {
			return fail
		}
	}
	if tx.Bounded() && next.bytes > max(maxScriptBytes, tx.st.functions.bytes) {
		return errLibrariesFull
	}
	tx.st.functions = next
	return resp.Nil
}

// chargeIndexing charges for adding or removing a library, from level 4 on.
func (tx *Tx) chargeIndexing(l *lua.Library) {
	const pathBytes = 4 << 10 // of the nodes that are copied for one name
	if tx.Has(level.CheapCode) {
		tx.Charge(cost.Times(1+len(l.Functions), cost.Made(pathBytes)))
	}
}

// chargeAllFunctions is what any change of the libraries is charged below level 4.
func (tx *Tx) chargeAllFunctions() {
	if !tx.Has(level.CheapCode) {
		tx.Charge(cost.Times(tx.st.functions.byName.Len(), cost.Insert))
	}
}

// loadLibrary compiles a library and runs its code, and charges the command for both.
func (tx *Tx) loadLibrary(code string) (*lua.Library, error) {
	m := &tx.st.machine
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

// librarySection returns the section of the encoding with the libraries that were loaded with
// the globals of Redis 8.8, or with the others.
func librarySection(mark byte, redis8 bool) section {
	count := func(f *functions) int {
		if redis8 {
			return f.redis8
		}
		return f.libraries.Len() - f.redis8
	}
	encode := func(e *value.Encoder, f *Frozen) {
		e.Uvarint(uint64(count(&f.functions)))
		for l := range f.functions.all {
			if l.Redis8 == redis8 {
				e.String(l.Code)
			}
		}
	}
	decode := func(d *value.Decoder, s *State) {
		if count(&s.functions) > 0 {
			d.Fail("second list of libraries")
		}
		s.machine.Redis8 = redis8
		if decodeLibraries(d, s); count(&s.functions) == 0 {
			d.Fail("list of no libraries")
		}
	}
	return section{mark, func(f *Frozen) bool { return count(&f.functions) > 0 }, encode, decode}
}

// reloadLibrary loads a library of a snapshot in the mode in which FUNCTION LOAD ran it: code
// can register other functions in a strict run than in a lenient one. A library from before
// level 1 may exceed the limits of a strict run.
func (s *State) reloadLibrary(code string) (*lua.Library, error) {
	if level.Bounds.On(s.level) {
		meter := cost.Unlimited()
		s.machine.Meter = &meter
		l, err := s.machine.Load(code)
		if s.machine.Meter = nil; err == nil {
			return l, nil
		}
	}
	return s.machine.Load(code)
}

func decodeLibraries(d *value.Decoder, s *State) {
	last := ""
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		code := d.String()
		if d.Err != nil {
			return
		}
		l, err := s.reloadLibrary(code)
		if err != nil || l.Name <= last || s.functions.add(l).IsError() {
			d.Fail("library that cannot be loaded")
			return
		}
		last = l.Name
	}
}
