package replication

import (
	"slices"

	"github.com/trivetdb/trivet/resp"
)

// KeptEffects is the size up to which the effects of an entry are always kept, and their buffer is used again.
const KeptEffects = 1 << 20

// A tape holds the effects of one entry. Only their length is replicated, so a node that is short of memory
// counts the bytes instead of keeping them.
type tape struct {
	buf  []byte
	lost int // bytes that follow buf
	// HasRoom reports whether the node can spare so many more bytes. Nil means always.
	HasRoom func(bytes int) bool
}

func (t *tape) size() int { return len(t.buf) + t.lost }

func (t *tape) reset() {
	if t.buf, t.lost = t.buf[:0], 0; cap(t.buf) > KeptEffects {
		t.buf = nil
	}
}

// extend reports whether the caller is to add so many bytes to buf. If not, they are counted.
func (t *tape) extend(bytes int) bool {
	if need := len(t.buf) + bytes; t.lost == 0 && need > cap(t.buf) && need > KeptEffects {
		if size := max(need, cap(t.buf)/2*3); t.HasRoom == nil || t.HasRoom(size) {
			t.buf = resp.AppendLong(make([]byte, 0, size), t.buf)
		} else {
			t.forget()
			t.lost += bytes
			return false
		}
	}
	if t.lost > 0 {
		t.lost += bytes
	}
	return t.lost == 0
}

// insert puts a command at an offset.
func (t *tape) insert(at int, words []any) {
	if size := commandSize(words); t.extend(size) {
		t.buf = slices.Grow(t.buf, size)[:len(t.buf)+size]
		copy(t.buf[at+size:], t.buf[at:])
		AppendCommand(t.buf[:at], words)
	}
}

func (t *tape) add(words []any) { t.insert(t.size(), words) }

func (t *tape) truncate(size int) {
	kept := min(size, len(t.buf))
	t.buf, t.lost = t.buf[:kept], size-kept
}

// forget keeps the start, so that nothing is lost if the large request is rolled back.
func (t *tape) forget() {
	kept := min(len(t.buf), KeptEffects)
	t.buf, t.lost = slices.Clone(t.buf[:kept]), t.size()-kept
}

// Review gives up large effects if the node has run short of memory since they were recorded.
func (t *tape) Review() {
	if len(t.buf) > KeptEffects && t.HasRoom != nil && !t.HasRoom(0) {
		t.forget()
	}
}

// commandSize returns the length of what AppendCommand appends.
func commandSize(words []any) (size int) {
	args := 0
	word := func(length int) { args, size = args+1, size+1+digits(int64(length))+2+length+2 }
	for _, w := range words {
		switch w := w.(type) {
		case []string:
			for _, s := range w {
				word(len(s))
			}
		case [][]byte:
			for _, b := range w {
				word(len(b))
			}
		case string:
			word(len(w))
		case []byte:
			word(len(w))
		case int64:
			word(digits(w))
		}
	}
	return size + 1 + digits(int64(args)) + 2
}

func digits(n int64) int {
	count := 1
	if n < 0 {
		count++
	}
	for ; n/10 != 0; n /= 10 {
		count++
	}
	return count
}
