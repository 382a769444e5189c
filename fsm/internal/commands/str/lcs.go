package str

import (
	"math/bits"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// maxLCS bounds the pairs of prefixes that LCS compares, which take a bit each. That is 8
// MB, and enough for two strings of 8 KB.
const maxLCS = 1 << 26

var (
	errLCSBoth   = resp.Err("ERR If you want both the length and indexes, please just use IDX.")
	errLCSType   = resp.Err("ERR The specified keys must contain string values")
	errLCSMemory = resp.Err("ERR Insufficient memory, failed allocating transient memory for LCS")
)

// lcsOptions are the options of LCS. They stand for LEN, IDX, WITHMATCHLEN and
// MINMATCHLEN.
type lcsOptions struct {
	length, index, lengths bool
	shortest               int64
}

func parseLCS(args [][]byte) (o lcsOptions, fail resp.Value) {
	for i := 0; i < len(args); i++ {
		switch {
		case resp.Is(args[i], "LEN"):
			o.length = true
		case resp.Is(args[i], "IDX"):
			o.index = true
		case resp.Is(args[i], "WITHMATCHLEN"):
			o.lengths = true
		case resp.Is(args[i], "MINMATCHLEN") && i+1 < len(args):
			i++
			n, ok := num.Parse(args[i])
			if !ok {
				return o, errs.NotInteger
			}
			o.shortest = max(n, 0)
		default:
			return o, errs.Syntax
		}
	}
	if o.length && o.index {
		return o, errLCSBoth
	}
	return o, resp.Nil
}

// lcs finds the longest common subsequence of two strings.
func lcs(tx *exec.Tx, args [][]byte) resp.Value {
	x, y := tx.Get(args[1]), tx.Get(args[2])
	if !keyspace.IsString(x) || !keyspace.IsString(y) {
		return errLCSType
	}
	o, fail := parseLCS(args[3:])
	if fail.IsError() {
		return fail
	}
	a, b := x.Text(), y.Text()
	cells := (a.Len() + 1) * (b.Len() + 1)
	if cells > maxLCS {
		return errLCSMemory
	}
	tx.Charge(cost.Read(cells) + cost.Made(a.Len()+b.Len()))
	t := newLCSTable(FlatText(tx, a, 0, a.Len()), FlatText(tx, b, 0, b.Len()), !o.length)
	switch length := resp.Int(int64(t.length)); {
	case o.length:
		return length
	case o.index:
		return resp.Dict(resp.Str("matches"), resp.List(t.matches(tx, o)...), resp.Str("len"), length)
	}
	tx.ChargeReply(1, t.length)
	var common strings.Builder
	for _, r := range slices.Backward(t.ranges()) {
		common.WriteString(t.a[r.a : r.a+r.n])
	}
	return resp.Str(common.String())
}

// An lcsTable has the length of the longest common subsequence of each two prefixes, as a
// bit per pair. There is a row for each prefix of the shorter string; a bit is 0 where one
// more byte of the longer string makes the length grow by one. A row is computed from the
// previous one, 64 bits at a time: Hyyrö, "Bit-parallel LCS-length computation revisited",
// 2004.
type lcsTable struct {
	a, b       string
	rows, cols string // the shorter and the longer string
	swapped    bool   // rows is b
	words      int    // of a row
	bits       []uint64
	length     int // of the whole strings' common subsequence
}

// newLCSTable returns the table of a and b, or only its last row unless all is set.
func newLCSTable(a, b string, all bool) *lcsTable {
	t := &lcsTable{a: a, b: b, rows: a, cols: b}
	if len(a) > len(b) {
		t.rows, t.cols, t.swapped = b, a, true
	}
	t.words = (len(t.cols) + 63) / 64
	places := t.places()
	before := make([]uint64, t.words)
	for i := range before {
		before[i] = ^uint64(0)
	}
	after := make([]uint64, t.words)
	if all {
		t.bits = make([]uint64, 0, len(t.rows)*t.words)
	}
	for i := range len(t.rows) {
		nextLCSRow(after, before, places[t.rows[i]])
		if all {
			t.bits = append(t.bits, after...)
		}
		before, after = after, before
	}
	t.length = zeroBits(before, len(t.cols))
	return t
}

// places returns for each byte value a bit set of its positions in cols.
func (t *lcsTable) places() *[256][]uint64 {
	var places [256][]uint64
	for i := range len(t.rows) {
		if c := t.rows[i]; places[c] == nil {
			places[c] = make([]uint64, t.words)
		}
	}
	for i := range len(t.cols) {
		if at := places[t.cols[i]]; at != nil {
			at[i/64] |= 1 << (i % 64)
		}
	}
	return &places
}

// nextLCSRow computes a row from the one before it. Places is that of the row's byte.
func nextLCSRow(after, before, places []uint64) {
	carry := uint64(0)
	for i, v := range before {
		var sum uint64
		sum, carry = bits.Add64(v, v&places[i], carry)
		after[i] = sum | v&^places[i]
	}
}

// zeroBits counts the zeros among the first n bits of a row.
func zeroBits(row []uint64, n int) (zeros int) {
	for ; n >= 64; n -= 64 {
		zeros += bits.OnesCount64(^row[0])
		row = row[1:]
	}
	if n > 0 {
		zeros += bits.OnesCount64(^row[0] << (64 - n))
	}
	return zeros
}

// row returns the row of the prefix of n bytes, nil for n = 0.
func (t *lcsTable) row(n int) []uint64 {
	if n == 0 {
		return nil
	}
	return t.bits[(n-1)*t.words:][:t.words]
}

// more returns 1 if byte n of cols makes the length grow by one, else 0.
func more(row []uint64, n int) int {
	if row == nil {
		return 0
	}
	return int(^row[n/64] >> (n % 64) & 1)
}

// An lcsRange is a common run of n bytes, at a in one string and at b in the other.
type lcsRange struct{ a, b, n int }

// ranges returns the common runs, the last first. If there are several solutions it picks
// the same as Redis, which searches from the end.
func (t *lcsTable) ranges() []lcsRange {
	var all []lcsRange
	i, j, open := len(t.rows), len(t.cols), false // lengths of the prefixes
	row, length := t.row(i), t.length             // of both
	lessRow := 0                                  // the length for a prefix of rows that is one byte shorter
	up := func() {
		i--
		row, length = t.row(i), lessRow
		if lessRow = 0; i > 1 {
			lessRow = zeroBits(t.row(i-1), j)
		}
	}
	left := func() {
		j--
		length -= more(row, j)
		lessRow -= more(t.row(i-1), j)
	}
	if i > 1 {
		lessRow = zeroBits(t.row(i-1), j)
	}
	for i > 0 && j > 0 {
		if t.rows[i-1] == t.cols[j-1] {
			left()
			up()
			if !open {
				all = append(all, lcsRange{})
			}
			last := &all[len(all)-1]
			last.a, last.b, last.n = i, j, last.n+1
			if t.swapped {
				last.a, last.b = j, i
			}
			open = true
			continue
		}
		open = false
		lessCol := length - more(row, j-1)
		if !t.swapped && lessRow > lessCol || t.swapped && lessCol <= lessRow {
			up()
		} else {
			left()
		}
	}
	return all
}

// matches returns the elements of IDX's reply, the last run first, as in Redis.
func (t *lcsTable) matches(tx *exec.Tx, o lcsOptions) []resp.Value {
	span := func(from, n int) resp.Value {
		return resp.List(resp.Int(int64(from)), resp.Int(int64(from+n-1)))
	}
	all := slices.DeleteFunc(t.ranges(), func(r lcsRange) bool { return int64(r.n) < o.shortest })
	tx.ChargeReply(8*len(all), 0)
	var matches []resp.Value
	for _, r := range all {
		m := resp.List(span(r.a, r.n), span(r.b, r.n))
		if o.lengths {
			m.Elems = append(m.Elems, resp.Int(int64(r.n)))
		}
		matches = append(matches, m)
	}
	return matches
}
