package resp

import (
	"bytes"
	"math"
	"strconv"
)

// parseInt parses a decimal integer with an optional sign. It takes no spaces, and nothing
// out of range.
func parseInt(b []byte) (int64, bool) {
	neg := false
	if len(b) > 0 && (b[0] == '-' || b[0] == '+') {
		neg = b[0] == '-'
		b = b[1:]
	}
	if len(b) == 0 {
		return 0, false
	}
	var n uint64
	for _, c := range b {
		c -= '0'
		if c > 9 || n > (1<<63)/10 {
			return 0, false
		}
		n = n*10 + uint64(c)
	}
	if neg {
		return -int64(n), n <= 1<<63 // -(1<<63) is MinInt64
	}
	return int64(n), n <= math.MaxInt64
}

// parseLength parses an integer as strictly as Redis does in headers: without a plus sign or a
// leading zero.
func parseLength(b []byte) (int64, bool) {
	digits := b
	if len(digits) > 0 && digits[0] == '-' {
		digits = digits[1:]
	}
	if len(digits) == 0 || digits[0] == '+' || digits[0] == '-' {
		return 0, false
	}
	if digits[0] == '0' && len(b) > 1 {
		return 0, false
	}
	return parseInt(b)
}

// parseFloat parses a double of RESP3. Unlike strconv, it refuses hexadecimal digits, "infinity"
// and upper case.
func parseFloat(b []byte) (float64, bool) {
	switch string(b) {
	case "inf", "+inf":
		return math.Inf(1), true
	case "-inf":
		return math.Inf(-1), true
	case "nan", "-nan":
		return math.NaN(), true
	}
	if len(bytes.TrimLeft(b, "0123456789+-.eE")) > 0 {
		return 0, false
	}
	f, err := strconv.ParseFloat(string(b), 64)
	return f, err == nil
}

// bigNumber reports whether b is an integer of any size.
func bigNumber(b []byte) bool {
	if len(b) > 0 && (b[0] == '-' || b[0] == '+') {
		b = b[1:]
	}
	return len(b) > 0 && len(bytes.TrimLeft(b, "0123456789")) == 0
}
