package native

import (
	"reflect"
	"strings"
	"unsafe"

	lua "github.com/yuin/gopher-lua"
)

// What an Arena holds at most. A job of BullMQ's needs about half.
const (
	arenaStrings = 128
	arenaTables  = 16
	// ArenaText is the length of its longest string, and of the longest that one may be a part of.
	ArenaText = 1 << 10
)

// An Arena has memory for the first small strings and tables of a run, which the next run uses again. Most scripts
// make no others. Neither a script nor a Heap can tell its values from those on Go's heap, where a nil Arena puts all.
type Arena struct {
	strings     [arenaStrings]lua.LString // what values point to; the bytes are elsewhere, and never change
	tables      [arenaTables]spareTable
	usedStrings int
	usedTables  int
	text        strings.Builder // see Join
}

// A spareTable is a table with the parts that it gets if it needs them. Each is nil until then.
type spareTable struct {
	table       *lua.LTable
	array, keys []lua.LValue
	named       map[string]lua.LValue
	positions   map[lua.LValue]int
}

// holds reports whether there is a place for a string that keeps so many bytes alive.
func (a *Arena) holds(bytes int) bool {
	return a != nil && a.usedStrings < arenaStrings && bytes <= ArenaText
}

// String is lua.LString(s), which allocates a header for the value to point to.
func (a *Arena) String(s string) lua.LValue {
	if !a.holds(len(s)) {
		return lua.LString(s)
	}
	header := &a.strings[a.usedStrings]
	a.usedStrings++
	*header = lua.LString(s)
	var v lua.LValue = lua.LString("")
	(*[2]unsafe.Pointer)(unsafe.Pointer(&v))[1] = unsafe.Pointer(header) // as gopher-lua does for numbers
	return v
}

// Join returns the string that consists of n parts, which have about size bytes.
func (a *Arena) Join(n, size int, part func(i int) string) lua.LValue {
	var own strings.Builder
	text := &own
	if size > ShortString || !a.holds(size) {
		own.Grow(size)
	} else if text = &a.text; text.Cap()-text.Len() < 2*ShortString || text.Cap() > ArenaText {
		text.Reset()
		text.Grow(ArenaText)
	}
	start := text.Len()
	for i := range n {
		text.WriteString(part(i))
	}
	return a.String(text.String()[start:])
}

// Table is NewTable.
func (a *Arena) Table(array, hash int) *lua.LTable {
	if a == nil || a.usedTables == arenaTables || max(array, hash) > leastElements {
		return NewTable(array, hash)
	}
	s := &a.tables[a.usedTables]
	if a.usedTables++; s.table == nil {
		s.table = NewTable(0, 0)
	}
	at := unsafe.Pointer(s.table)
	if array > 0 {
		if cap(s.array) < array {
			s.array = make([]lua.LValue, array)
		}
		s.array = s.array[:array]
		tableElements.set(at, s.array[:0:array])
	}
	if hash > 0 {
		if cap(s.keys) < hash {
			s.keys, s.named, s.positions = make([]lua.LValue, hash), map[string]lua.LValue{}, map[lua.LValue]int{}
		}
		s.keys = s.keys[:hash]
		tableKeyList.set(at, s.keys[:0:hash])
		tableNamed.set(at, s.named)
		tablePlaces.set(at, s.positions)
	}
	return s.table
}

// Disown leaves the tables that are in use to the garbage collector. Call it once they may hold much, since no Heap
// finds one that the script has dropped.
func (a *Arena) Disown() {
	if a != nil {
		clear(a.tables[:a.usedTables])
		a.usedTables = 0
	}
}

// Reset takes all values back. Nothing may refer to them any more.
func (a *Arena) Reset() {
	if a == nil {
		return
	}
	clear(a.strings[:a.usedStrings])
	for i := range a.usedTables {
		a.tables[i].reset()
	}
	a.usedStrings, a.usedTables = 0, 0
}

func (s *spareTable) reset() {
	if len(s.positions) > leastElements { // a map never shrinks
		*s = spareTable{}
		return
	}
	*s.table = lua.LTable{Metatable: lua.LNil}
	clear(s.array)
	clear(s.keys)
	clear(s.named)
	clear(s.positions)
	s.array, s.keys = s.array[:0], s.keys[:0]
}

var tablePlaces = fieldOf[map[lua.LValue]int](reflect.TypeFor[lua.LTable](), tablePositions)

// rawSet is t.RawSet(key, v), which allocates two more headers for a string that is a new key.
func rawSet(t *lua.LTable, key, v lua.LValue) {
	at := unsafe.Pointer(t)
	name, ok := key.(lua.LString)
	named, keys := tableNamed.of(at), tableKeyList.of(at)
	// With as many names as keys none was deleted, so a new name has no position yet.
	if !ok || v == lua.LNil || named == nil || keys == nil || len(named) != len(keys) {
		t.RawSet(key, v)
		return
	}
	if named[string(name)] = v; len(named) > len(keys) {
		tablePlaces.of(at)[key] = len(keys)
		tableKeyList.set(at, append(keys, key))
	}
}
