package input

import (
	"math/big"
	"regexp"
	"strings"
)

var sizePattern = regexp.MustCompile(`^(\d+(?:\.\d+)?)[\s\p{Zs}]*([a-z]*)$`)

// units follow redis.conf, in which 1gb is binary and 1g is decimal. Kubernetes agrees on 1G.
var units = map[string]int64{
	"": 1, "b": 1,
	"k": 1e3, "kb": 1 << 10, "ki": 1 << 10, "kib": 1 << 10,
	"m": 1e6, "mb": 1 << 20, "mi": 1 << 20, "mib": 1 << 20,
	"g": 1e9, "gb": 1 << 30, "gi": 1 << 30, "gib": 1 << 30,
	"t": 1e12, "tb": 1 << 40, "ti": 1 << 40, "tib": 1 << 40,
}

// Size parses a number of bytes, such as 512mb, 2Gi or "1.5 GB". It rounds up, so that a small
// limit does not become 0, which means no limit.
func Size(text string) (bytes uint64, ok bool) {
	m := sizePattern.FindStringSubmatch(strings.ToLower(strings.TrimSpace(text)))
	if m == nil {
		return 0, false
	}
	unit := units[m[2]]
	if unit == 0 || unit == 1 && strings.Contains(m[1], ".") {
		return 0, false
	}
	size, ok := new(big.Rat).SetString(m[1])
	if !ok {
		return 0, false
	}
	size.Mul(size, big.NewRat(unit, 1))
	whole := new(big.Int).Quo(size.Num(), size.Denom())
	if !size.IsInt() {
		whole.Add(whole, big.NewInt(1))
	}
	return whole.Uint64(), whole.IsUint64()
}
