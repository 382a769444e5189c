package value

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/random"
)

// letters draws n bytes.
func letters(g *rand.Rand, n int) string {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(g.IntN(256))
	}
	return string(b)
}

// A long string is what plain bytes would be, and a clone stays what it was.
func TestLongStringModel(t *testing.T) {
	t.Parallel()
	g := random.New(t)
	rounds := random.Size(3, 20)
	for range rounds {
		epoch := uint64(1)
		model := []byte(strings.Repeat(letters(g, 97), 1+g.IntN(9000)))
		for len(model) < LongFrom {
			model = append(model, model...)
		}
		l := NewLongString(string(model), epoch)
		var views []*LongString
		var want []string
		for range 120 {
			switch b := []byte(letters(g, 1+g.IntN(3*PartSize))); g.IntN(5) {
			case 0:
				epoch++
				views, want = append(views, l), append(want, string(model))
				l = l.Clone(epoch).(*LongString)
			case 1:
				l.Append(b)
				model = append(model, b...)
			case 2:
				gap := g.IntN(3 * PartSize)
				if g.IntN(9) == 0 {
					gap = g.IntN(3 * PageSize)
				}
				l.extend(len(model) + gap)
				model = append(model, make([]byte, gap)...)
			default:
				at := g.IntN(len(model))
				l.Patch(at, b)
				model = append(model, make([]byte, max(0, at+len(b)-len(model)))...)
				copy(model[at:], b)
			}
			if err := l.Check(); err != nil {
				t.Fatal(err)
			}
			from := g.IntN(len(model))
			to := from + g.IntN(len(model)-from+1)
			if got := l.Text().Cut(from, to); got != string(model[from:to]) {
				t.Fatalf("bytes %d to %d of %d are others", from, to, len(model))
			}
		}
		views, want = append(views, l), append(want, string(model))
		for i, v := range views {
			if got := v.Text().String(); got != want[i] {
				t.Fatalf("view %d of %d has changed", i, len(views))
			}
		}
	}
}
