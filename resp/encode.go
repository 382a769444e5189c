package resp

import (
	"math"
	"strconv"
)

// A Dialect is a way to encode values.
type Dialect uint8

// The dialects.
const (
	RESP2     Dialect = iota // Redis before HELLO 3
	RESP3                    // Redis after HELLO 3
	Classic                  // RESP2 with dictionaries and a single null
	Canonical                // for storage: RESP3, with marks of their own for what it cannot tell apart: NullArray, Pairs and Keyed
	SimpleDB                 // see simpledb.go
)

// Append appends v to dst in dialect d. Kinds that the dialect lacks become the nearest one: in
// RESP2 a Map becomes a flat Array.
//
// Equal values give equal bytes. A Simple or an Error is a single line, so each CR or LF in it
// becomes a space. If a Map, Pairs or Keyed has an odd number of Elems, a Null follows the
// last. Canonical bytes are in the log and in snapshots, so they must not change between
// versions.
func (v Value) Append(dst []byte, d Dialect) []byte {
	if d == SimpleDB {
		return v.appendSimpleDB(dst)
	}
	switch v.Kind {
	case Null, NullArray:
		return appendNull(dst, v.Kind, d)
	case Simple:
		return appendLine(dst, '+', v.Str)
	case Error:
		return appendLine(dst, '-', v.Str)
	case Integer:
		return appendHeader(dst, ':', v.Int)
	case Bulk:
		return appendBulk(dst, v.Str)
	case BigNumber:
		if d.rich() {
			return appendLine(dst, '(', v.Str)
		}
		return appendBulk(dst, v.Str)
	case Array, Set, Push:
		return v.appendElems(appendHeader(dst, markOf(v.Kind, d), int64(len(v.Elems))), d)
	case Map, Pairs, Keyed:
		return v.appendPairs(dst, d)
	case Double:
		return v.appendDouble(dst, d)
	case Bool:
		return v.appendBool(dst, d)
	case Verbatim:
		return v.appendVerbatim(dst, d)
	}
	return appendNull(dst, Null, d)
}

// rich reports whether d has the types of RESP3.
func (d Dialect) rich() bool { return d == RESP3 || d == Canonical }

// only3 returns a mark of RESP3 if d has it, else that of an array.
func only3(d Dialect, mark byte) byte {
	if d.rich() {
		return mark
	}
	return '*'
}

// appendNull writes a null. RESP2 and Canonical tell a missing array from a missing string,
// the others do not.
func appendNull(dst []byte, k Kind, d Dialect) []byte {
	switch {
	case k == NullArray && (d == RESP2 || d == Canonical):
		return append(dst, "*-1\r\n"...)
	case d.rich():
		return append(dst, "_\r\n"...)
	}
	return append(dst, "$-1\r\n"...)
}

func appendHeader(dst []byte, mark byte, n int64) []byte {
	dst = append(dst, mark)
	dst = strconv.AppendInt(dst, n, 10)
	return append(dst, '\r', '\n')
}

// appendLine writes a string that ends with its line, so a line break in it would begin
// another reply.
func appendLine(dst []byte, mark byte, s string) []byte {
	dst = append(dst, mark)
	from := len(dst)
	dst = append(dst, s...)
	for i, c := range dst[from:] {
		if c == '\r' || c == '\n' {
			dst[from+i] = ' '
		}
	}
	return append(dst, '\r', '\n')
}

func appendBulk[S string | []byte](dst []byte, s S) []byte {
	dst = AppendLong(appendHeader(dst, '$', int64(len(s))), s)
	return append(dst, '\r', '\n')
}

func (v Value) appendElems(dst []byte, d Dialect) []byte {
	for i := range v.Elems {
		dst = v.Elems[i].Append(dst, d)
	}
	return dst
}

// pairsHeader returns what comes before the elements of a Map, Pairs or Keyed, and whether each
// pair is an array.
func (v *Value) pairsHeader(d Dialect) (mark byte, n int64, arrays bool) {
	pairs := int64(len(v.Elems)+1) / 2
	switch {
	case v.Kind == Pairs && d == Canonical:
		return '&', pairs, false
	case v.Kind == Keyed && d == Canonical:
		return '@', pairs, false
	case v.Kind == Map && d != RESP2, v.Kind == Keyed && d == RESP3:
		return '%', pairs, false
	case v.Kind == Pairs && d == RESP3, v.Kind == Keyed:
		return '*', pairs, true
	}
	return '*', 2 * pairs, false
}

// appendPairs writes a Map, Pairs or Keyed.
func (v Value) appendPairs(dst []byte, d Dialect) []byte {
	mark, n, arrays := v.pairsHeader(d)
	dst = appendHeader(dst, mark, n)
	for i := range v.Elems {
		if arrays && i%2 == 0 {
			dst = appendHeader(dst, '*', 2)
		}
		dst = v.Elems[i].Append(dst, d)
	}
	if len(v.Elems)%2 == 1 {
		dst = appendNull(dst, Null, d)
	}
	return dst
}

// appendDouble writes the text that the value came with, if any, so that decoding and
// encoding change nothing.
func (v Value) appendDouble(dst []byte, d Dialect) []byte {
	var buf [32]byte
	text := append(buf[:0], v.Str...)
	if len(text) == 0 {
		text = AppendFloat(text, v.Float())
	}
	if d.rich() {
		return append(append(append(dst, ','), text...), '\r', '\n')
	}
	return appendBulk(dst, text)
}

func (v Value) appendBool(dst []byte, d Dialect) []byte {
	switch {
	case d.rich() && v.Int != 0:
		return append(dst, "#t\r\n"...)
	case d.rich():
		return append(dst, "#f\r\n"...)
	case v.Int != 0:
		return append(dst, ":1\r\n"...)
	}
	return append(dst, ":0\r\n"...)
}

func (v Value) appendVerbatim(dst []byte, d Dialect) []byte {
	if !d.rich() {
		return appendBulk(dst, v.Str)
	}
	dst = appendHeader(dst, '=', int64(len("txt:")+len(v.Str)))
	dst = append(dst, "txt:"...)
	dst = append(dst, v.Str...)
	return append(dst, '\r', '\n')
}

// AppendFloat appends f as Redis 7.2 writes scores and replies: the shortest text that parses to
// the same number.
func AppendFloat(dst []byte, f float64) []byte {
	switch {
	case math.IsNaN(f):
		return append(dst, "nan"...)
	case math.IsInf(f, 1):
		return append(dst, "inf"...)
	case math.IsInf(f, -1):
		return append(dst, "-inf"...)
	case f == 0 && math.Signbit(f):
		return append(dst, "-0"...)
	case math.Abs(f) <= 1<<62 && f == math.Trunc(f):
		// Redis writes whole numbers up to 2^62 as integers.
		return strconv.AppendInt(dst, int64(f), 10)
	}
	var buf [32]byte
	sci := strconv.AppendFloat(buf[:0], f, 'e', -1, 64) // -d.ddde±dd
	digits, mark := 0, 0
	for i, c := range sci {
		if c == 'e' {
			mark = i
			break
		}
		if c >= '0' && c <= '9' {
			digits++
		}
	}
	exp, _ := strconv.Atoi(string(sci[mark+1:]))
	last := exp - digits + 1 // the power of ten of the last digit
	whole := last >= 0 && exp < digits+7
	fraction := last < 0 && (last > -7 || exp > -4 && exp < 4)
	if whole || fraction {
		return strconv.AppendFloat(dst, f, 'f', -1, 64)
	}
	dst = append(dst, sci[:mark+2]...) // up to the sign of the exponent
	if exp < 0 {
		exp = -exp
	}
	return strconv.AppendInt(dst, int64(exp), 10) // Go pads it to two digits, Redis does not
}
