package str

import (
	"encoding/binary"
	"math/bits"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/resp"
)

var (
	errNotHLL     = resp.Err("WRONGTYPE Key is not a valid HyperLogLog string value.")
	errCorruptHLL = resp.Err("INVALIDOBJ Corrupted HLL object detected")
)

const (
	hllIndexBits = 14
	hllRegisters = 1 << hllIndexBits
	hllHashBits  = 64 - hllIndexBits // bits of a hash after the register's index
	hllMagic     = "HYLL"
	hllHeader    = 16
	hllDense     = 0 // the encodings
	hllSparse    = 1
	hllDenseSize = hllHeader + hllRegisters*6/8
	hllStale     = 0x80 // in the last byte of the header

	// maxSparse is hll-sparse-max-bytes, the longest string in the sparse encoding.
	maxSparse = 3000

	hllSteps   = 2 * hllRegisters // the most bytes of the sparse encoding that are read: two for each register
	mergeSteps = hllRegisters / 4 // of reading all registers
)

// registers are the decoded registers of a HyperLogLog. The hash of an element chooses
// one, which keeps the highest rank that it has seen. High ranks are rare, so they tell
// how many different elements there were; see estimate.
type registers [hllRegisters]uint8

// newHLL returns an empty HyperLogLog.
func newHLL() []byte {
	b := append(make([]byte, 0, 64), hllMagic...)
	b = append(b, hllSparse, 0, 0, 0)
	b = append(b, make([]byte, 8)...)
	return appendZeros(b, hllRegisters)
}

// hllAt returns the HyperLogLog at a key.
func hllAt(tx *exec.Tx, key []byte) (s string, exists bool, fail resp.Value) {
	t, exists, fail := textAt(tx, key)
	if !exists || fail.IsError() {
		return "", exists, fail
	}
	switch head := t.Head(hllHeader); {
	case len(head) < hllHeader, !strings.HasPrefix(head, hllMagic), head[4] > hllSparse,
		head[4] == hllDense && t.Len() != hllDenseSize:
		return "", true, errNotHLL
	}
	return FlatText(tx, t, 0, t.Len()), true, resp.Nil
}

// hllPlace returns an element's register and the rank to raise it to: the position of the
// first bit set in the rest of the hash.
func hllPlace(element []byte) (index int, rank uint8) {
	hash := murmur64(element, hllSeed)
	rest := hash>>hllIndexBits | 1<<hllHashBits
	return int(hash % hllRegisters), uint8(1 + bits.TrailingZeros64(rest))
}

// pfAdd creates the key even if no elements are given.
func pfAdd(tx *exec.Tx, args [][]byte) resp.Value {
	s, exists, fail := hllAt(tx, args[1])
	if fail.IsError() {
		return fail
	}
	tx.Charge(cost.Made(len(s)))
	elements := args[2:]
	for ; exists && len(elements) > 0 && counts(s, elements[0]); elements = elements[1:] { // most do, and need no copy
		tx.Charge(raiseSteps(s) + cost.Read(len(elements[0])))
	}
	if exists && len(elements) == 0 {
		return exec.Bool(false)
	}
	h := hyperLogLog{b: []byte(s)}
	if !exists {
		h.b = newHLL()
	}
	changed := !exists
	for _, element := range elements {
		tx.Charge(raiseSteps(h.b) + cost.Read(len(element)))
		grew, ok := h.raise(hllPlace(element))
		if !ok {
			return errCorruptHLL
		}
		changed = changed || grew
	}
	if changed {
		h.b[hllHeader-1] |= hllStale
		putText(tx, args[1], h.finish())
		tx.Notify(notify.String, "pfadd", args[1])
	}
	return exec.Bool(changed)
}

// counts reports whether an element would leave a HyperLogLog as it is.
func counts(s string, element []byte) bool {
	index, rank := hllPlace(element)
	if s[4] == hllDense {
		return denseAt(s, index) >= rank
	}
	for at := hllHeader; at < len(s); {
		op, ok := sparseAt(s, at)
		if index -= op.run; !ok || index < 0 {
			return op.rank >= rank
		}
		at += op.size
	}
	return false
}

// raiseSteps returns the steps of raising a register.
func raiseSteps[S string | []byte](s S) int {
	if s[4] == hllDense {
		return cost.Element
	}
	return cost.Insert + cost.Made(min(len(s), hllSteps))
}

// pfCount trusts the cached cardinality only for a single key: that of several is not the
// sum of theirs.
func pfCount(tx *exec.Tx, args [][]byte) resp.Value {
	var all registers
	for _, key := range args[1:] {
		tx.Charge(cost.Lookup)
		s, exists, fail := hllAt(tx, key)
		switch {
		case fail.IsError():
			return fail
		case !exists:
			continue
		case len(args) == 2 && s[hllHeader-1]&hllStale == 0:
			return resp.Int(int64(binary.LittleEndian.Uint64([]byte(s[hllHeader-8 : hllHeader]))))
		}
		tx.Charge(mergeSteps)
		if !all.merge(s) {
			return errCorruptHLL
		}
	}
	return resp.Int(all.estimate())
}

// pfMerge merges into the first key, which is a source, too. The result is dense if one
// of the sources is.
func pfMerge(tx *exec.Tx, args [][]byte) resp.Value {
	tx.Charge(cost.Times(len(args), cost.Lookup))
	tx.Missing(args[1:]...)
	var all registers
	dense := false
	for _, key := range args[1:] {
		s, exists, fail := hllAt(tx, key)
		switch {
		case fail.IsError():
			return fail
		case !exists:
			continue
		}
		tx.Charge(mergeSteps)
		dense = dense || s[4] == hllDense
		if !all.merge(s) {
			return errCorruptHLL
		}
	}
	s, exists, _ := hllAt(tx, args[1])
	tx.Charge(cost.Made(len(s)) + mergeSteps)
	h := hyperLogLog{b: []byte(s)}
	if !exists {
		h.b = newHLL()
	}
	if dense && !h.makeDense() {
		return errCorruptHLL
	}
	for i := 0; i < len(all) && h.b[4] == hllSparse; i++ {
		if all[i] > 0 {
			tx.Charge(cost.Insert + cost.Made(max(len(h.b)-maxSparse, 0)))
			h.raise(i, all[i]) // always ok, since merge has checked the encoding
		}
	}
	if h.b[4] == hllDense {
		all.pack(h.b) // they include its own
	}
	h.b[hllHeader-1] |= hllStale
	putText(tx, args[1], h.finish())
	tx.Notify(notify.String, "pfadd", args[1])
	return resp.OK
}

// merge raises the registers to those of s. It returns false if s is corrupt.
func (r *registers) merge(s string) bool {
	if s[4] == hllDense {
		r.mergeDense(s)
		return true
	}
	first := 0
	for at := hllHeader; at < len(s); {
		op, ok := sparseAt(s, at)
		if !ok || first+op.run > hllRegisters {
			return false
		}
		if op.rank > 0 {
			for i := first; i < first+op.run; i++ {
				r[i] = max(r[i], op.rank)
			}
		}
		first += op.run
		at += op.size
	}
	return first == hllRegisters
}

// mergeDense takes eight registers at a time: six bytes of s, and a word of r.
func (r *registers) mergeDense(s string) {
	const tops = 0x8080808080808080
	s = s[hllHeader:]
	for i := 0; i < len(r) && len(s) >= 6; i, s = i+8, s[6:] {
		x := uint64(s[0]) | uint64(s[1])<<8 | uint64(s[2])<<16 | uint64(s[3])<<32 | uint64(s[4])<<40 | uint64(s[5])<<48
		x = x&0x00000fff00000fff | x<<4&0x0fff00000fff0000
		x = x&0x003f003f003f003f | x<<2&0x3f003f003f003f00
		old := binary.LittleEndian.Uint64(r[i:])
		greater := ((x | tops) - old) & tops >> 7 * 0xff // the bytes in which x is not less
		binary.LittleEndian.PutUint64(r[i:], x&greater|old&^greater)
	}
}

// pack writes all registers into a HyperLogLog of the dense encoding.
func (r *registers) pack(b []byte) {
	b = b[hllHeader:]
	for from := r[:]; len(from) >= 4 && len(b) >= 3; from, b = from[4:], b[3:] {
		b[0] = from[0] | from[1]<<6
		b[1] = from[1]>>2 | from[2]<<4
		b[2] = from[2]>>4 | from[3]<<2
	}
}

// denseAt returns register i of the dense encoding, which has six bits for each, the
// lowest first.
func denseAt[S string | []byte](s S, i int) uint8 {
	at, shift := hllHeader+i*6/8, i*6%8
	word := uint16(s[at])
	if at+1 < len(s) {
		word |= uint16(s[at+1]) << 8
	}
	return uint8(word>>shift) & 63
}

func setDense(b []byte, i int, rank uint8) {
	at, shift := hllHeader+i*6/8, i*6%8
	b[at] = b[at]&^(63<<shift) | rank<<shift
	if shift > 2 {
		shift = 8 - shift
		b[at+1] = b[at+1]&^(63>>shift) | rank>>shift
	}
}
