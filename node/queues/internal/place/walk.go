package place

import (
	"encoding/base64"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Position is where a walk over a place goes on. The zero value is the start.
type Position struct {
	Source int
	Index  int64 // elements of the source that come before it

	// The last element that was read, which keeps the position valid while the source changes.
	score    float64
	scored   bool
	anchor   string
	Anchored bool
}

// maxAnchor keeps a cursor short enough for a URL. Without its anchor, a position relies on the index.
const maxAnchor = 1024

func (p Position) Cursor() string {
	score, anchor := "", ""
	if p.scored {
		score = FormatScore(p.score)
	}
	if p.Anchored && len(p.anchor) <= maxAnchor {
		anchor = "=" + p.anchor
	}
	return base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, "%d,%d,%s,%s", p.Source, p.Index, score, anchor))
}

func ParseCursor(cursor string) (p Position, _ error) {
	if cursor == "" {
		return p, nil
	}
	invalid := message.Errorf(message.ErrInvalid, "invalid cursor: use the one that the previous page returned")
	raw, err := base64.RawURLEncoding.DecodeString(cursor)
	fields := strings.SplitN(string(raw), ",", 4)
	if err != nil || len(fields) != 4 {
		return p, invalid
	}
	source, err1 := strconv.ParseUint(fields[0], 10, 8)
	index, err2 := strconv.ParseUint(fields[1], 10, 40)
	p.Source, p.Index = int(source), int64(index)
	p.score, p.scored = wire.Decimal(fields[2])
	p.anchor, p.Anchored = strings.CutPrefix(fields[3], "=")
	if err1 != nil || err2 != nil || math.IsNaN(p.score) {
		return p, invalid
	}
	return p, nil
}

// A Walker reads the elements of a place in batches. It starts with small batches and lets them
// grow as long as they stay near BatchBytes, because a job can have any size.
type Walker struct {
	C        *wire.Client
	Place    Place
	At       Position
	Oldest   bool // read a source that lists the newest first from its other end
	buffered []Element

	size     int // of the last batch
	Received int // C.Received before the last batch
}

const (
	firstBatch = 4
	MaxBatch   = 1000
	BatchBytes = 1 << 20
)

// Next returns up to limit elements of one source, and none only at the end.
func (w *Walker) Next(limit int) ([]Element, error) {
	n := firstBatch
	if w.size > 0 { // the bytes include what the caller has read about the last batch
		each := (w.C.Received-w.Received)/w.size + 1
		n = max(min(4*w.size, BatchBytes/each, MaxBatch), 1)
	}
	n, w.Received = min(n, limit), w.C.Received
	for len(w.buffered) == 0 && w.At.Source < len(w.Place) {
		if s := w.Place[w.At.Source]; s.Read != nil {
			var err error
			if w.buffered, err = s.Read(w.C, w.At, n, w.Oldest && s.Newest); n > 1 && wire.IsReply(err, spec.ErrorID("at-limit")) { // large jobs follow small ones
				n = max(n/32, 1)
				continue
			} else if err != nil {
				return nil, err
			}
		}
		if len(w.buffered) == 0 {
			w.At = Position{Source: w.At.Source + 1}
		}
	}
	n = min(n, len(w.buffered))
	batch := w.buffered[:n:n]
	w.buffered = w.buffered[n:]
	for i := range batch {
		batch[i].After.Source = w.At.Source
	}
	if n > 0 {
		w.At, w.size = batch[n-1].After, n
	}
	return batch, nil
}

// MoveTo lets the walk go on elsewhere.
func (w *Walker) MoveTo(p Position) { w.At, w.buffered = p, nil }

// Skip moves a walker that is at the start past n elements.
func (w *Walker) Skip(n int64) error {
	for i, s := range w.Place {
		length, err := s.Count(w.C)
		if err != nil {
			return err
		}
		if n < length {
			w.MoveTo(Position{Source: i, Index: n})
			return nil
		}
		n -= length
	}
	w.MoveTo(Position{Source: len(w.Place)})
	return nil
}

// EachPage reads a source in pages of a modest size. It does not chase producers.
func (s Source) EachPage(c *wire.Client, f func([]Element) error) error {
	const pageBytes = 512 << 10
	from, left := Position{}, int64(1<<62)
	if s.Kind != "" {
		length, err := c.Length(s.Key)
		if left = 2 * length; err != nil {
			return err
		}
	}
	for n := 1; left > 0; {
		before := c.Received
		page, err := s.Read(c, from, n, false)
		if err != nil && n > 1 && !wire.Fatal(err) { // the reply may be too large
			n = 1
			continue
		}
		if err != nil || len(page) == 0 {
			return err
		}
		n = max(min(4*n, 1000, len(page)*pageBytes/max(c.Received-before, 1)), 1)
		if err := f(page); err != nil {
			return err
		}
		from, left = page[len(page)-1].After, left-int64(len(page))
	}
	return nil
}

// Each calls f with the elements that EachPage reads, until it fails.
func (s Source) Each(c *wire.Client, f func(Element) error) error {
	return s.EachPage(c, func(page []Element) error {
		for _, e := range page {
			if err := f(e); err != nil {
				return err
			}
		}
		return nil
	})
}
