package fsmtest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// Python's containers, as a client of simpledb sends them.
type (
	pyList []any
	pyDict []any // keys and values in turn
	pySet  []any
)

func python(v any) resp.Value {
	all := func(elems []any) (values []resp.Value) {
		for _, elem := range elems {
			values = append(values, python(elem))
		}
		return values
	}
	switch v := v.(type) {
	case string:
		return resp.Text(v)
	case []byte:
		return resp.Str(string(v))
	case int:
		return resp.Int(int64(v))
	case float64:
		return resp.Number(v)
	case pyList:
		return resp.List(all(v)...)
	case pyDict:
		return resp.Dict(all(v)...)
	case pySet:
		return resp.Value{Kind: resp.Set, Elems: all(v)}
	case resp.Value:
		return v
	}
	return resp.Nil
}

// Repr shows an answer much as Python does; a set is sorted.
func Repr(v resp.Value) string {
	elems := make([]string, 0, len(v.Elems))
	for _, elem := range v.Elems {
		elems = append(elems, Repr(elem))
	}
	switch v.Kind {
	case resp.Error:
		return "!" + v.Str
	case resp.Verbatim:
		return fmt.Sprintf("'%s'", v.Str)
	case resp.Bulk:
		return fmt.Sprintf("b'%s'", v.Str)
	case resp.Null:
		return "None"
	case resp.Array:
		return "[" + strings.Join(elems, ", ") + "]"
	case resp.Set:
		slices.Sort(elems)
		return "{" + strings.Join(elems, ", ") + "}"
	case resp.Map:
		for i := 0; i < len(elems); i += 2 {
			elems[i/2] = elems[i] + ": " + elems[i+1]
		}
		return "{" + strings.Join(elems[:len(elems)/2], ", ") + "}"
	}
	return strings.Trim(string(v.Append(nil, resp.SimpleDB)), ":\r\n")
}

// Simple runs a command of simpledb as a node does.
func (m *Machine) Simple(at int64, name string, args ...any) string {
	m.T.Helper()
	c := fsm.Lookup(spec.SimpleName(name))
	if c == nil || !c.ArityOK(len(args)+1) {
		m.T.Fatalf("no command %s, or not with %d arguments", name, len(args))
	}
	words := Bulks(name)
	for _, arg := range args {
		words = append(words, python(arg).AppendPlain(nil))
	}
	if c.Flags&spec.Read == 0 {
		return Repr(m.Write(at, 0, c, words, nil))
	}
	var looked fsm.Lookups
	v := m.State.Read(fsm.Request{Command: c, Args: words, Now: at, Lookups: &looked})
	if c.Flags&spec.Makes != 0 && looked.Misses > 0 {
		missed := Bulks("", name)
		for _, i := range c.KeysOf(words) {
			missed = append(missed, words[i])
		}
		m.Write(at, 0, fsm.Lookup(spec.SimpleName("MAKE")), missed, nil)
	}
	return Repr(v)
}

var huge = resp.Big("99999999999999999999")

// SimpleSteps are commands of simpledb with their answers, which are those of simpledb 0.4.3, as test/clients finds them.
var SimpleSteps = map[string][]struct {
	Want string
	Name string
	Args []any
}{
	"values": {
		{"1", "SET", []any{"k", "a"}},
		{"'a'", "GET", []any{"k"}},
		{"None", "GET", []any{[]byte("k")}},
		{"1", "SET", []any{[]byte("k"), []byte("b")}},
		{"['a', b'b', None]", "MGET", []any{"k", []byte("k"), 1}},
		{"1", "SETNX", []any{1, pyList{1}}},
		{"0", "SETNX", []any{1.0, "x"}},
		{"[1]", "GETSET", []any{1, nil}},
		{"1", "EXISTS", []any{1}},
		{"None", "POP", []any{1}},
		{"0", "EXISTS", []any{1}},
		{"2", "LEN", nil},
		{"['a', None]", "MPOP", []any{"k", "z"}},
		{"2", "MSET", []any{"a", pyList{}, "b", pyDict{"x", 1}}},
		{"!Operation against wrong key type.", "LPUSH", []any{"a", 1}},
		{"{'x': 1}", "GET", []any{"b"}},
		{"None", "MSETEX", []any{5, "c", 1}},
		{"1", "DELETE", []any{"c"}},
		{"0", "DELETE", []any{"c"}},
		{"2", "MDELETE", []any{"a", "b", "c"}},
		{"1", "FLUSH", nil},
	},
	"deadlines": {
		{"1", "SETEX", []any{"k", pyList{1}, 0.5}},
		{"1", "RPUSH", []any{"k", 2}},
		{"2", "LFLUSH", []any{"k"}},
		{"1", "EXISTS", []any{"k"}},
		{"2", "LPUSH", []any{"k", 2, 3}},
		{"3", "LPOP", []any{"k"}},
		{"None", "EXPIRE", []any{"k", -1}}, // it lasted until here
		{"0", "EXISTS", []any{"k"}},
		{"None", "EXPIRE", []any{"k", 5}},
		{"0", "LLEN", []any{"k"}},
		{"!Unhandled server error", "EXPIRE", []any{"k", "x"}},
		{"!Unhandled server error", "SETEX", []any{"k", 1, nil}},
		{"None", "EXPIRE", []any{"k", huge}},
		{"[]", "GET", []any{"k"}},
	},
	"append": {
		{"'a'", "APPEND", []any{"k", "a"}},
		{"'a'", "APPEND", []any{"k", "b"}},
		{"!Incompatible data-types", "APPEND", []any{"k", []byte("b")}},
		{"[1]", "APPEND", []any{"q", pyList{1}}},
		{"[1, 'x']", "APPEND", []any{"q", "x"}},
		{"[1, 'x', 2, [3]]", "APPEND", []any{"q", pyList{2, pyList{3}}}},
		{"{'a': 1}", "APPEND", []any{"h", pyDict{"a", 1}}},
		{"!Incompatible data-types", "APPEND", []any{"h", pyDict{"a", 1}}},
	},
	"numbers": {
		{"1", "INCR", []any{"n"}},
		{"0", "DECR", []any{"n"}},
		{"2", "INCRBY", []any{"n", 2.5}},
		{"3", "INCRBY", []any{"n", 0.5}},
		{"-4", "DECRBY", []any{"n", 7}},
		{"9223372036854775803", "INCRBY", []any{"n", 1<<63 - 1}},
		{"9223372036854775808", "INCRBY", []any{"n", 5}},
		{"109223372036854775807", "INCRBY", []any{"n", huge}},
		{"1", "INCRBY", []any{"n", resp.Big("-109223372036854775806")}},
		{"'x'", "INCRBY", []any{"t", "x"}},
		{"''", "DECRBY", []any{"u", "x"}},
		{"!Operation against wrong value type.", "INCR", []any{"t"}},
		{"!Unhandled server error", "INCRBY", []any{"n", "x"}},
		{"1", "SET", []any{"q", pyList{}}},
		{"!Operation against wrong key type.", "INCR", []any{"q"}},
	},
	"queues": {
		{"3", "RPUSH", []any{"q", 1, "1", []byte("1")}},
		{"2", "LPUSH", []any{"q", nil, pyDict{"b", pySet{1, 2}, "a", 1}}},
		{"[{'b': {1, 2}, 'a': 1}, None, 1, '1', b'1']", "GET", []any{"q"}},
		{"5", "LLEN", []any{"q"}},
		{"b'1'", "LINDEX", []any{"q", -1}},
		{"None", "LINDEX", []any{"q", 5}},
		{"None", "LINDEX", []any{"q", huge}},
		{"!Unhandled server error", "LINDEX", []any{"q", "0"}},
		{"[None, 1]", "LRANGE", []any{"q", 1, 3}},
		{"['1', b'1']", "LRANGE", []any{"q", -2}},
		{"[{'b': {1, 2}, 'a': 1}]", "LRANGE", []any{"q", nil, -4}},
		{"[]", "LRANGE", []any{"q", 3, 2}},
		{"[b'1']", "LRANGE", []any{"q", 4, huge}},
		{"1", "LREM", []any{"q", pyDict{"a", 1.0, "b", pySet{2, 1}}}},
		{"0", "LREM", []any{"q", pyDict{"a", 1, "b", pySet{2, 1}}}},
		{"1", "LREM", []any{"q", 1}},
		{"1", "LSET", []any{"q", 0, pyList{}}},
		{"0", "LSET", []any{"q", -4, 1}},
		{"2", "LTRIM", []any{"q", 0, 2}},
		{"1", "RPOPLPUSH", []any{"q", "q"}},
		{"1", "RPOPLPUSH", []any{"q", "p"}},
		{"'1'", "RPOP", []any{"q"}},
		{"None", "RPOP", []any{"q"}},
		{"1", "EXISTS", []any{"q"}},
		{"[]", "GET", []any{"q"}},
		{"0", "RPOPLPUSH", []any{"q", "new"}},
		{"!Operation against wrong key type.", "HLEN", []any{"new"}},
		{"1", "LFLUSH", []any{"p"}},
		{"0", "LFLUSH", []any{"p"}},
		{"0", "LPUSH", []any{"made"}},
		{"0", "LLEN", []any{"read"}},
		{"1", "EXISTS", []any{"read"}},
		{"5", "LEN", nil},
	},
	"hashes": {
		{"1", "HSET", []any{"h", "f", pyList{1}}},
		{"0", "HSETNX", []any{"h", "f", 1}},
		{"1", "HSETNX", []any{"h", []byte("f"), 1}},
		{"2", "HMSET", []any{"h", pyDict{nil, 2, 3, "x"}}},
		{"2", "HMSET", []any{"h", pyList{pyList{"g", 1}, pyList{"g", 2}}}},
		{"!Unhandled server error", "HMSET", []any{"h", 1}},
		{"{'f': [1], b'f': 1, None: 2, 3: 'x', 'g': 2}", "HGETALL", []any{"h"}},
		{"3", "HINCRBY", []any{"h", "g"}},
		{"1", "HINCRBY", []any{"h", "new"}},
		{"'xy'", "HINCRBY", []any{"h", 3, "y"}},
		{"!Unhandled server error", "HINCRBY", []any{"h", 3, 1}},
		{"!Unhandled server error", "HSET", []any{"h", pyList{1}, 1}},
		{"'xy'", "HGET", []any{"h", 3}},
		{"{3: 'xy', 4: None}", "HMGET", []any{"h", 3, 4}},
		{"['f', b'f', None, 3, 'g', 'new']", "HKEYS", []any{"h"}},
		{"[[1], 1, 2, 'xy', 3, 1]", "HVALS", []any{"h"}},
		{"6", "HLEN", []any{"h"}},
		{"1", "HEXISTS", []any{"h", nil}},
		{"1", "SET", []any{"h", pyDict{"a", 1}}},
		{"1", "HDEL", []any{"h", "a"}},
		{"0", "HDEL", []any{"h", "a"}},
		{"{}", "HGETALL", []any{"h"}},
		{"None", "HGET", []any{"read", "f"}},
		{"{}", "GET", []any{"read"}},
		{"!Operation against wrong key type.", "SCARD", []any{"read"}},
	},
	"sets": {
		{"3", "SADD", []any{"s", 1, "1", []byte("1"), 1.0}},
		{"{'1', 1, b'1'}", "SMEMBERS", []any{"s"}},
		{"!Unhandled server error", "SADD", []any{"s", pyList{}}},
		{"1", "SISMEMBER", []any{"s", 1}},
		{"0", "SISMEMBER", []any{"s", 2}},
		{"1", "SET", []any{"r", pySet{1, 5}}},
		{"[1]", "SINTER", []any{"s", "r"}},
		{"[5]", "SDIFF", []any{"r", "s", "made"}},
		{"set of 4", "SUNION", []any{"s", "r"}},
		{"4", "SUNIONSTORE", []any{"u", "s", "r"}},
		{"1", "SDIFFSTORE", []any{"u", "r", "s"}},
		{"!Unhandled server error", "SDIFFSTORE", []any{"u", "none"}},
		{"0", "SINTERSTORE", []any{"u", "s", "none"}},
		{"{}", "GET", []any{"u"}},
		{"2", "SREM", []any{"s", 1, "1", 7}},
		{"[b'1']", "SPOP", []any{"s", 5}},
		{"[]", "SPOP", []any{"s"}},
		{"set of 1", "SPOP", []any{"r"}},
		{"1", "SCARD", []any{"r"}},
		{"5", "LEN", nil},
	},
	"schedule": {
		{"1", "ADD", []any{"2024-02-29 10:00:00.5", "later"}},
		{"1", "ADD", []any{"2024-2-29  10:00:00", "10"}},
		{"1", "ADD", []any{[]byte("2024-02-29 10:00:00"), "9"}},
		{"1", "ADD", []any{"2024-02-29 10:00:00", "9"}},
		{"1", "ADD", []any{"2024-02-28 10:00:00", pyDict{"a", pyList{1}}}},
		{"!Timestamp must be formatted Y-m-d H:M:S", "ADD", []any{"2023-02-29 10:00:00", 1}},
		{"!Timestamp must be formatted Y-m-d H:M:S", "READ", []any{"2024-02-29"}},
		{"!Timestamp must be formatted Y-m-d H:M:S", "READ", nil},
		{"[]", "READ", []any{"2024-02-28 09:59:59.999999"}},
		{"[{'a': [1]}, '10', '9', '9']", "READ", []any{"2024-02-29 10:00:00"}},
		{"1", "LENGTH_SCHEDULE", nil},
		{"0", "LEN", nil},
		{"0", "FLUSH", nil},
		{"1", "FLUSH_SCHEDULE", nil},
		{"1", "ADD", []any{"2024-02-29 10:00:00", 10}},
		{"1", "ADD", []any{"2024-02-29 10:00:00", -9}},
		{"1", "ADD", []any{"2024-02-29 10:00:00", []byte("x")}},
		{"[-9, 10, b'x']", "READ", []any{"9999-12-31 23:59:59"}},
		{"1", "ADD", []any{"2024-02-29 10:00:00", 10}},
		{"1", "FLUSHALL", nil},
		{"0", "LENGTH_SCHEDULE", nil},
	},
}
