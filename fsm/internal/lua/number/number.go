package number

import (
	"math"
	"strconv"
	"strings"
)

// Text formats a number as tostring does: as C's %.14g.
func Text(f float64) string {
	if f == math.Trunc(f) && math.Abs(f) < 1e14 && (f != 0 || !math.Signbit(f)) {
		return strconv.FormatInt(int64(f), 10)
	}
	return FormatG(f, 14)
}

// FormatG is C's %.*g.
func FormatG(f float64, digits int) string {
	switch {
	case math.IsNaN(f):
		return nanText
	case math.IsInf(f, 1):
		return "inf"
	case math.IsInf(f, -1):
		return "-inf"
	}
	return strconv.FormatFloat(f, 'g', digits, 64)
}

// nanText is how every NaN is shown: as x86 shows those that arithmetic gives. The sign of a
// NaN differs between architectures.
const nanText = "-nan"

// ToInt converts to an integer as x86 does: what does not fit becomes the least one.
func ToInt(f float64) int64 {
	if f >= -(1<<63) && f < 1<<63 {
		return int64(f)
	}
	return math.MinInt64
}

// Parse parses a number as Lua does: by C's strtod, with blanks on both sides.
func Parse(s string) (float64, bool) {
	s = strings.Trim(s, " \t\n\v\f\r")
	if len(s) > 0 && len(s) <= 15 {
		if n, ok := shortInt(s); ok {
			return n, true
		}
	}
	body, sign := s, 1.0
	if body != "" && (body[0] == '-' || body[0] == '+') {
		if body[0] == '-' {
			sign = -1
		}
		body = body[1:]
	}
	switch strings.ToLower(body) {
	case "inf", "infinity":
		return sign * math.Inf(1), true
	case "nan":
		return math.NaN(), true
	}
	if len(body) > 1 && body[0] == '0' && body[1]|0x20 == 'x' {
		f, ok := parseHex(body)
		return sign * f, ok
	}
	n, ok := DecimalEnd(body)
	if !ok || n != len(body) {
		return 0, false
	}
	f, _ := strconv.ParseFloat(body, 64) // too large is infinity, as in C
	return sign * f, true
}

// shortInt parses plain digits, the most common case. Up to 15 of them are exact in a
// float64.
func shortInt(s string) (float64, bool) {
	n := 0
	for i := range len(s) {
		c := s[i] - '0'
		if c > 9 {
			return 0, false
		}
		n = n*10 + int(c)
	}
	return float64(n), true
}

// DecimalEnd returns the length of the decimal number at the start of s, and whether there is
// one.
func DecimalEnd(s string) (int, bool) {
	i, digits := 0, 0
	run := func() {
		for i < len(s) && s[i] >= '0' && s[i] <= '9' {
			i++
			digits++
		}
	}
	run()
	if i < len(s) && s[i] == '.' {
		i++
		run()
	}
	if digits == 0 {
		return 0, false
	}
	if i < len(s) && s[i]|0x20 == 'e' {
		mantissa := i
		i++
		if i < len(s) && (s[i] == '-' || s[i] == '+') {
			i++
		}
		digits = 0
		if run(); digits == 0 {
			i = mantissa
		}
	}
	return i, true
}

// parseHex parses 0x and hexadecimal digits, which may have a fraction and a binary exponent.
func parseHex(s string) (float64, bool) {
	if strings.Contains(s, "_") {
		return 0, false
	}
	if !strings.ContainsAny(s, "pP") {
		s += "p0"
	}
	f, err := strconv.ParseFloat(s, 64)
	if err != nil && !math.IsInf(f, 0) {
		return 0, false
	}
	return f, true
}

// ParseBase parses an integer of a base other than ten, as C's strtoul.
func ParseBase(s string, base int) (float64, bool) {
	s = strings.Trim(s, " \t\n\v\f\r")
	negative := false
	if s != "" && (s[0] == '-' || s[0] == '+') {
		negative = s[0] == '-'
		s = s[1:]
	}
	if base == 16 && len(s) > 2 && s[0] == '0' && s[1]|0x20 == 'x' {
		s = s[2:]
	}
	if s == "" || strings.Contains(s, "_") {
		return 0, false
	}
	n, err := strconv.ParseUint(s, base, 64)
	if err != nil {
		if n != math.MaxUint64 { // else too large, which is the largest, as in C
			return 0, false
		}
	} else if negative {
		n = -n
	}
	return float64(n), true
}

// ToUint converts to an unsigned integer as C does on x86.
func ToUint(f float64) uint64 {
	if f >= 1<<63 && f < 1<<64 {
		return uint64(ToInt(f-1<<63)) + 1<<63
	}
	if f >= 1<<64 {
		return 0
	}
	return uint64(ToInt(f))
}
