package fsm

import (
	"math/bits"

	"github.com/zeebo/xxh3"

	"github.com/trivetdb/trivet/resp"
)

// Checksum summarizes what the last entry did, given the results of Apply or Skip: a hash of
// the outcomes and replies, and the steps that were charged. Both depend on the log alone, so
// nodes compare them to detect divergence. Like Apply, it needs exclusive access to the state.
//
// Checksums are never stored. If the hash or the charges change, nodes of different versions
// must stop comparing them: raise the scheme in node/internal/audit.
func (s *State) Checksum(results []Result) (replies uint64, steps int) {
	h := replyHash{scratch: s.scratch}
	for i := range results {
		r := &results[i]
		h.add(uint64(len(r.Replies))<<8 | uint64(r.Outcome))
		for j := range r.Replies {
			h.value(&r.Replies[j])
		}
	}
	if cap(h.scratch) <= maxScratch {
		s.scratch = h.scratch
	}
	return h.sum, s.steps
}

const (
	// maxScratch is the largest buffer that Checksum keeps for the next entry.
	maxScratch = 4 << 10
	// hashChunk is how much of a string is hashed at once. Go cannot preempt the assembly
	// loop, so a longer one would delay garbage collection for all goroutines.
	hashChunk = 256 << 10
)

// A replyHash hashes replies without encoding them in full. Two replies have the same hash if
// their resp.Canonical encodings are equal. The fields of a resp.Value would not do, because
// some of them change on the way through a snapshot.
type replyHash struct {
	sum     uint64
	scratch []byte
}

// add mixes a word into the hash. It is a bijection in both the word and the previous sum, so
// a single different word always changes the result.
func (h *replyHash) add(word uint64) {
	const odd = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio
	h.sum = bits.RotateLeft64((h.sum^word)*odd, 29) + odd
}

func (h *replyHash) value(v *resp.Value) {
	switch v.Kind {
	case resp.Integer:
		h.add(uint64(v.Kind))
		h.add(uint64(v.Int))
	case resp.Bulk, resp.Verbatim:
		h.add(uint64(len(v.Str))<<8 | uint64(v.Kind))
		for rest := v.Str; rest != ""; {
			n := min(len(rest), hashChunk)
			h.add(xxh3.HashString(rest[:n]))
			rest = rest[n:]
		}
	case resp.Array, resp.Set, resp.Push:
		h.elements(v, 0)
	case resp.Map, resp.Pairs, resp.Keyed:
		h.elements(v, len(v.Elems)%2)
	default:
		if v.Kind == resp.Simple && v.Str == "OK" { // the reply to most writes
			h.add(uint64(v.Kind))
			return
		}
		h.scratch = v.Append(h.scratch[:0], resp.Canonical)
		h.add(xxh3.Hash(h.scratch))
	}
}

// elements hashes an aggregate, followed by the nulls that its encoding is padded with.
func (h *replyHash) elements(v *resp.Value, padding int) {
	h.add(uint64(len(v.Elems)+padding)<<8 | uint64(v.Kind))
	for i := range v.Elems {
		h.value(&v.Elems[i])
	}
	for range padding {
		h.value(&resp.Nil)
	}
}
