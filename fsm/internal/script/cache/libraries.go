package cache

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Libraries are the loaded libraries. Frozen views, savepoints and concurrent reads share a value,
// so a command changes a clone. That copies only the paths to the names that change.
type Libraries struct {
	ByName        value.Index[*lua.Library]
	Functions     value.Index[function] // by the name in lower case
	FunctionCount int                   // of all functions, including those that differ only in case
	redis8        int                   // libraries with lua.Library.Redis8
	Bytes         int                   // of all libraries
}

// A function is an entry of Functions.
type function struct {
	*lua.Function
	Library *lua.Library
}

func functionKey(name string) value.Name { return value.Name(strings.ToLower(name)) }

// Clone returns a copy that may be changed.
func (f *Libraries) Clone() Libraries {
	c := *f
	c.ByName, c.Functions = f.ByName.Clone(), f.Functions.Clone()
	return c
}

// Find returns the function of a name, in any case.
func (f *Libraries) Find(name string) (function, bool) {
	if found := f.Functions.Get(functionKey(name)); found != nil {
		return *found, true
	}
	return function{}, false
}

// Library returns the library of a name, or nil.
func (f *Libraries) Library(name string) *lua.Library {
	if l := f.ByName.Get(value.Name(name)); l != nil {
		return *l
	}
	return nil
}

// All yields the libraries by name.
func (f *Libraries) All(yield func(*lua.Library) bool) {
	f.ByName.Each("", func(_ value.Name, l **lua.Library) bool { return yield(*l) })
}

// Covers reports whether f has a library of each name that other has.
func (f *Libraries) Covers(other *Libraries) bool {
	for l := range other.All {
		if f.Library(l.Name) == nil {
			return false
		}
	}
	return true
}

// Add adds a library to a clone. After an error the clone must be dropped.
func (f *Libraries) Add(l *lua.Library) (fail resp.Value) {
	if f.Library(l.Name) != nil {
		return resp.Err("ERR Library " + l.Name + " already exists")
	}
	for i := range l.Functions {
		switch known, ok := f.Find(l.Functions[i].Name); {
		case !ok:
			f.Functions.Put(functionKey(l.Functions[i].Name), function{&l.Functions[i], l})
		case known.Library != l: // within a library, the first one counts
			return resp.Err("ERR Function " + l.Functions[i].Name + " already exists")
		}
	}
	f.ByName.Put(value.Name(l.Name), l)
	f.tally(l, 1)
	return resp.Nil
}

// Remove removes one of its libraries from a clone.
func (f *Libraries) Remove(l *lua.Library) {
	for i := range l.Functions {
		f.Functions.Remove(functionKey(l.Functions[i].Name))
	}
	f.ByName.Remove(value.Name(l.Name))
	f.tally(l, -1)
}

// tally adds a library to the sums, or subtracts it if sign is -1.
func (f *Libraries) tally(l *lua.Library, sign int) {
	f.FunctionCount += sign * len(l.Functions)
	f.Bytes += sign * LibraryBytes(l)
	if l.Redis8 {
		f.redis8 += sign
	}
}

// LibraryBytes estimates the size of a library.
func LibraryBytes(l *lua.Library) int {
	n := CodeBytes(l.Code)
	for i := range l.Functions {
		n += functionOverhead + 2*len(l.Functions[i].Name) + len(l.Functions[i].Description)
	}
	return n
}

// functionOverhead is the size of a function besides its name and description, in bytes.
const functionOverhead = 200

// Len returns the number of libraries that were loaded with the globals of Redis 8.8, or with the others.
func (f *Libraries) Len(redis8 bool) int {
	if redis8 {
		return f.redis8
	}
	return f.ByName.Len() - f.redis8
}

// Encode writes the libraries that Len counts.
func (f *Libraries) Encode(e *value.Encoder, redis8 bool) {
	e.Uvarint(uint64(f.Len(redis8)))
	for l := range f.All {
		if l.Redis8 == redis8 {
			e.String(l.Code)
		}
	}
}

// Decode adds the libraries that Encode wrote, for a state at a level.
func (f *Libraries) Decode(d *value.Decoder, redis8 bool, at uint64) {
	if f.Len(redis8) > 0 {
		d.Fail("second list of libraries")
	}
	m, last := &lua.Machine{Redis8: redis8}, ""
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		code := d.String()
		if d.Err != nil {
			return
		}
		l, err := reloadLibrary(m, code, at)
		if err != nil || l.Name <= last || f.Add(l).IsError() {
			d.Fail("library that cannot be loaded")
			return
		}
		last = l.Name
	}
	if f.Len(redis8) == 0 {
		d.Fail("list of no libraries")
	}
}

// reloadLibrary loads a library of a snapshot in the mode in which FUNCTION LOAD ran it: code
// can register other functions in a strict run than in a lenient one. A library from before
// level 1 may exceed the limits of a strict run.
func reloadLibrary(m *lua.Machine, code string, at uint64) (*lua.Library, error) {
	if level.Bounds.On(at) {
		meter := cost.Unlimited()
		m.Meter = &meter
		l, err := m.Load(code)
		if m.Meter = nil; err == nil {
			return l, nil
		}
	}
	return m.Load(code)
}
