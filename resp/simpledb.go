package resp

import (
	"bytes"
	"encoding/json"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

// The dialect of simpledb, which grew out of classic. Its values are Python's: text is a Verbatim,
// bytes are a Bulk, and 1 equals 1.0 and true.

// maxDigits is the length of the longest integer, as in Python.
const maxDigits = 4300

func (v Value) appendSimpleDB(dst []byte) []byte {
	switch v.Kind {
	case Simple:
		return appendLine(dst, '+', v.Str)
	case Error:
		return appendLine(dst, '-', v.Str)
	case Integer, Bool:
		return appendHeader(dst, ':', v.Int)
	case BigNumber:
		return appendLine(dst, ':', v.Str)
	case Double:
		return appendWhole(dst, v.Float())
	case Bulk:
		return appendBulk(dst, v.Str)
	case Verbatim:
		dst = AppendLong(appendHeader(dst, '^', int64(len(v.Str))), v.Str)
		return append(dst, '\r', '\n')
	case Array, Push, Pairs, Set:
		return v.appendElems(appendHeader(dst, markOf(v.Kind, SimpleDB), int64(len(v.Elems))), SimpleDB)
	case Map, Keyed:
		return v.appendElems(appendHeader(dst, '%', int64(len(v.Elems)/2)), SimpleDB)
	}
	return append(dst, "$-1\r\n"...)
}

// appendWhole writes the whole part of a number.
func appendWhole(dst []byte, f float64) []byte {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return append(dst, "$-1\r\n"...)
	}
	dst = append(dst, ':')
	if f = math.Trunc(f); f == 0 {
		f = 0 // not -0
	}
	return append(strconv.AppendFloat(dst, f, 'f', 0, 64), '\r', '\n')
}

// Number returns an Integer if f is whole and not too large, else a Double.
func Number(f float64) Value {
	if f == math.Trunc(f) && math.Abs(f) < 1<<63 {
		return Int(int64(f))
	}
	return Float(f)
}

// fromSimple is fromLine for the dialect of simpledb.
func (p *parser) fromSimple(mark byte, line []byte) (Value, error) {
	switch mark {
	case '+':
		return Str(string(line)), nil
	case '-':
		return Err(string(line)), nil
	case ':':
		if v, ok := simpleNumber(line); ok {
			return v, nil
		}
		return Value{}, errBadRequest
	case '$', '^', '@':
		n, ok := parseLength(line)
		switch {
		case ok && n == -1 && mark == '$':
			return Nil, nil
		case !ok || n < 0:
			return Value{}, errBadRequest
		}
		return Value{}, p.openString(mark, n)
	case '*', '%', '&':
		n, ok := parseLength(line)
		if !ok {
			return Value{}, errBadRequest
		}
		kind := Array
		if mark == '%' {
			kind = Map
		} else if mark == '&' {
			kind = Set
		}
		return p.openArray(kind, max(n, 0))
	}
	return Str(string(mark) + string(line)), nil
}

// simpleNumber parses a number as Python would: integers of any length, and floats that
// become integers if they are whole.
func simpleNumber(line []byte) (Value, bool) {
	if n, ok := parseInt(line); ok {
		return Int(n), true
	}
	if bigNumber(line) && len(line) <= maxDigits {
		minus, digits := "", string(bytes.TrimLeft(line, "+-0"))
		if line[0] == '-' {
			minus = "-"
		}
		return Value{Kind: BigNumber, Str: minus + digits}, true
	}
	f, ok := parseFloat(line)
	return Number(f), ok && !math.IsInf(f, 0) && !math.IsNaN(f)
}

// fromSimpleString parses a string of text or JSON.
func (p *parser) fromSimpleString(mark byte, s []byte) (Value, error) {
	if !utf8.Valid(s) {
		return Value{}, errBadRequest
	}
	if mark == '^' {
		return Text(string(s)), nil
	}
	return p.json(s)
}

// json parses JSON within the limits.
func (p *parser) json(s []byte) (Value, error) {
	if !json.Valid(s) {
		return Value{}, errBadRequest
	}
	d := json.NewDecoder(bytes.NewReader(s))
	d.UseNumber()
	var open []Value
	for {
		token, err := d.Token()
		if err != nil {
			return Value{}, errBadRequest
		}
		if p.used += ElemCost; p.used > p.lim.Total {
			return Value{}, errTooLarge
		}
		v, ok := fromJSON(token)
		switch {
		case !ok:
			return Value{}, errBadRequest
		case token == json.Delim('[') || token == json.Delim('{'):
			if open = append(open, v); len(open)+len(p.stack) > p.lim.Depth {
				return Value{}, errTooDeep
			}
			continue
		case token == json.Delim(']') || token == json.Delim('}'):
			v = open[len(open)-1]
			open = open[:len(open)-1]
		}
		if len(open) == 0 {
			return v, nil
		}
		top := &open[len(open)-1]
		top.Elems = append(top.Elems, v)
	}
}

// fromJSON returns the value of a token. An opening bracket gives an empty array or map.
func fromJSON(token json.Token) (Value, bool) {
	switch t := token.(type) {
	case json.Delim:
		if t == '{' {
			return Dict(), true
		}
		return List(), true
	case string:
		return Text(t), true
	case json.Number:
		return simpleNumber([]byte(t))
	case bool:
		return Int(Truth(t).Int), true
	}
	return Nil, true
}

// distinct removes duplicate keys of dictionaries and elements of sets. As in Python, a key keeps
// its first position and its last value. It returns false if a key or an element of a set is a
// container, which Python refuses.
func (v Value) distinct() (Value, bool) {
	for i := range v.Elems {
		elem, ok := v.Elems[i].distinct()
		if !ok || elem.IsError() {
			return v, false
		}
		v.Elems[i] = elem
	}
	step := 1
	switch v.Kind {
	case Map:
		step = 2
	case Set:
	default:
		return v, true
	}
	places := make(map[string]int, len(v.Elems)/step)
	kept := v.Elems[:0]
	for i := 0; i < len(v.Elems); i += step {
		key := v.Elems[i]
		name := string(key.AppendPlain(nil))
		if PlainContainer([]byte(name[:min(len(name), 2)])) {
			return v, false
		}
		if at, twice := places[name]; twice {
			if step == 2 {
				kept[at+1] = v.Elems[i+1]
			}
			continue
		}
		places[name] = len(kept)
		kept = append(kept, v.Elems[i:i+step]...)
	}
	v.Elems = kept
	return v, true
}

// Entries returns the alternating keys and values of Python's dict(v), where v is a dictionary or
// an array of pairs.
func (v Value) Entries() ([]Value, bool) {
	switch v.Kind {
	case Map:
		return v.Elems, true
	case Array:
		d := Dict()
		for _, pair := range v.Elems {
			if pair.Kind != Array || len(pair.Elems) != 2 {
				return nil, false
			}
			d.Elems = append(d.Elems, pair.Elems...)
		}
		d, ok := d.distinct()
		return d.Elems, ok
	}
	return nil, false
}

// AppendPlain appends v as a string, which is how values of simpledb are stored. Text stays as it
// is, an integer becomes its digits, and bytes that are not UTF-8 stay as they are. Any other
// value is a zero byte and its Canonical encoding. Equal numbers, texts and bytes give equal
// strings, and different values different ones.
func (v Value) AppendPlain(dst []byte) []byte {
	switch v.Kind {
	case Integer:
		return strconv.AppendInt(dst, v.Int, 10)
	case Bulk, Verbatim:
		if _, number := parseLength([]byte(v.Str[:min(len(v.Str), 21)])); number || strings.HasPrefix(v.Str, "\x00") {
			break
		}
		if utf8.ValidString(v.Str) == (v.Kind == Verbatim) {
			return AppendLong(dst, v.Str)
		}
	}
	return v.Append(append(dst, 0), Canonical)
}

// PlainContainer reports whether b is an array, a dictionary or a set that AppendPlain wrote. These
// cannot be a key, a field or a member.
func PlainContainer(b []byte) bool {
	return len(b) > 1 && b[0] == 0 && (b[1] == '*' || b[1] == '%' || b[1] == '~')
}

// ParsePlain returns the value of a string that AppendPlain or a client of another dialect wrote.
// It returns false if the value takes more than room, counted like Limits.Total. The value is a
// copy.
func ParsePlain[S string | []byte](s S, room int) (Value, bool) {
	if len(s) > 0 && s[0] == 0 {
		lim := NoLimits
		lim.Depth, lim.Total = DefaultLimits.Depth, max(room, 1)
		v, rest, err := ParseValue(bytesOf(s)[1:], lim)
		switch {
		case err == errTooLarge:
			return Value{}, false
		case err == nil && len(rest) == 0:
			return v, true
		}
	}
	if len(s) <= 20 {
		if n, ok := parseLength([]byte(s)); ok {
			return Int(n), true
		}
	}
	text := string(s)
	if !utf8.ValidString(text) {
		return Str(text), true
	}
	return Text(text), true
}
