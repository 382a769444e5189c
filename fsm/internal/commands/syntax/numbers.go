package syntax

import (
	"math"
	"math/big"
	"strconv"
	"strings"
)

// The x87 extended format, in which Redis adds on amd64. It makes 0.1+0.2 equal 0.3.
const (
	FloatBits   = 64     // of the mantissa
	MaxFloatExp = 16384  // numbers are below 2 to this power
	minFloatExp = -16445 // smaller numbers become zero
	MaxFloat    = 5120   // bytes of a number's text

	FloatStep = 4   // steps for a byte of the text
	FloatSum  = 100 // steps for a sum
)

// Float reads a number as C's strtold does. Ok is false for an invalid number or one
// out of range, finite for an infinity.
func Float(text []byte) (f *big.Float, finite, ok bool) {
	if len(text) >= MaxFloat {
		return nil, false, false
	}
	s := strings.ToLower(string(text))
	digits := s
	if s != "" && (s[0] == '+' || s[0] == '-') {
		digits = s[1:]
	}
	if digits == "inf" || digits == "infinity" {
		return nil, false, true
	}
	known, exponent := "0123456789.e+-", "e"
	if strings.HasPrefix(digits, "0x") {
		known, exponent, digits = "0123456789abcdef.p+-", "p", digits[2:]
	}
	if strings.Trim(digits, known) != "" {
		return nil, false, false
	}
	// Round twice, but the first time so finely that it cannot matter.
	f, _, err := big.ParseFloat(s, 0, 4*FloatBits, big.ToNearestEven)
	if err != nil || f.IsInf() {
		return nil, false, false
	}
	f.SetPrec(FloatBits)
	mantissa, _, _ := strings.Cut(digits, exponent)
	if f.Sign() == 0 {
		return f, true, strings.Trim(mantissa, "0.") == ""
	}
	exp := f.MantExp(nil)
	return f, true, exp >= minFloatExp && exp <= MaxFloatExp
}

// FormatFloat writes f as Redis does: 17 decimals, without trailing zeros.
func FormatFloat(f *big.Float) string {
	s := f.Text('f', 17)
	s = strings.TrimRight(s, "0")
	s = strings.TrimRight(s, ".")
	if s == "-0" {
		return "0"
	}
	return s
}

// Strtod reads all of s as C does in the default locale, except for NaN. A number out of
// range becomes an infinity or zero.
func Strtod(s string) (f float64, fits, ok bool) {
	digits := strings.TrimLeft(s, "+-")
	if len(s)-len(digits) > 1 || strings.Contains(s, "_") {
		return 0, false, false
	}
	mantissaEnd := "eE"
	if hex := len(digits) > 1 && digits[0] == '0' && digits[1]|' ' == 'x'; hex {
		if mantissaEnd = "pP"; !strings.ContainsAny(s, mantissaEnd) {
			s += "p0" // Go requires an exponent
		}
		digits = digits[2:]
	}
	f, err := strconv.ParseFloat(s, 64)
	switch {
	case math.IsNaN(f):
		return 0, false, false
	case err != nil && math.IsInf(f, 0): // out of range: err is nil for inf itself
		return f, false, true
	case err != nil:
		return 0, false, false
	case f == 0:
		if end := strings.IndexAny(digits, mantissaEnd); end >= 0 {
			digits = digits[:end]
		}
		return f, strings.Trim(digits, "0.") == "", true
	}
	return f, true, true
}
