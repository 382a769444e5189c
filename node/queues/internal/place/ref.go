package place

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Ref identifies an element without holding it. A job that fails again gets a new score, and
// so a new ref. Equal elements of a list share one.
type Ref struct {
	source int
	score  float64 // tells where to look in a sorted set
	Hash   uint64
}

func RefOf(e Element) Ref {
	r := Ref{source: e.After.Source}
	if e.Holder == FromSorted {
		r.score = e.At
	}
	var h xxhash.Digest
	h.Reset()
	_, _ = h.Write(r.bytes()) // a Digest never fails
	_, _ = h.WriteString(e.Key)
	_, _ = h.WriteString(cmp.Or(e.ID, e.Text))
	if e.Holder == FromHash { // the field may be used again
		_, _ = h.WriteString(e.Text)
	}
	r.Hash = h.Sum64()
	return r
}

const (
	refPrefix = "ref-"
	refSize   = 17
)

func (r Ref) bytes() []byte {
	b := append(make([]byte, 0, refSize), byte(r.source))
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, math.Float64bits(r.score)), r.Hash)
}

func (r Ref) String() string { return refPrefix + base64.RawURLEncoding.EncodeToString(r.bytes()) }

func ParseRef(s string) (Ref, bool) {
	encoded, ok := strings.CutPrefix(s, refPrefix)
	b, err := base64.RawURLEncoding.DecodeString(encoded)
	if !ok || err != nil || len(b) != refSize {
		return Ref{}, false
	}
	r := Ref{int(b[0]), math.Float64frombits(binary.BigEndian.Uint64(b[1:])), binary.BigEndian.Uint64(b[9:])}
	return r, !math.IsNaN(r.score)
}

// SelectRefs looks for refs in the last source of a place, and removes from refs those that it finds.
func SelectRefs(c *wire.Client, p Place, refs map[Ref]int, take func(Element)) error {
	last := len(p) - 1
	var scores []float64
	for r, n := range refs {
		if r.source == last {
			scores = append(scores, slices.Repeat([]float64{r.score}, n)...)
		}
	}
	if len(scores) == 0 {
		return nil
	}
	s, left, low, high := p[last], len(scores), slices.Min(scores), slices.Max(scores)
	w := Walker{C: c, Place: p, At: Position{Source: last}}
	if s.Kind == "zset" {
		first := low
		if s.Newest {
			first = high
		}
		var err error
		if w.At.Index, err = seekSorted(c, s.Key, s.Newest, first); err != nil {
			return err
		}
	}
	for left > 0 {
		found, err := w.Next(MaxBatch)
		if err != nil || len(found) == 0 {
			return err
		}
		for _, e := range found {
			if e.Holder == FromSorted && (s.Newest && e.At < low || !s.Newest && e.At > high) {
				return nil
			}
			if r := RefOf(e); refs[r] > 0 {
				take(e)
				refs[r]--
				left--
			}
		}
	}
	return nil
}

// Find returns the element that equals an ID, if a list or sorted set of the place has it.
func (p Place) Find(c *wire.Client, id string) ([]Element, error) {
	for i, s := range p {
		if s.Read == nil {
			continue
		}
		kind, err := c.Text("TYPE", s.Key)
		e, v := Element{Text: id, After: Position{Source: i}}, any(nil)
		switch {
		case err != nil:
		case kind == "zset":
			v, err = c.Call("ZSCORE", s.Key, id)
			e.Holder = FromSorted
			e.At, _ = wire.Decimal(v)
		case kind == "list":
			v, err = c.Call("LPOS", s.Key, id)
			e.Holder = FromFront
			e.After.Index, _ = v.(int64)
		}
		if err != nil {
			return nil, err
		}
		if v != nil {
			return []Element{e}, nil
		}
	}
	return nil, nil
}
