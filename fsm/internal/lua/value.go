package lua

import (
	"cmp"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/fsm/internal/lua/native"
	"github.com/trivetdb/trivet/fsm/internal/lua/number"
	"github.com/trivetdb/trivet/resp"
)

// maxReplyDepth bounds how deep the tables of a reply may nest.
const maxReplyDepth = 500

var errDepth = resp.Err("ERR reached lua stack limit")

// reply converts a value that the script returned to a reply. The script has ended by
// now, so nothing here can raise an error: without steps left it returns early.
func (r *run) reply(v lua.LValue, depth int) resp.Value {
	if !r.Use(replyCost) || depth > maxReplyDepth {
		return errDepth
	}
	switch v := v.(type) {
	case lua.LString:
		return resp.Str(string(v))
	case lua.LNumber:
		return resp.Int(number.ToInt(float64(v)))
	case lua.LBool:
		switch {
		case r.resp3:
			return resp.Truth(bool(v))
		case bool(v):
			return resp.Int(1)
		}
	case *lua.LTable:
		return r.tableReply(v, depth)
	}
	return resp.Nil
}

// tableReply converts a table. Some fields make it a special reply, else it is an array.
func (r *run) tableReply(t *lua.LTable, depth int) resp.Value {
	if s, ok := native.Text(t.RawGetString("err")); ok && t.RawGetString("err").Type() == lua.LTString {
		r.relayed = depth == 0 && t.RawGetString(relayed) == lua.LTrue
		return resp.Err(status(s))
	}
	if s, ok := t.RawGetString("ok").(lua.LString); ok {
		return resp.Status(status(string(s)))
	}
	if f, ok := t.RawGetString("double").(lua.LNumber); ok {
		return resp.Float(float64(f))
	}
	if m, ok := t.RawGetString("map").(*lua.LTable); ok {
		return r.mapReply(m, depth)
	}
	if m, ok := t.RawGetString("set").(*lua.LTable); ok {
		return r.setReply(m, depth)
	}
	if s, ok := t.RawGetString("big_number").(lua.LString); ok {
		return resp.Big(oneLine(string(s)))
	}
	if m, ok := t.RawGetString("verbatim_string").(*lua.LTable); ok {
		s, ok := m.RawGetString("string").(lua.LString)
		if _, ok2 := m.RawGetString("format").(lua.LString); ok && ok2 {
			return resp.Text(string(s))
		}
	}
	list := resp.List()
	if r.Measured() { // growing a long reply would take more than twice its memory
		n := 0
		for native.At(t, n+1) != lua.LNil {
			n++
		}
		if !r.Reserve(n * resp.ElemCost) {
			return errDepth
		}
		list.Elems = slices.Grow(list.Elems, n)
	}
	for i := 1; ; i++ {
		v := native.At(t, i)
		if v == lua.LNil {
			return list
		}
		list.Elems = append(list.Elems, r.reply(v, depth+1))
		if r.Left < 0 {
			return errDepth
		}
	}
}

// mapReply keeps the order of insertion, the same on all nodes.
func (r *run) mapReply(m *lua.LTable, depth int) resp.Value {
	r.Use(r.walk(m))
	dict := resp.Dict()
	for k, v := m.Next(lua.LNil); k != lua.LNil && r.Left >= 0; k, v = m.Next(k) {
		r.Reserve(4 * resp.ElemCost)
		dict.Elems = append(dict.Elems, r.reply(k, depth+1), r.reply(v, depth+1))
	}
	return dict
}

func (r *run) setReply(m *lua.LTable, depth int) resp.Value {
	r.Use(r.walk(m))
	set := resp.Value{Kind: resp.Set}
	for k, _ := m.Next(lua.LNil); k != lua.LNil && r.Left >= 0; k, _ = m.Next(k) {
		r.Reserve(2 * resp.ElemCost)
		set.Elems = append(set.Elems, r.reply(k, depth+1))
	}
	return set
}

// value converts a command's reply to a Lua value.
func (r *run) value(v resp.Value) lua.LValue {
	r.replied += len(v.Str)
	r.Use(1 + len(v.Str)/native.BytesPerStep)
	if r.Strict() && !r.Use(native.ElementCost) {
		return lua.LFalse // the caller sees that the run has ended; the rest of a large reply must take no memory
	}
	if r.resp3 {
		if l, ok := r.value3(v); ok {
			return l
		}
	}
	switch v.Kind {
	case resp.Simple:
		return field("ok", lua.LString(v.Str))
	case resp.Error:
		return field("err", lua.LString(v.Str))
	case resp.Integer, resp.Bool:
		return native.Integer(v.Int)
	case resp.Bulk, resp.Verbatim, resp.BigNumber:
		return r.Arena.String(v.Str)
	case resp.Double:
		return lua.LString(cmp.Or(v.Str, string(resp.AppendFloat(nil, v.Float()))))
	case resp.Null, resp.NullArray:
		return lua.LFalse
	}
	if v.Kind == resp.Keyed {
		return r.twos(v.Elems)
	}
	return r.array(v.Elems)
}

// abandoned reports whether the run has ended at a limit, so that nothing will look at the values that are being made.
func (r *run) abandoned() bool { return r.Strict() && r.Left < 0 }

// twos returns a table with one table for each pair of elements.
func (r *run) twos(elems []resp.Value) *lua.LTable {
	t := native.NewTable(0, 0)
	for i := 0; i+1 < len(elems) && !r.abandoned(); i += 2 {
		t.Append(r.array(elems[i : i+2]))
	}
	return t
}

// array returns a table with the elements. It is charged before it is made.
func (r *run) array(elems []resp.Value) *lua.LTable {
	r.Use(native.HashCost)
	if r.Strict() {
		r.Use(native.TableCost)
		if !r.Reserve(native.ReplyBytes(len(elems))) {
			elems = nil
		}
	}
	t := r.Arena.Table(len(elems), 0)
	for i, e := range elems {
		t.RawSetInt(i+1, r.value(e))
	}
	return t
}

// value3 converts what is different after redis.setresp(3).
func (r *run) value3(v resp.Value) (lua.LValue, bool) {
	switch v.Kind {
	case resp.Null, resp.NullArray:
		return lua.LNil, true
	case resp.Bool:
		return lua.LBool(v.Int != 0), true
	case resp.Double:
		return field("double", lua.LNumber(v.Float())), true
	case resp.Verbatim:
		t := field("string", lua.LString(v.Str))
		t.RawSetString("format", lua.LString("txt"))
		return field("verbatim_string", t), true
	case resp.Map, resp.Keyed:
		t := native.NewTable(0, 0)
		for i := 0; i+1 < len(v.Elems); i += 2 {
			r.payHash()
			t.RawSet(r.value(v.Elems[i]), r.value(v.Elems[i+1]))
		}
		return field("map", t), true
	case resp.Set:
		t := native.NewTable(0, 0)
		for _, e := range v.Elems {
			r.payHash()
			t.RawSet(r.value(e), lua.LTrue)
		}
		return field("set", t), true
	case resp.Pairs:
		return r.twos(v.Elems), true
	}
	return nil, false
}

// payHash pays for an element of a hash table.
func (r *run) payHash() {
	if r.Strict() {
		r.Use(native.HashCost)
		r.Reserve(native.HashCost * native.BytesPerStep)
	}
}

// field returns a table with one field.
func field(name string, v lua.LValue) *lua.LTable {
	t := native.NewTable(0, 1)
	t.RawSetString(name, v)
	return t
}

// argument appends v to dst, and reports whether it can be an argument of a command.
func argument(dst []byte, v lua.LValue) ([]byte, bool) {
	switch v := v.(type) {
	case lua.LString:
		return append(dst, v...), true
	case lua.LNumber:
		if v == 0 {
			return append(dst, '0'), true
		}
		return resp.AppendFloat(dst, float64(v)), true
	}
	return dst, false
}

// errorReply returns the table of redis.error_reply. A single word is not taken for an error
// code: it gets the code ERR.
func errorReply(s string) *lua.LTable {
	s, _, _ = strings.Cut(strings.TrimPrefix(s, "-"), "\x00")
	if !strings.Contains(s, " ") {
		s = "ERR " + s
	}
	return field("err", lua.LString(strings.Clone(oneLine(s))))
}
