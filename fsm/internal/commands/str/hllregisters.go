package str

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/trivetdb/trivet/resp"
)

// A hyperLogLog is a HyperLogLog for changing. Its sparse encoding is a sequence of ops,
// one for each run of equal registers:
//
//	00rrrrrr            a run of 1 to 64 zeros
//	01rrrrrr rrrrrrrr   a run of 1 to 16384 zeros
//	1vvvvvrr            a run of 1 to 4 registers of the value 1 to 32
//
// The bytes must be those of Redis after the same commands, so ops are split and joined
// exactly as there.
type hyperLogLog struct {
	b []byte
	// An op and its first register, where find starts. Zero for the first op.
	at, first int
}

const (
	maxShortZeros  = 64
	maxSparseValue = 32
	maxValueRun    = 4
	joinedOps      = 5 // how many ops join looks at
)

// A sparseOp is an op of the sparse encoding. Its rank is 0 for zeros.
type sparseOp struct {
	size, run int
	rank      uint8
}

// sparseAt reads the op at an offset. Ok is false if it is truncated.
func sparseAt[S string | []byte](s S, at int) (op sparseOp, ok bool) {
	c := s[at]
	switch {
	case c&0x80 != 0:
		return sparseOp{1, int(c&3) + 1, c>>2&31 + 1}, true
	case c&0x40 == 0:
		return sparseOp{1, int(c) + 1, 0}, true
	case at+1 == len(s):
		return op, false
	}
	return sparseOp{2, (int(c&63)<<8 | int(s[at+1])) + 1, 0}, true
}

// appendZeros appends a run of zeros, which may be empty.
func appendZeros(b []byte, run int) []byte {
	switch {
	case run == 0:
		return b
	case run <= maxShortZeros:
		return append(b, byte(run-1))
	}
	return append(b, 0x40|byte((run-1)>>8), byte(run-1))
}

// appendRun appends a run of registers of a rank, which may be empty.
func appendRun(b []byte, rank uint8, run int) []byte {
	switch {
	case rank == 0:
		return appendZeros(b, run)
	case run == 0:
		return b
	}
	return append(b, valueOp(rank, run))
}

func valueOp(rank uint8, run int) byte { return 0x80 | (rank-1)<<2 | byte(run-1) }

// raise sets a register to at least rank and reports whether that changed it. Ok is false
// if the encoding is corrupt. Calls with increasing indexes do not search from the start.
//
// In the sparse encoding the op with the register becomes up to three: what is before the
// register, the register, and what is after it. If that would pass maxSparse bytes, or
// the rank maxSparseValue, the encoding becomes dense, and stays so.
func (h *hyperLogLog) raise(index int, rank uint8) (grew, ok bool) {
	if h.b[4] == hllDense {
		if denseAt(h.b, index) >= rank {
			return false, true
		}
		setDense(h.b, index, rank)
		return true, true
	}
	at, prev, first, op, ok := h.find(index)
	switch {
	case !ok:
		return false, false
	case rank > maxSparseValue:
		return h.raiseDense(index, rank)
	case op.rank >= rank:
		return false, true
	}
	var raw [5]byte
	seq := appendRun(raw[:0], op.rank, index-first)
	seq = append(seq, valueOp(rank, 1))
	seq = appendRun(seq, op.rank, first+op.run-1-index)
	longer := len(seq) - op.size
	if longer > 0 && len(h.b)+longer > maxSparse {
		return h.raiseDense(index, rank)
	}
	h.b = slices.Replace(h.b, at, at+op.size, seq...)
	h.join(prev)
	return true, true
}

// find returns the op of a register, the op's first register, and the offset of the op
// before it.
func (h *hyperLogLog) find(index int) (at, prev, first int, op sparseOp, ok bool) {
	if h.at == 0 || index < h.first {
		h.at, h.first = hllHeader, 0
	}
	at, first = h.at, h.first
	prev, prevFirst := at, first
	for ; at < len(h.b); at += op.size {
		if op, ok = sparseAt(h.b, at); !ok {
			return 0, 0, 0, op, false
		}
		if index < first+op.run {
			if at == h.at && at > hllHeader { // the op before it is unknown
				h.at = 0
				return h.find(index)
			}
			return at, prev, first, op, true
		}
		// Nothing before prev will change, so the next search can start there.
		h.at, h.first = prev, prevFirst
		prev, prevFirst = at, first
		first += op.run
	}
	return 0, 0, 0, op, false
}

// join merges adjacent ops of equal rank among the next few ops.
func (h *hyperLogLog) join(at int) {
	for n := joinedOps; n > 0 && at < len(h.b); n-- {
		op, ok := sparseAt(h.b, at)
		if !ok {
			return
		}
		if op.rank > 0 && at+1 < len(h.b) {
			next, ok := sparseAt(h.b, at+1)
			if ok && next.rank == op.rank && op.run+next.run <= maxValueRun {
				h.b = slices.Replace(h.b, at, at+2, valueOp(op.rank, op.run+next.run))
				continue
			}
		}
		at += op.size
	}
}

// raiseDense is raise for the dense encoding.
func (h *hyperLogLog) raiseDense(index int, rank uint8) (grew, ok bool) {
	if !h.makeDense() {
		return false, false
	}
	return h.raise(index, rank)
}

// makeDense converts to the dense encoding. It returns false if the sparse one is corrupt.
func (h *hyperLogLog) makeDense() bool {
	if h.b[4] == hllDense {
		return true
	}
	var r registers
	if !r.merge(string(h.b)) {
		return false
	}
	dense := make([]byte, hllDenseSize)
	copy(dense, h.b[:hllHeader])
	dense[4] = hllDense
	r.pack(dense)
	h.b = dense
	return true
}

// finish returns the value to store, after which h must not change.
func (h *hyperLogLog) finish() string {
	if h.b[4] == hllDense {
		return resp.Shared(h.b)
	}
	return string(h.b) // without the room that it had for growing
}

// hllAlpha is 1/(2 ln 2).
const hllAlpha = 0.721347520444481703680

// estimate returns the cardinality by Ertl's improved estimator ("New cardinality
// estimation algorithms for HyperLogLog sketches", 2017). Each product is converted to
// float64, which rounds it: otherwise some processors would fuse it with the sum, and
// nodes could differ.
func (r *registers) estimate() int64 {
	var parts [4][256]uint16 // so that equal neighbours do not wait for each other's count
	for rest := r[:]; len(rest) >= 4; rest = rest[4:] {
		parts[0][rest[0]]++
		parts[1][rest[1]]++
		parts[2][rest[2]]++
		parts[3][rest[3]]++
	}
	var ranks [hllHashBits + 2]int // higher ranks are corrupt
	for k := range ranks {
		ranks[k] = int(parts[0][k] + parts[1][k] + parts[2][k] + parts[3][k])
	}
	const m = float64(hllRegisters)
	z := float64(m * ertlTau((m-float64(ranks[hllHashBits+1]))/m))
	for k := hllHashBits; k >= 1; k-- {
		z = float64(0.5 * (z + float64(ranks[k])))
	}
	z += float64(m * ertlSigma(float64(ranks[0])/m))
	e := float64(float64(hllAlpha*m)*m) / z
	if e >= 1<<63 { // corrupt data; Redis returns this on amd64
		return math.MinInt64
	}
	return int64(math.Round(e))
}

// ertlSigma is x plus the sum of x^(2^k) 2^(k-1).
func ertlSigma(x float64) float64 {
	if x == 1 {
		return math.Inf(1)
	}
	sum, last := x, math.NaN()
	for weight := 1.0; sum != last; weight *= 2 {
		x = float64(x * x)
		last = sum
		sum += float64(x * weight)
	}
	return sum
}

// ertlTau is a third of 1-x less the sum of (1-x^(2^-k))² 2^-k.
func ertlTau(x float64) float64 {
	if x == 0 || x == 1 {
		return 0
	}
	sum, last := 1-x, math.NaN()
	for weight := 0.5; sum != last; weight *= 0.5 {
		x = math.Sqrt(x)
		last = sum
		d := 1 - x
		sum -= float64(float64(d*d) * weight)
	}
	return sum / 3
}

// hllSeed is Redis's. With another one, equal elements would count twice after data has
// moved between the two.
const hllSeed = 0xadc83b19

// murmur64 is MurmurHash64A.
func murmur64(b []byte, seed uint64) uint64 {
	const m = 0xc6a4a7935bd1e995
	h := seed ^ uint64(len(b))*m
	for ; len(b) >= 8; b = b[8:] {
		k := binary.LittleEndian.Uint64(b) * m
		h = (h ^ (k^k>>47)*m) * m
	}
	if len(b) > 0 {
		var tail [8]byte
		copy(tail[:], b)
		h = (h ^ binary.LittleEndian.Uint64(tail[:])) * m
	}
	h = (h ^ h>>47) * m
	return h ^ h>>47
}
