package random

import (
	"encoding/binary"
	"math/bits"
)

// The primes of xxhash.
const (
	xxPrime1 = 11400714785074694791
	xxPrime2 = 14029467366897019727
	xxPrime3 = 1609587929392839161
	xxPrime4 = 9650029242287828579
	xxPrime5 = 2870177450012600261
)

// odd returns what undoes a multiplication by an odd number.
func odd(n uint64) uint64 {
	x := n
	for range 6 {
		x *= 2 - n*x
	}
	return x
}

// unshift undoes h ^= h >> by.
func unshift(h uint64, by uint) uint64 {
	x := h
	for range 64/by + 1 {
		x = h ^ x>>by
	}
	return x
}

// SameHash returns n keys of 16 bytes with one 64-bit hash: the first 8 bytes are
// any, and the others follow from them.
func SameHash(n int) (keys []string) {
	h := uint64(0x123456789abcdef0)
	h = unshift(h, 32) * odd(xxPrime3)
	h = unshift(h, 29) * odd(xxPrime2)
	h = unshift(h, 33)
	round := func(k uint64) uint64 { return bits.RotateLeft64(k*xxPrime2, 31) * xxPrime1 }
	mix := func(h, k uint64) uint64 { return bits.RotateLeft64(h^round(k), 27)*xxPrime1 + xxPrime4 }
	prime5 := uint64(xxPrime5)
	for i := range uint64(n) {
		first := mix(prime5+16, i)
		k := bits.RotateLeft64((h-xxPrime4)*odd(xxPrime1), -27) ^ first
		second := bits.RotateLeft64(k*odd(xxPrime1), -31) * odd(xxPrime2)
		key := binary.LittleEndian.AppendUint64(nil, i)
		keys = append(keys, string(binary.LittleEndian.AppendUint64(key, second)))
	}
	return keys
}

// SameLongHash returns n keys of at least so many bytes with one 64-bit hash. They differ in two words
// that xxhash feeds to the same accumulator, where the second undoes the first.
func SameLongHash(n, length int) (keys []string) {
	const stripe = 32 // bytes, a word for each of four accumulators
	prime1 := uint64(xxPrime1)
	for i := range uint64(n) {
		key := make([]byte, max(length, 2*stripe))
		after := bits.RotateLeft64(prime1+xxPrime2+i*xxPrime2, 31) * xxPrime1
		binary.LittleEndian.PutUint64(key, i)
		binary.LittleEndian.PutUint64(key[stripe:], -after*odd(xxPrime2))
		keys = append(keys, string(key))
	}
	return keys
}
