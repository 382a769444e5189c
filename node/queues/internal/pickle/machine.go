package pickle

import (
	"slices"
	"strings"
)

// An object is a container, or the call that would make an instance.
type object struct {
	class       string // "" for a container
	dict        bool
	args, items []any // a dictionary's items are its keys and values by turns
	state       any
}

// A machine builds the objects of a pickle. Its methods panic if that is malformed.
type machine struct {
	stack []any
	marks []int
	memo  map[uint64]any
}

func (m *machine) push(v any) { m.stack = append(m.stack, v) }
func (m *machine) top() any   { return m.stack[len(m.stack)-1] }

func (m *machine) pop(n int) []any {
	rest := len(m.stack) - n
	taken := slices.Clone(m.stack[rest:])
	m.stack = m.stack[:rest]
	return taken
}

func (m *machine) popMark() []any {
	mark := m.marks[len(m.marks)-1]
	m.marks = m.marks[:len(m.marks)-1]
	return m.pop(len(m.stack) - mark)
}

func (m *machine) add(items []any, dict bool) {
	o := m.top().(*object)
	o.items, o.dict = append(o.items, items...), dict
}

// call takes a callable, its arguments, and perhaps those with keywords.
func (m *machine) call(parts []any) {
	class, named := parts[0].(string)
	if !named { // a method, as getattr(class, name) returns it
		class, _ = parts[0].(*object).args[0].(string)
	}
	o := &object{class: class, args: parts[1].(*object).items}
	if len(parts) > 2 {
		o.state = parts[2]
	}
	m.push(o)
}

func (m *machine) step(op byte, arg string) {
	switch op {
	case 0x80, 0x95, 0x98: // PROTO, FRAME, READONLY_BUFFER
	case '(': // MARK
		m.marks = append(m.marks, len(m.stack))
	case '0': // POP
		m.pop(1)
	case '1': // POP_MARK
		m.popMark()
	case 0x94: // MEMOIZE
		m.memo[uint64(len(m.memo))] = m.top()
	case 'q', 'r': // BINPUT, LONG_BINPUT
		m.memo[unsigned(arg)] = m.top()
	case 'h', 'j': // BINGET, LONG_BINGET
		m.push(m.memo[unsigned(arg)])
	case 'a': // APPEND
		m.add(m.pop(1), false)
	case 's': // SETITEM
		m.add(m.pop(2), true)
	case 'e', 'u', 0x90: // APPENDS, SETITEMS, ADDITEMS
		m.add(m.popMark(), op == 'u')
	case 'R', 0x81: // REDUCE, NEWOBJ
		m.call(m.pop(2))
	case 0x92: // NEWOBJ_EX
		m.call(m.pop(3))
	case 'b': // BUILD
		state := m.pop(1)[0]
		m.top().(*object).state = state
	default:
		m.push(m.value(op, arg))
	}
}

const maxName = 200

func (m *machine) value(op byte, arg string) any {
	switch op {
	case 'N': // NONE
		return nil
	case 0x88, 0x89: // NEWTRUE, NEWFALSE
		return op == 0x88
	case ']', ')', '}', 0x8f: // an empty list, tuple, dictionary or set
		return &object{dict: op == '}'}
	case 0x85, 0x86, 0x87: // TUPLE1 to TUPLE3
		return &object{items: m.pop(int(op - 0x84))}
	case 't', 0x91: // TUPLE, FROZENSET
		return &object{items: m.popMark()}
	case 'c': // GLOBAL
		return strings.Join(strings.Fields(arg), ".")
	case 0x93: // STACK_GLOBAL
		parts := m.pop(2)
		module, name := parts[0].(string), parts[1].(string)
		return module[:min(len(module), maxName)] + "." + name[:min(len(name), maxName)]
	}
	if n := number(op, arg); n != nil {
		return n
	}
	if counted[op] == 0 {
		panic("unknown opcode")
	}
	return arg
}
