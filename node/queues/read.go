package queues

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// A listReader reads a list in pages while other clients push and pop, which shifts all indexes.
// It therefore looks for the element that it read last, and goes on behind it.
type listReader struct {
	c        *client
	key      string
	from     end  // where index 0 is
	consumed bool // workers pop at that end
}

const (
	maxShift    = 100_000 // how many elements further along the last one is looked for
	maxRelocate = 3       // attempts to catch up with a list that keeps shifting
)

func (r listReader) read(from position, n int) ([]element, error) {
	index, slack := from.index, int64(1)
	for try := 0; from.anchored && index > 0 && try < maxRelocate; try++ {
		start := max(index-slack, 0)
		window, err := r.window(start, index-start+int64(n))
		if err != nil {
			return nil, err
		}
		for i := min(int(index-start), len(window)) - 1; i >= 0; i-- {
			if window[i].text == from.anchor {
				return window[i+1:], nil
			}
		}
		rank := 1
		if r.from == back {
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
	v, err := r.c.call("LPOS", r.key, text, "RANK", rank, "MAXLEN", among)
	index, found := v.(int64)
	if err != nil || !found {
		return -1, err
	}
	if r.from == back {
		length, err := r.c.integer("LLEN", r.key)
		return max(length-1-index, 0), err
	}
	return index, nil
}

func (r listReader) window(start, n int64) ([]element, error) {
	first, last, holder := start, start+n-1, fromFront
	if r.from == back {
		first, last, holder = -start-n, -start-1, fromBack
	}
	texts, err := r.c.texts("LRANGE", r.key, first, last)
	if r.from == back {
		slices.Reverse(texts)
	}
	all := make([]element, len(texts))
	for i, text := range texts {
		all[i] = element{text: text, holder: holder, after: position{index: start + int64(i) + 1, anchor: text, anchored: true}}
	}
	return all, err
}

// readSorted reads a sorted set by rank. The position's rank is only a hint, because members
// come and go: its score and member decide where to go on.
func (c *client) readSorted(key string, descending bool, from position, n int) ([]element, error) {
	order := 1
	if descending {
		order = -1
	}
	passed := func(e element) bool {
		switch byScore := order * cmp.Compare(e.at, from.score); {
		case !from.scored:
			return e.after.index <= from.index
		case byScore != 0:
			return byScore < 0
		case !from.anchored:
			return e.after.index <= from.index
		}
		return order*strings.Compare(e.text, from.anchor) <= 0
	}
	start, step := max(from.index-1, 0), int64(n)
	for {
		args := []any{"ZRANGE", key, start, start + int64(n), "WITHSCORES"}
		if descending {
			args = append(args, "REV")
		}
		all, err := scored(c, args...)
		if err != nil {
			return nil, err
		}
		for i, e := range all {
			all[i].holder = fromSorted
			all[i].after = position{index: start + int64(i) + 1, score: e.at, scored: true, anchor: e.text, anchored: true}
		}
		fresh := slices.IndexFunc(all, func(e element) bool { return !passed(e) })
		switch {
		case start > 0 && from.scored && (len(all) == 0 || fresh == 0): // members before it are gone
			start, step = max(start-step, 0), 2*step
		case fresh >= 0:
			return all[fresh:], nil
		case len(all) <= n:
			return nil, nil
		default: // members were added before it
			start += int64(n)
			n = min(2*n, maxBatch)
		}
	}
}

// seekSorted returns a rank shortly before the first member with a score.
func (c *client) seekSorted(key string, descending bool, score float64) (int64, error) {
	low, high := "-inf", "("+formatScore(score)
	if descending {
		low, high = high, "+inf"
	}
	before, err := c.integer("ZCOUNT", key, low, high)
	return max(before-seekSlack, 0), err
}

// seekSlack allows for members that are removed between a seek and the read that follows.
const seekSlack = 100

func formatScore(score float64) string { return strconv.FormatFloat(score, 'g', -1, 64) }

func (c *client) byScore(key string, low, high any, n int) ([]element, error) {
	return scored(c, "ZRANGE", key, low, high, "BYSCORE", "LIMIT", 0, n, "WITHSCORES")
}

// scanCount is the same for all calls, so that a cursor returns the same page again.
const scanCount = 50

// readScanned reads a set's members or a hash's values, which are each the last of width strings.
// The position is a cursor of the server and the number of elements to skip from there.
func (c *client) readScanned(command, key string, width int, from position, n int) (all []element, _ error) {
	cursor, skip := cmp.Or(from.anchor, "0"), from.index
	for {
		v, err := c.call(command, key, cursor, "COUNT", scanCount)
		next, found := page(v)
		if err != nil || next == "" {
			return nil, err
		}
		for i := range len(found) / width {
			if skip--; skip < 0 {
				after := position{index: int64(i) + 1, anchor: cursor, anchored: true}
				all = append(all, element{text: found[(i+1)*width-1], after: after})
			}
		}
		if cursor = next; cursor == "0" || len(all) >= n {
			return all, nil
		}
	}
}

// scored reads members with their scores: a flat list, or with RESP3 a list of pairs.
func scored(c *client, args ...any) ([]element, error) {
	v, err := c.call(args...)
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
	var list []element
	for i := 0; i+1 < len(flat); i += 2 {
		score, _ := decimal(flat[i+1])
		list = append(list, element{text: text(flat[i]), at: score})
	}
	return list, err
}
