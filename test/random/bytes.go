package random

import "math/rand/v2"

// Bytes draws n bytes, most of which have all bits set or none.
func Bytes(r *rand.Rand, n int) string {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.IntN(256))
		if r.IntN(3) > 0 {
			b[i] = byte(r.IntN(2) * 0xff)
		}
	}
	return string(b)
}
