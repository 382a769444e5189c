package stream

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
)

// contentID returns the ID that IDMPAUTO derives from an entry's fields in Redis. Payloads
// carry such IDs, so a stream that moves between servers recognizes duplicates only if both
// derive the same.
func contentID(tx *exec.Tx, fields [][]byte) []byte {
	if !tx.Has(level.ContentIDs) {
		return oldContentID(tx, fields)
	}
	tx.Charge(cost.Times(len(fields), cost.Lookup) + cost.Made(limits.ArgBytes(fields)))
	var sum, xor xxh3.Uint128 // neither depends on the order of the fields
	var text []byte
	for i := 0; i < len(fields); i += 2 {
		name, value := fields[i], fields[i+1]
		text = binary.LittleEndian.AppendUint64(append(text[:0], name...), uint64(len(name)))
		text = append(text, value...)
		h := xxh3.Hash128(text)
		sum = xxh3.Uint128{Hi: sum.Hi + h.Hi, Lo: sum.Lo + h.Lo}
		xor = xxh3.Uint128{Hi: xor.Hi ^ h.Hi, Lo: xor.Lo ^ h.Lo}
	}
	id := binary.LittleEndian.AppendUint64(nil, sum.Lo^bits.RotateLeft64(xor.Hi, 1))
	return binary.LittleEndian.AppendUint64(id, sum.Hi^bits.RotateLeft64(xor.Lo, 1))
}

const oldContentIDSize = sha256.Size

// oldContentID is contentID below level 4.
func oldContentID(tx *exec.Tx, fields [][]byte) []byte {
	const hashed = 20 // steps for a block of SHA-256 and less
	size := limits.ArgBytes(fields)
	tx.Charge(cost.Times(len(fields), hashed) + cost.Sort(len(fields), len(fields)*sha256.Size) + 2*cost.Made(size))
	pairs := make([][]byte, 0, len(fields)/2)
	for i := 0; i < len(fields); i += 2 {
		h := sha256.New()
		h.Write(binary.AppendUvarint(nil, uint64(len(fields[i]))))
		h.Write(fields[i])
		h.Write(fields[i+1])
		pairs = append(pairs, h.Sum(nil))
	}
	slices.SortFunc(pairs, bytes.Compare)
	sum := sha256.Sum256(bytes.Join(pairs, nil))
	return sum[:]
}
