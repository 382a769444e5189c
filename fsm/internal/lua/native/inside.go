package native

import (
	"reflect"

	lua "github.com/yuin/gopher-lua"
)

// Gopher-lua does not say how deep calls nest, nor how much memory a thread or a table takes.
// This file reads that from its unexported fields by reflection, and never writes. See "What
// upstream would need" in fsm/internal/lua/DESIGN.md.
var (
	threadStack     = fieldIndex(reflect.TypeFor[lua.LState](), "stack")
	threadRegistry  = fieldIndex(reflect.TypeFor[lua.LState](), "reg")
	registryArray   = fieldIndex(reflect.TypeFor[lua.LState]().Field(threadRegistry).Type.Elem(), "array")
	stackSegments   = fieldIndex(stackType(), "segIdx")
	stackInSegment  = fieldIndex(stackType(), "segSp")
	tableArray      = fieldIndex(reflect.TypeFor[lua.LTable](), "array")
	tableKeys       = fieldIndex(reflect.TypeFor[lua.LTable](), "keys")
	tableStrings    = fieldIndex(reflect.TypeFor[lua.LTable](), "strdict")
	tableOthers     = fieldIndex(reflect.TypeFor[lua.LTable](), "dict")
	tablePositions  = fieldIndex(reflect.TypeFor[lua.LTable](), "k2i")
	framesInSegment = lua.FramesPerSegment

	stackSegmentList = fieldIndex(stackType(), "segments")
	frameFunction    = fieldIndex(frameType(), "Fn")
	framePlace       = fieldIndex(frameType(), "Pc")
	functionIsGo     = fieldIndex(reflect.TypeFor[lua.LFunction](), "IsG")
	functionProto    = fieldIndex(reflect.TypeFor[lua.LFunction](), "Proto")
	protoCode        = fieldIndex(reflect.TypeFor[lua.FunctionProto](), "Code")
)

// fieldIndex finds a field. It panics at the start of the process if another version of
// gopher-lua has none.
func fieldIndex(t reflect.Type, name string) int {
	f, ok := t.FieldByName(name)
	if !ok {
		panic("gopher-lua: " + t.String() + " has no field " + name)
	}
	return f.Index[0]
}

// stackType returns the type of a thread's stack of calls.
func stackType() reflect.Type {
	return reflect.ValueOf(lua.NewState(lua.Options{SkipOpenLibs: true, MinimizeStackMemory: true})).Elem().Field(threadStack).Elem().Type().Elem()
}

// frameType returns the type of a call.
func frameType() reflect.Type {
	segment := stackType().Field(fieldIndex(stackType(), "segments")).Type.Elem().Elem()
	return segment.Field(0).Type.Elem()
}

// CallsFromGo returns how many of a thread's calls, from one depth to another, were made by
// metamethods, iterators and library functions, and not by an instruction that calls. Those
// take Go's stack.
func CallsFromGo(L *lua.LState, from, to int) (n int) {
	segments := reflect.ValueOf(L).Elem().Field(threadStack).Elem().Elem().Field(stackSegmentList)
	called := false
	for i := max(from-1, 0); i < to; i++ {
		if i >= from && !called {
			n++
		}
		frame := segments.Index(i / framesInSegment).Elem().Field(0).Index(i % framesInSegment)
		f := frame.Field(frameFunction).Elem()
		if called = !f.Field(functionIsGo).Bool(); called {
			code := f.Field(functionProto).Elem().Field(protoCode)
			at := int(frame.Field(framePlace).Int()) - 1
			op := int(code.Index(max(at, 0)).Uint() >> 26)
			called = op == lua.OP_CALL || op == lua.OP_TAILCALL
		}
	}
	return n
}

// Frames returns how deep the calls of a thread nest.
func Frames(L *lua.LState) int {
	s := reflect.ValueOf(L).Elem().Field(threadStack).Elem().Elem()
	return int(s.Field(stackSegments).Uint())*framesInSegment + int(s.Field(stackInSegment).Uint())
}

// Registers returns how many values a thread's stack has room for.
func Registers(L *lua.LState) int { return cap(slotsOf(L)) }

// Walked returns how many places LTable.Next has passed from one key of t to the next. Nil
// stands for the start and the end.
func Walked(t *lua.LTable, from, to lua.LValue) int {
	a, ok := from.(lua.LNumber)
	b, ok2 := to.(lua.LNumber)
	if (ok || from == lua.LNil) && ok2 && b > a && b < lua.LNumber(lua.MaxArrayIndex) && a >= 0 {
		return int(b - a)
	}
	v := reflect.ValueOf(t).Elem()
	array, keys := v.Field(tableArray).Len(), v.Field(tableKeys).Len()
	inArray := (ok || from == lua.LNil) && a >= 0 && a < lua.LNumber(array) && a == lua.LNumber(int(a))
	if !inArray && keys <= v.Field(tableStrings).Len()+v.Field(tableOthers).Len() {
		return 1 // no place is empty
	}
	first, last := array, array+keys
	if inArray {
		first = int(a)
	} else if from != lua.LNil {
		first += place(v, from)
	}
	if to != lua.LNil {
		last = array + place(v, to)
	}
	return max(last-first, 1)
}

// place returns the place of a key that is not in the array.
func place(table reflect.Value, key lua.LValue) int {
	if at := table.Field(tablePositions).MapIndex(reflect.ValueOf(&key).Elem()); at.IsValid() {
		return int(at.Int()) + 1
	}
	return 0
}
