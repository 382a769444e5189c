package lua

import (
	"math"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/lua/number"
)

// A verb is one conversion of string.format: flags, width, precision, letter. It means
// what C's printf makes of it, which Go's fmt does not in all cases.
type verb struct {
	minus, plus, space, hash, zero bool
	width                          int
	precision                      int // -1 for none
	letter                         byte
}

func stringFormat(c call) int {
	format := c.Str(1)
	c.PayMade(len(format))
	var b strings.Builder
	arg := 1
	for i := 0; i < len(format); i++ {
		if format[i] != '%' {
			b.WriteByte(format[i])
			continue
		}
		if i++; i < len(format) && format[i] == '%' {
			b.WriteByte('%')
			continue
		}
		if arg++; arg > c.GetTop() {
			c.ArgError(arg, "no value")
		}
		v, end := c.verb(format, i)
		c.Pay(verbCost)
		s := c.convert(v, arg)
		c.PayMade(len(s))
		c.Fits(b.Len() + len(s))
		b.WriteString(s)
		i = end
	}
	return c.PushText(b.String())
}

// verb parses the conversion that starts at i. It also returns the position of its letter.
func (c call) verb(format string, i int) (verb, int) {
	end := len(format) - len(strings.TrimLeft(format[i:], "-+ #0"))
	flags := format[i:end]
	i = end
	has := func(flag string) bool { return strings.Contains(flags, flag) }
	v := verb{minus: has("-"), plus: has("+"), space: has(" "), hash: has("#"), zero: has("0"), precision: -1}
	if len(flags) > 5 {
		c.Raise("invalid format (repeated flags)")
	}
	digits := func() (n int) {
		for k := 0; k < 2 && i < len(format) && format[i] >= '0' && format[i] <= '9'; k++ {
			n = n*10 + int(format[i]-'0')
			i++
		}
		return n
	}
	v.width = digits()
	if i < len(format) && format[i] == '.' {
		i++
		v.precision = digits()
	}
	if i < len(format) && format[i] >= '0' && format[i] <= '9' {
		c.Raise("invalid format (width or precision too long)")
	}
	if i < len(format) {
		v.letter = format[i]
	}
	if v.letter == 0 || strings.IndexByte("cdiouxXeEfgGqs", v.letter) < 0 {
		c.Raise("invalid option '%%%s' to 'format'", strings.TrimRight(string(v.letter), "\x00"))
	}
	return v, i
}

// convert formats argument n.
func (c call) convert(v verb, n int) string {
	switch v.letter {
	case 'c':
		s, _, _ := strings.Cut(v.pad(string([]byte{byte(c.Int(n))})), "\x00") // C's strings end there
		return s
	case 'd', 'i':
		return v.integer(number.ToInt(c.Num(n)))
	case 'o', 'u', 'x', 'X':
		return v.unsigned(number.ToUint(c.Num(n)))
	case 'e', 'E', 'f', 'g', 'G':
		c.Pay(floatCost * (1 + max(v.precision, 0)/16))
		return v.float(c.Num(n))
	case 'q':
		c.PayMade(4 * len(c.Str(n)))
		return quoted(c.Str(n))
	}
	s := c.Str(n)
	c.PayRead(len(s))
	if v.precision < 0 && len(s) >= 100 {
		return s
	}
	if at := strings.IndexByte(s, 0); at >= 0 { // C's strings end there
		s = s[:at]
	}
	if v.precision >= 0 && v.precision < len(s) {
		s = s[:v.precision]
	}
	return v.pad(s)
}

// pad fills s up to the width with blanks.
func (v verb) pad(s string) string {
	blanks := v.width - len(s)
	switch {
	case blanks <= 0:
		return s
	case v.minus:
		return s + strings.Repeat(" ", blanks)
	}
	return strings.Repeat(" ", blanks) + s
}

// fill fills up to the width: with zeros after the sign if the flag 0 is set, else blanks.
func (v verb) fill(sign, digits string) string {
	if zeros := v.width - len(sign) - len(digits); v.zero && !v.minus && zeros > 0 {
		digits = strings.Repeat("0", zeros) + digits
	}
	return v.pad(sign + digits)
}

func (v verb) sign(negative bool) string {
	switch {
	case negative:
		return "-"
	case v.plus:
		return "+"
	case v.space:
		return " "
	}
	return ""
}

func (v verb) integer(n int64) string {
	digits := strings.TrimPrefix(strconv.FormatInt(n, 10), "-")
	return v.whole(v.sign(n < 0), digits)
}

// whole formats an integer. Its precision is the least number of digits.
func (v verb) whole(sign, digits string) string {
	if v.precision < 0 {
		return v.fill(sign, digits)
	}
	if v.precision == 0 && digits == "0" {
		digits = ""
	}
	if zeros := v.precision - len(digits); zeros > 0 {
		digits = strings.Repeat("0", zeros) + digits
	}
	return v.pad(sign + digits)
}

func (v verb) unsigned(n uint64) string {
	base := map[byte]int{'o': 8, 'u': 10, 'x': 16, 'X': 16}[v.letter]
	digits, sign := strconv.FormatUint(n, base), ""
	if v.hash && n != 0 {
		sign = map[byte]string{'o': "0", 'x': "0x", 'X': "0x"}[v.letter]
	}
	if v.letter == 'X' {
		digits, sign = strings.ToUpper(digits), strings.ToUpper(sign)
	}
	return v.whole(sign, digits)
}

func (v verb) float(f float64) string {
	letter := v.letter | 0x20
	upper := func(s string) string {
		if v.letter < 'a' {
			return strings.ToUpper(s)
		}
		return s
	}
	switch {
	case math.IsNaN(f):
		return v.pad(upper("-nan"))
	case math.IsInf(f, 0):
		return v.pad(upper(v.sign(f < 0) + "inf"))
	}
	precision := v.precision
	if precision < 0 {
		precision = 6
	}
	if letter == 'g' && precision == 0 {
		precision = 1
	}
	digits := strings.TrimPrefix(strconv.FormatFloat(f, letter, precision, 64), "-")
	if v.hash && !strings.Contains(digits, ".") {
		mantissa, exponent, cut := strings.Cut(digits, "e")
		if digits = mantissa + "."; cut {
			digits += "e" + exponent
		}
	}
	return v.fill(v.sign(math.Signbit(f)), upper(digits))
}

// quoted returns s as a literal of Lua's.
func quoted(s string) string {
	b := []byte{'"'}
	for i := range len(s) {
		switch c := s[i]; c {
		case '"', '\\', '\n':
			b = append(b, '\\', c)
		case '\r':
			b = append(b, `\r`...)
		case 0:
			b = append(b, `\000`...)
		default:
			b = append(b, c)
		}
	}
	return string(append(b, '"'))
}
