package place

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A listReader reads a list in pages while other clients push and pop, which shifts all indexes.
// It therefore looks for the element that it read last, and goes on behind it.
type listReader struct {
	c        *wire.Client
	key      string
	from     End  // where index 0 is
	consumed bool // workers pop at that end
}

const (
	maxShift    = 100_000 // how many elements further along the last one is looked for
	maxRelocate = 3       // attempts to catch up with a list that keeps shifting
)

func (r listReader) read(from Position, n int) ([]Element, error) {
	index, slack := from.Index, int64(1)
	for try := 0; from.Anchored && index > 0 && try < maxRelocate; try++ {
		start := max(index-slack, 0)
		window, err := r.window(start, index-start+int64(n))
		if err != nil {
			return nil, err
		}
		for i := min(int(index-start), len(window)) - 1; i >= 0; i-- {
			if window[i].Text == from.anchor {
				return window[i+1:], nil
			}
		}
		rank := 1
		if r.from == Back {
			rank = -1
		}
		found, err := r.locate(from.anchor, rank, index+maxShift)
		switch {
		case err != nil:
			return nil, err
		case found >= 0:
			index, slack = found+1, int64(n)
		case r.consumed: // it was taken, and so was everything before it
			return r.window(0, int64(n))
		default:
			return r.window(index-1, int64(n))
		}
	}
	return r.window(index, int64(n))
}

// locate returns the index of an element among the first ones, or -1.
func (r listReader) locate(text string, rank int, among int64) (int64, error) {
	v, err := r.c.Call("LPOS", r.key, text, "RANK", rank, "MAXLEN", among)
	index, found := v.(int64)
	if err != nil || !found {
		return -1, err
	}
	if r.from == Back {
		length, err := r.c.Integer("LLEN", r.key)
		return max(length-1-index, 0), err
	}
	return index, nil
}

func (r listReader) window(start, n int64) ([]Element, error) {
	first, last, holder := start, start+n-1, FromFront
	if r.from == Back {
		first, last, holder = -start-n, -start-1, FromBack
	}
	texts, err := r.c.Texts("LRANGE", r.key, first, last)
	if r.from == Back {
		slices.Reverse(texts)
	}
	all := make([]Element, len(texts))
	for i, text := range texts {
		all[i] = Element{Text: text, Holder: holder, After: Position{Index: start + int64(i) + 1, anchor: text, Anchored: true}}
	}
	return all, err
}

// readSorted reads a sorted set by rank. The position's rank is only a hint, because members
// come and go: its score and member decide where to go on.
func readSorted(c *wire.Client, key string, descending bool, from Position, n int) ([]Element, error) {
	order := 1
	if descending {
		order = -1
	}
	passed := func(e Element) bool {
		switch byScore := order * cmp.Compare(e.At, from.score); {
		case !from.scored:
			return e.After.Index <= from.Index
		case byScore != 0:
			return byScore < 0
		case !from.Anchored:
			return e.After.Index <= from.Index
		}
		return order*strings.Compare(e.Text, from.anchor) <= 0
	}
	start, step := max(from.Index-1, 0), int64(n)
	for {
		args := []any{"ZRANGE", key, start, start + int64(n), "WITHSCORES"}
		if descending {
			args = append(args, "REV")
		}
		all, err := Scored(c, args...)
		if err != nil {
			return nil, err
		}
		for i, e := range all {
			all[i].Holder = FromSorted
			all[i].After = Position{Index: start + int64(i) + 1, score: e.At, scored: true, anchor: e.Text, Anchored: true}
		}
		fresh := slices.IndexFunc(all, func(e Element) bool { return !passed(e) })
		switch {
		case start > 0 && from.scored && (len(all) == 0 || fresh == 0): // members before it are gone
			start, step = max(start-step, 0), 2*step
		case fresh >= 0:
			return all[fresh:], nil
		case len(all) <= n:
			return nil, nil
		default: // members were added before it
			start += int64(n)
			n = min(2*n, MaxBatch)
		}
	}
}

// seekSorted returns a rank shortly before the first member with a score.
func seekSorted(c *wire.Client, key string, descending bool, score float64) (int64, error) {
	low, high := "-inf", "("+FormatScore(score)
	if descending {
		low, high = high, "+inf"
	}
	before, err := c.Integer("ZCOUNT", key, low, high)
	return max(before-seekSlack, 0), err
}

// seekSlack allows for members that are removed between a seek and the read that follows.
const seekSlack = 100

func FormatScore(score float64) string { return strconv.FormatFloat(score, 'g', -1, 64) }

func RangeByScore(c *wire.Client, key string, low, high any, n int) ([]Element, error) {
	return Scored(c, "ZRANGE", key, low, high, "BYSCORE", "LIMIT", 0, n, "WITHSCORES")
}

// ScanCount is the same for all calls, so that a cursor returns the same page again.
const ScanCount = 50

// readScanned reads a set's members or a hash's values, which are each the last of width strings.
// The position is a cursor of the server and the number of elements to skip from there.
func readScanned(c *wire.Client, command, key string, width int, from Position, n int) (all []Element, _ error) {
	cursor, skip := cmp.Or(from.anchor, "0"), from.Index
	for {
		v, err := c.Call(command, key, cursor, "COUNT", ScanCount)
		next, found := wire.Page(v)
		if err != nil || next == "" {
			return nil, err
		}
		for i := range len(found) / width {
			if skip--; skip < 0 {
				after := Position{Index: int64(i) + 1, anchor: cursor, Anchored: true}
				all = append(all, Element{Text: found[(i+1)*width-1], After: after})
			}
		}
		if cursor = next; cursor == "0" || len(all) >= n {
			return all, nil
		}
	}
}

// Scored reads members with their scores: a flat list, or with RESP3 a list of pairs.
func Scored(c *wire.Client, args ...any) ([]Element, error) {
	v, err := c.Call(args...)
	flat, _ := v.([]any)
	if len(flat) > 0 {
		if _, nested := flat[0].([]any); nested {
			var all []any
			for _, pair := range flat {
				all = append(all, pair.([]any)...)
			}
			flat = all
		}
	}
	var list []Element
	for i := 0; i+1 < len(flat); i += 2 {
		score, _ := wire.Decimal(flat[i+1])
		list = append(list, Element{Text: wire.Text(flat[i]), At: score})
	}
	return list, err
}
