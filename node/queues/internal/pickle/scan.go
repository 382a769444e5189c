// Package pickle reads Python's pickles of protocols 2 to 5 for display. It executes nothing, and its memory is
// bounded whatever the input is.
package pickle

import (
	"encoding/binary"
	"fmt"
	"iter"
	"math"
	"math/big"
	"slices"
	"strings"
)

// fixed has the size of an opcode's argument, and counted that of the length before it.
var (
	fixed   = [256]int{0x80: 1, 0x95: 8, 'K': 1, 'M': 2, 'J': 4, 'G': 8, 'q': 1, 'r': 4, 'h': 1, 'j': 4}
	counted = [256]int{0x8c: 1, 'X': 4, 0x8d: 8, 'C': 1, 'B': 4, 0x8e: 8, 0x96: 8, 'U': 1, 'T': 4, 0x8a: 1, 0x8b: 4}
)

func unsigned(b string) uint64 {
	var padded [8]byte
	copy(padded[:], b)
	return binary.LittleEndian.Uint64(padded[:])
}

// instructions yields each opcode with its argument, up to STOP or to where the data are cut off.
func instructions(data string) iter.Seq2[byte, string] {
	return func(yield func(byte, string) bool) {
		for len(data) > 0 && len(data) > counted[data[0]] {
			op, start := data[0], 1+counted[data[0]]
			size := uint64(fixed[op]) + unsigned(data[1:start])
			if data = data[start:]; op == 'c' { // GLOBAL has two lines
				module := strings.IndexByte(data, '\n') + 1
				size = uint64(module + strings.IndexByte(data[module:], '\n') + 1)
			}
			if size > uint64(len(data)) || !yield(op, data[:size]) || op == '.' {
				return
			}
			data = data[size:]
		}
	}
}

// number returns the int64, *big.Int or float64 that an instruction pushes, or nil.
func number(op byte, arg string) any {
	switch op {
	case 'K', 'M':
		return int64(unsigned(arg))
	case 'J':
		return int64(int32(unsigned(arg)))
	case 'G':
		return math.Float64frombits(binary.BigEndian.Uint64([]byte(arg)))
	case 0x8a: // LONG1; a longer one is shown as its bytes
		b := []byte(arg)
		slices.Reverse(b)
		n := new(big.Int).SetBytes(b)
		if len(b) > 0 && b[0] >= 0x80 {
			n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
		}
		return n
	}
	return nil
}

func uuid(n *big.Int) string {
	hex := fmt.Sprintf("%032x", n)
	return strings.Join([]string{hex[:8], hex[8:12], hex[12:16], hex[16:20], hex[20:]}, "-")
}

// A Ref is the number under which an earlier value of a pickle was memoized.
type Ref uint64

// Tokens yields what the instructions push, in a pickle of any size or its start: a string, a number, a Ref, or nil
// for anything else.
func Tokens(data string) iter.Seq[any] {
	return func(yield func(any) bool) {
		if !strings.HasPrefix(data, "\x80") {
			return
		}
		for op, arg := range instructions(data) {
			token := number(op, arg)
			switch {
			case op == 0x80, op == 0x95, op == 0x94, op == 'q', op == 'r': // PROTO, FRAME, MEMOIZE, BINPUT, LONG_BINPUT
				continue
			case op == 'c': // GLOBAL counts as the three instructions that later protocols have for it
				module, name, _ := strings.Cut(strings.TrimSpace(arg), "\n")
				if !yield(module) || !yield(name) {
					return
				}
			case op == 'h', op == 'j': // BINGET, LONG_BINGET
				token = Ref(unsigned(arg))
			case token == nil && counted[op] > 0:
				token = arg
			}
			if !yield(token) {
				return
			}
		}
	}
}

// HasNumber reports whether the text of a number or UUID matches, in a pickle of any size or its start.
func HasNumber(data string, matches func(string) bool) bool {
	if !strings.HasPrefix(data, "\x80") {
		return false
	}
	for op, arg := range instructions(data) {
		n := number(op, arg)
		if long, ok := n.(*big.Int); n != nil && matches(fmt.Sprint(n)) || ok && long.BitLen() > 96 && matches(uuid(long)) {
			return true
		}
	}
	return false
}
