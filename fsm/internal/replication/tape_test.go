package replication

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

// A tape has the right length whatever it keeps, since that is replicated, and the right bytes unless it has lost some.
func TestTape(t *testing.T) {
	r := random.New(t)
	text := strings.Repeat("x", KeptEffects)
	word := func() string { return text[:r.IntN(1+len(text)>>r.IntN(60))] }
	tp, losses := tape{HasRoom: func(int) bool { return r.IntN(3) > 0 }}, 0
	for range random.Size(60, 5000) {
		var want []byte
		var marks []int
		tp.reset()
		for range 30 {
			words := []any{word(), []byte(word()), []string{word(), word()}, [][]byte{[]byte(word())}, int64(r.Uint64()) >> r.IntN(64), int64(math.MinInt64)}
			words = words[r.IntN(len(words)):]
			marks = append(marks, tp.size())
			at, rest := marks[len(marks)-1], marks
			if i := r.IntN(len(marks)); r.IntN(4) == 0 {
				at, rest = marks[i], marks[:i]
			}
			if marks = rest; r.IntN(8) == 0 {
				tp.truncate(at)
				want = want[:at]
			} else {
				tp.insert(at, words)
				want = slices.Insert(want, at, AppendCommand(nil, words)...)
			}
			if tp.Review(); tp.size() != len(want) || tp.lost == 0 && !bytes.Equal(tp.buf, want) {
				t.Fatalf("%d bytes, of which %d are lost; want %d", tp.size(), tp.lost, len(want))
			}
			losses += min(tp.lost, 1)
		}
	}
	if losses == 0 {
		t.Error("nothing was ever lost")
	}
}
