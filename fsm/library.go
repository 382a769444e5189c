package fsm

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/lua"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// functions are the loaded libraries. A value is never modified but replaced by another,
// since frozen views and concurrent reads share it.
type functions struct {
	libraries []*lua.Library      // by name
	byName    map[string]function // by the name in lower case
	bytes     int                 // of all libraries
}

// A function is an entry of byName.
type function struct {
	*lua.Function
	library *lua.Library
}

func (f *functions) find(name string) (function, bool) {
	found, ok := f.byName[strings.ToLower(name)]
	return found, ok
}

func compareLibrary(l *lua.Library, name string) int { return strings.Compare(l.Name, name) }

func (f *functions) has(name string) bool {
	_, ok := slices.BinarySearchFunc(f.libraries, name, compareLibrary)
	return ok
}

// index adds the functions of a new library. Clash is the name of a function that another
// library already has. Index changes f in place, so nobody else may have f yet.
func (f *functions) index(l *lua.Library) (clash string) {
	if f.byName == nil {
		f.byName = map[string]function{}
	}
	for i := range l.Functions {
		name := strings.ToLower(l.Functions[i].Name)
		switch known, ok := f.byName[name]; {
		case !ok:
			f.byName[name] = function{&l.Functions[i], l}
		case known.library != l: // within a library, the first one counts
			return l.Functions[i].Name
		}
	}
	at, _ := slices.BinarySearchFunc(f.libraries, l.Name, compareLibrary)
	f.libraries = slices.Insert(f.libraries, at, l)
	f.bytes += libraryBytes(l)
	return ""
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

var errLibrariesFull = resp.Err("OOM libraries of functions take too much memory: FUNCTION DELETE and FUNCTION FLUSH delete them")

// replaceFunctions installs next, unless it grows beyond maxScriptBytes.
func (tx *Tx) replaceFunctions(next functions) (fail resp.Value) {
	if now := &tx.st.functions; tx.bounded() && next.bytes > max(maxScriptBytes, now.bytes) {
		return errLibrariesFull
	}
	tx.st.functions = next
	return resp.Nil
}

// loadLibrary compiles a library and runs its code, and charges the command for both.
func (tx *Tx) loadLibrary(code string) (*lua.Library, error) {
	m := &tx.st.machine
	if !tx.bounded() {
		return m.Load(code)
	}
	tx.chargeAtOnce(lua.CompileCost(code))
	defer func() { m.Meter = nil }()
	if !tx.meter.Renews() {
		m.Meter = &tx.meter
		return m.Load(code)
	}
	own := cost.New(cost.Limit) // the code has a small limit of its own, as in reloadLibrary
	m.Meter = &own
	l, err := m.Load(code)
	tx.charge(own.Spent())
	return l, err
}

// without returns a copy without the named libraries.
func (f *functions) without(names ...string) (left functions) {
	named := make(map[string]bool, len(names))
	for _, n := range names {
		named[n] = true
	}
	for _, l := range f.libraries {
		if !named[l.Name] {
			left.index(l)
		}
	}
	return left
}

// add adds all of the libraries, or none.
func (f *functions) add(replace bool, more ...*lua.Library) (fail resp.Value) {
	next := f.without()
	if replace {
		names := make([]string, 0, len(more))
		for _, l := range more {
			names = append(names, l.Name)
		}
		next = f.without(names...)
	}
	for _, l := range more {
		if next.has(l.Name) {
			return resp.Err("ERR Library " + l.Name + " already exists")
		}
		if clash := next.index(l); clash != "" {
			return resp.Err("ERR Function " + clash + " already exists")
		}
	}
	*f = next
	return resp.Nil
}

func encodeLibraries(e *value.Encoder, f *Frozen) {
	e.Uvarint(uint64(len(f.functions.libraries)))
	for _, l := range f.functions.libraries {
		e.String(l.Code)
	}
}

// reloadLibrary loads a library of a snapshot in the mode in which FUNCTION LOAD ran it: code
// can register other functions in a strict run than in a lenient one. A library from before
// LevelBounds may exceed the limits of a strict run.
func (s *State) reloadLibrary(code string) (*lua.Library, error) {
	if s.level >= LevelBounds {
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
	if len(s.functions.libraries) > 0 {
		d.Fail("second list of libraries")
	}
	last := ""
	for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
		code := d.String()
		if d.Err != nil {
			return
		}
		l, err := s.reloadLibrary(code)
		if err != nil || l.Name <= last || s.functions.index(l) != "" {
			d.Fail("library that cannot be loaded")
			return
		}
		last = l.Name
	}
	if len(s.functions.libraries) == 0 {
		d.Fail("list of no libraries")
	}
}
