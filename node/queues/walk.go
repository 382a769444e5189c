package queues

import (
	"encoding/base64"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// A position is where a walk over a place goes on. The zero value is the start.
type position struct {
	source int
	index  int64 // elements of the source that come before it

	// The last element that was read, which keeps the position valid while the source changes.
	score    float64
	scored   bool
	anchor   string
	anchored bool
}

// maxAnchor keeps a cursor short enough for a URL. Without its anchor, a position relies on the index.
const maxAnchor = 1024

func (p position) cursor() string {
	score, anchor := "", ""
	if p.scored {
		score = formatScore(p.score)
	}
	if p.anchored && len(p.anchor) <= maxAnchor {
		anchor = "=" + p.anchor
	}
	return base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, "%d,%d,%s,%s", p.source, p.index, score, anchor))
}

func parseCursor(cursor string) (p position, _ error) {
	if cursor == "" {
		return p, nil
	}
	invalid := errorf(ErrInvalid, "invalid cursor: use the one that the previous page returned")
	raw, err := base64.RawURLEncoding.DecodeString(cursor)
	fields := strings.SplitN(string(raw), ",", 4)
	if err != nil || len(fields) != 4 {
		return p, invalid
	}
	source, err1 := strconv.ParseUint(fields[0], 10, 8)
	index, err2 := strconv.ParseUint(fields[1], 10, 40)
	p.source, p.index = int(source), int64(index)
	p.score, p.scored = decimal(fields[2])
	p.anchor, p.anchored = strings.CutPrefix(fields[3], "=")
	if err1 != nil || err2 != nil || math.IsNaN(p.score) {
		return p, invalid
	}
	return p, nil
}

// A walker reads the elements of a place in batches. It starts with small batches and lets them
// grow as long as they stay near batchBytes, because a job can have any size.
type walker struct {
	c        *client
	place    place
	at       position
	oldest   bool // read a source that lists the newest first from its other end
	buffered []element

	size     int // of the last batch
	received int // c.received before the last batch
}

const (
	firstBatch = 4
	maxBatch   = 1000
	batchBytes = 1 << 20
)

// atLimit reports whether a read was refused for its size.
func atLimit(err error) bool {
	return err != nil && spec.ErrorID("at-limit").Matches(resp.Err(err.Error()))
}

// next returns up to limit elements of one source, and none only at the end.
func (w *walker) next(limit int) ([]element, error) {
	n := firstBatch
	if w.size > 0 { // the bytes include what the caller has read about the last batch
		each := (w.c.received-w.received)/w.size + 1
		n = max(min(4*w.size, batchBytes/each, maxBatch), 1)
	}
	n, w.received = min(n, limit), w.c.received
	for len(w.buffered) == 0 && w.at.source < len(w.place) {
		if s := w.place[w.at.source]; s.read != nil {
			var err error
			if w.buffered, err = s.read(w.c, w.at, n, w.oldest && s.newest); n > 1 && atLimit(err) { // large jobs follow small ones
				n = max(n/32, 1)
				continue
			} else if err != nil {
				return nil, err
			}
		}
		if len(w.buffered) == 0 {
			w.at = position{source: w.at.source + 1}
		}
	}
	n = min(n, len(w.buffered))
	batch := w.buffered[:n:n]
	w.buffered = w.buffered[n:]
	for i := range batch {
		batch[i].after.source = w.at.source
	}
	if n > 0 {
		w.at, w.size = batch[n-1].after, n
	}
	return batch, nil
}

// moveTo lets the walk go on elsewhere.
func (w *walker) moveTo(p position) { w.at, w.buffered = p, nil }

// skip moves a walker that is at the start past n elements.
func (w *walker) skip(n int64) error {
	for i, s := range w.place {
		length, err := s.count(w.c)
		if err != nil {
			return err
		}
		if n < length {
			w.moveTo(position{source: i, index: n})
			return nil
		}
		n -= length
	}
	w.moveTo(position{source: len(w.place)})
	return nil
}
