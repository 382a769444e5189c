package str

import (
	"math/big"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/test/random"
)

// A bitModel is a bitmap that is slow and plain.
type bitModel []bool

func modelOf(s string) (m bitModel) {
	for i := range 8 * len(s) {
		m = append(m, s[i/8]>>(7-i%8)&1 == 1)
	}
	return m
}

func (m bitModel) count() (n int64) {
	for _, bit := range m {
		if bit {
			n++
		}
	}
	return n
}

func (m bitModel) find(bit bool) int64 {
	for i, b := range m {
		if b == bit {
			return int64(i)
		}
	}
	return -1
}

func TestBitRanges(t *testing.T) {
	g := random.New(t)
	for range 20_000 {
		s := strings.Repeat(random.Bytes(g, 1), g.IntN(30)) + random.Bytes(g, g.IntN(30))
		n := int64(8 * len(s))
		from := g.Int64N(n + 1)
		r := bitRange{from: from, to: from + g.Int64N(n-from+1)}
		part := modelOf(s)[r.from:r.to]
		if got := r.count(value.TextOf(s)); got != part.count() {
			t.Fatalf("%+v of %x: %d bits, want %d", r, s, got, part.count())
		}
		for _, bit := range []bool{false, true} {
			want := part.find(bit)
			if want >= 0 {
				want += r.from
			}
			if got := r.find(value.TextOf(s), bit); got != want {
				t.Fatalf("%+v of %x: %v is at %d, want %d", r, s, bit, got, want)
			}
		}
	}
}

func TestCombineBits(t *testing.T) {
	g := random.New(t)
	for range 5000 {
		a, b := random.Bytes(g, g.IntN(40)), random.Bytes(g, 1+g.IntN(40))
		size := max(len(a), len(b))
		at := func(s string, i int) byte {
			if i < len(s) {
				return s[i]
			}
			return 0
		}
		var and, or, xor []byte
		for i := range size {
			and = append(and, at(a, i)&at(b, i))
			or = append(or, at(a, i)|at(b, i))
			xor = append(xor, at(a, i)^at(b, i))
		}
		for word, want := range map[string][]byte{"AND": and, "OR": or, "XOR": xor} {
			if got := combineBits([]value.Text{value.TextOf(a), value.TextOf(b)}, size, bitOperationOf([]byte(word))); got != string(want) {
				t.Fatalf("%x %s %x: got %x, want %x", a, word, b, got, want)
			}
		}
	}
}

// Sums of fields, compared with those of integers without end.
func TestFieldSums(t *testing.T) {
	g := random.New(t)
	for range 100_000 {
		op := fieldOp{fieldType: fieldType{width: uint(1 + g.IntN(63)), signed: g.IntN(2) == 0}}
		if g.IntN(10) == 0 {
			op.fieldType = fieldType{width: 64, signed: true}
		}
		op.overflow = overflowRule(g.IntN(3))
		low, high := op.bounds()
		span := new(big.Int).Sub(big.NewInt(high), big.NewInt(low))
		span.Add(span, big.NewInt(1))
		a := new(big.Int).Add(big.NewInt(low), new(big.Int).Mod(new(big.Int).SetUint64(g.Uint64()), span)).Int64()
		b := int64(g.Uint64()) >> g.IntN(64)
		sum := new(big.Int).Add(big.NewInt(a), big.NewInt(b))
		want, fits := sum, true
		switch over := sum.Cmp(big.NewInt(high)) > 0; {
		case !over && sum.Cmp(big.NewInt(low)) >= 0:
		case op.overflow == overflowSaturate && over:
			want, fits = big.NewInt(high), false
		case op.overflow == overflowSaturate:
			want, fits = big.NewInt(low), false
		default:
			want = new(big.Int).Sub(sum, big.NewInt(low))
			want.Mod(want, span).Add(want, big.NewInt(low))
			fits = false
		}
		if got, ok := op.add(a, b); ok != fits || got != want.Int64() {
			t.Fatalf("%+v: %d + %d is %d, %v; want %v, %v", op, a, b, got, ok, want, fits)
		}
	}
}

func TestFieldBytes(t *testing.T) {
	g := random.New(t)
	store := exec.NewStore(0)
	tx := store.NewTx(false)
	for range 20_000 {
		s := random.Bytes(g, 20)
		f := &fieldBytes{t: value.TextOf(s), size: len(s)}
		typ := fieldType{width: uint(1 + g.IntN(64)), signed: true}
		at := g.Int64N(160 - int64(typ.width))
		n := int64(g.Uint64()) >> (64 - typ.width)
		typ.write(tx, f, at, n)
		if got := typ.read(f, at); got != n {
			t.Fatalf("%+v at %d: wrote %d, read %d", typ, at, n, got)
		}
		before, after := modelOf(s), modelOf(string(f.parts[0].b))
		for i := range before {
			if in := int64(i) >= at && int64(i) < at+int64(typ.width); !in && before[i] != after[i] {
				t.Fatalf("%+v at %d changed bit %d", typ, at, i)
			}
		}
	}
}

func BenchmarkBitCount(b *testing.B) {
	s := strings.Repeat("\x5a", 1<<20)
	b.SetBytes(int64(len(s)))
	for b.Loop() {
		bitRange{from: 3, to: int64(8*len(s)) - 3}.count(value.TextOf(s))
	}
}
