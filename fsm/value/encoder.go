package value

import (
	"bufio"
	"encoding/binary"
	"hash"
	"hash/crc32"
	"io"

	"github.com/trivetdb/trivet/resp"
)

var checksum = crc32.MakeTable(crc32.Castagnoli)

// An Encoder writes fields and keeps the first error, which Finish returns. Numbers of a
// fixed size are little-endian, strings stand behind their length as a varint. The
// encoding is that of snapshots and of RAFT DIGEST: it may only be extended, and the bytes
// of states that exist stay the same.
type Encoder struct {
	w   *bufio.Writer
	sum hash.Hash32
	buf []byte

	segments map[*Segment]int // of an image, else nil
}

// newRecordEncoder returns an encoder for the records of a ColdStore, which has its own checksums.
func newRecordEncoder(w io.Writer) *Encoder {
	return &Encoder{w: bufio.NewWriter(w), buf: make([]byte, 0, 16)}
}

// bufferSize is how much an Encoder writes at once, and a Decoder reads.
const bufferSize = 64 << 10

// NewEncoder returns an encoder that writes to w, and sums up what it writes.
func NewEncoder(w io.Writer) *Encoder {
	sum := crc32.New(checksum)
	return &Encoder{w: bufio.NewWriterSize(plainWriter{io.MultiWriter(w, sum)}, bufferSize), sum: sum, buf: make([]byte, 0, 16)}
}

// A plainWriter hides the method WriteString of a writer. Bufio would call it with the whole
// of a long string, but who writes a snapshot pauses and syncs between writes, so these must
// be short.
type plainWriter struct{ io.Writer }

// Raw writes bytes without their length.
func (e *Encoder) Raw(b []byte) {
	for ; len(b) > maxRun; b = b[maxRun:] { // see plainWriter
		e.w.Write(b[:maxRun])
	}
	e.w.Write(b) // bufio keeps the error for Flush
}

// Byte, Uvarint, Fixed64 and Fixed32 write a number.
func (e *Encoder) Byte(b byte)      { e.w.WriteByte(b) }
func (e *Encoder) Uvarint(n uint64) { e.Raw(binary.AppendUvarint(e.buf[:0], n)) }
func (e *Encoder) Fixed64(n uint64) { e.Raw(binary.LittleEndian.AppendUint64(e.buf[:0], n)) }
func (e *Encoder) Fixed32(n uint32) { e.Raw(binary.LittleEndian.AppendUint32(e.buf[:0], n)) }

// String writes the length of s and s.
func (e *Encoder) String(s string) {
	e.Uvarint(uint64(len(s)))
	e.w.WriteString(s)
}

// Value writes a value as a string, in the canonical form of package resp. A reply may be as large as
// the data, so it is encoded twice, for its length and for its bytes, and never as a whole.
func (e *Encoder) Value(v resp.Value) {
	size := 0
	end := v.AppendParts(nil, resp.Canonical, 0, func(before []byte, s string) []byte {
		size += len(before) + len(s)
		return before[:0]
	})
	e.Uvarint(uint64(size + len(end)))
	e.Raw(v.AppendParts(end[:0], resp.Canonical, 0, func(before []byte, s string) []byte {
		e.Raw(before)
		e.w.WriteString(s)
		return before[:0]
	}))
}

// Failed reports whether a write has failed, so that the rest is pointless.
func (e *Encoder) Failed() bool {
	_, err := e.w.Write(nil)
	return err != nil
}

// Flush writes what is still buffered, and returns the first error of all writes.
func (e *Encoder) Flush() error { return e.w.Flush() }

// Finish writes the checksum of all before, and ends the encoding.
func (e *Encoder) Finish() error {
	if err := e.w.Flush(); err != nil {
		return err
	}
	e.Fixed32(e.sum.Sum32())
	return e.w.Flush()
}
