package native

import (
	"reflect"
	"unsafe"

	lua "github.com/yuin/gopher-lua"
)

// Estimated sizes of gopher-lua's objects in bytes. They decide which scripts are refused, so other
// numbers need a new level of the cluster. They follow from lengths and never from capacities, which
// depend on the version of Go.
const (
	slotBytes     = 16
	stringBytes   = 16  // the header, which a value points to
	numberBytes   = 256 // the virtual machine allocates numbers in blocks, and each may keep its own
	tableBytes    = 96
	elementBytes  = 20 // a slot, and the spare room of a growing array
	leastElements = 32
	hashBytes     = 2800 // the three containers of a hash part, with room for 32 fields
	fieldBytes    = 160
	functionBytes = 64
	upvalueBytes  = 64
	threadBytes   = 6 << 10
	frameBytes    = 80

	sharedNumbers = 128 // whole numbers from 0 up to this are not allocated
)

// ReplyBytes estimates the memory of an array of n strings that a command has returned, including
// the reply itself while it is converted.
func ReplyBytes(n int) int {
	const replyValue = 56
	return tableBytes + n*(replyValue+slotBytes+stringBytes) + max(n-lua.MaxArrayIndex, 0)*fieldBytes
}

// A Heap adds up the memory that can be reached from the values that it is shown. The result
// depends on the values alone, not on their order or addresses. So a string counts once for each
// reference to it: whether two strings share their bytes can differ between nodes. The zero Heap is
// empty.
type Heap struct {
	Bytes  int // of everything but Text
	Text   int // the bytes of strings beyond their first ShortString
	Values int // how many were visited

	seen map[unsafe.Pointer]struct{}
	todo []any // objects that were seen and not opened yet
}

// A registry is the value stack of a thread.
type registry struct{ at unsafe.Pointer }

// Add adds a value, or a *lua.Upvalue, and all that it refers to.
func (h *Heap) Add(root any) {
	if u, ok := root.(*lua.Upvalue); ok {
		h.object(unsafe.Pointer(u), u)
	} else if v, ok := root.(lua.LValue); ok {
		h.value(v)
	}
	for len(h.todo) > 0 {
		last := len(h.todo) - 1
		o := h.todo[last]
		h.todo = h.todo[:last]
		h.open(o)
	}
}

func (h *Heap) value(v lua.LValue) {
	h.Values++
	switch x := v.(type) {
	case lua.LString:
		h.Bytes += stringBytes + min(len(x), ShortString)
		h.Text += max(len(x)-ShortString, 0)
	case lua.LNumber:
		if !(x >= 0 && x < sharedNumbers) || x != lua.LNumber(int(x)) {
			h.Bytes += numberBytes
		}
	case *lua.LTable:
		h.object(unsafe.Pointer(x), v)
	case *lua.LFunction:
		h.object(unsafe.Pointer(x), v)
	case *lua.LState:
		h.object(unsafe.Pointer(x), v)
	}
}

// object queues the object at an address, unless it was seen before.
func (h *Heap) object(at unsafe.Pointer, o any) {
	if _, ok := h.seen[at]; ok || at == nil {
		return
	}
	if h.seen == nil {
		h.seen = map[unsafe.Pointer]struct{}{}
	}
	h.seen[at] = struct{}{}
	h.todo = append(h.todo, o)
}

func (h *Heap) open(o any) {
	switch o := o.(type) {
	case *lua.LTable:
		h.table(o)
	case *lua.LFunction:
		h.Bytes += functionBytes + slotBytes*len(o.Upvalues)
		h.value(o.Env)
		for _, u := range o.Upvalues {
			h.object(unsafe.Pointer(u), u)
		}
	case *lua.Upvalue: // even a closed one keeps its neighbor and the stack that it came from
		h.Bytes += upvalueBytes
		h.value(o.Value())
		next, stack := upvalueNext.of(unsafe.Pointer(o)), upvalueRegistry.of(unsafe.Pointer(o))
		h.object(unsafe.Pointer(next), next)
		h.object(stack, registry{stack})
	case *lua.LState:
		h.thread(o)
	case registry:
		slots := registrySlots.of(o.at)
		h.Bytes += slotBytes * len(slots)
		h.values(slots)
	}
}

func (h *Heap) values(all []lua.LValue) {
	for _, v := range all {
		h.value(v)
	}
}

func (h *Heap) table(t *lua.LTable) {
	at := unsafe.Pointer(t)
	h.Bytes += tableBytes
	h.value(t.Metatable)
	if array := tableElements.of(at); array != nil {
		h.Bytes += elementBytes * max(len(array), leastElements)
		h.values(array)
	}
	keys, named := tableKeyList.of(at), tableNamed.of(at) // keys has the deleted ones, too
	if keys == nil && named == nil {
		return
	}
	h.Bytes += hashBytes + fieldBytes*len(keys)
	h.values(keys)
	for _, v := range named {
		h.value(v)
	}
	for _, v := range tableKeyed.of(at) {
		h.value(v)
	}
}

func (h *Heap) thread(L *lua.LState) {
	stack, frames := threadSlots.of(unsafe.Pointer(L)), Frames(L)
	h.Bytes += threadBytes + frameBytes*frames
	h.object(stack, registry{stack})
	segments := reflect.ValueOf(L).Elem().Field(threadStack).Elem().Elem().Field(stackSegmentList)
	for i := range frames {
		frame := segments.Index(i / framesInSegment).Elem().Field(0).Index(i % framesInSegment)
		h.value((*lua.LFunction)(frame.Field(frameFunction).UnsafePointer()))
	}
}

// ClearStack drops the values that earlier calls have left above the top of an idle thread's
// stack. A Heap would count them, and they depend on what this node has run before.
func ClearStack(L *lua.LState) { clear(slotsOf(L)) }

// slotsOf returns a thread's stack of values.
func slotsOf(L *lua.LState) []lua.LValue { return registrySlots.of(threadSlots.of(unsafe.Pointer(L))) }

// Discards reports whether the caller of the running function takes none of its results.
func Discards(L *lua.LState) bool { return frameResults.of(threadFrame.of(unsafe.Pointer(L))) == 0 }

var (
	threadFrame  = fieldOf[unsafe.Pointer](reflect.TypeFor[lua.LState](), fieldIndex(reflect.TypeFor[lua.LState](), "currentFrame"))
	frameResults = fieldOf[int](frameType(), fieldIndex(frameType(), "NRet"))
)

// The unexported fields that a Heap follows. Reflection cannot return their contents as values.
var (
	tableElements   = fieldOf[[]lua.LValue](reflect.TypeFor[lua.LTable](), tableArray)
	tableKeyList    = fieldOf[[]lua.LValue](reflect.TypeFor[lua.LTable](), tableKeys)
	tableNamed      = fieldOf[map[string]lua.LValue](reflect.TypeFor[lua.LTable](), tableStrings)
	tableKeyed      = fieldOf[map[lua.LValue]lua.LValue](reflect.TypeFor[lua.LTable](), tableOthers)
	threadSlots     = fieldOf[unsafe.Pointer](reflect.TypeFor[lua.LState](), threadRegistry)
	registrySlots   = fieldOf[[]lua.LValue](reflect.TypeFor[lua.LState]().Field(threadRegistry).Type.Elem(), registryArray)
	upvalueNext     = fieldOf[*lua.Upvalue](reflect.TypeFor[lua.Upvalue](), fieldIndex(reflect.TypeFor[lua.Upvalue](), "next"))
	upvalueRegistry = fieldOf[unsafe.Pointer](reflect.TypeFor[lua.Upvalue](), fieldIndex(reflect.TypeFor[lua.Upvalue](), "reg"))
)

// A field is the offset of a field of type T in a struct.
type field[T any] uintptr

// fieldOf panics at the start of the process if another version of gopher-lua has given the field
// another type. An unsafe.Pointer stands for a pointer to an unexported type.
func fieldOf[T any](in reflect.Type, index int) field[T] {
	f, want := in.Field(index), reflect.TypeFor[T]()
	if f.Type != want && (want.Kind() != reflect.UnsafePointer || f.Type.Kind() != reflect.Pointer) {
		panic("gopher-lua: field " + f.Name + " of " + in.String() + " is no " + want.String())
	}
	return field[T](f.Offset)
}

func (f field[T]) of(object unsafe.Pointer) T { return *(*T)(unsafe.Add(object, f)) }

func (f field[T]) set(object unsafe.Pointer, v T) { *(*T)(unsafe.Add(object, f)) = v }
