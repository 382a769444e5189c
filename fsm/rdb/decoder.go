package rdb

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
)

// A decoder reads fields from a source and keeps the first error.
type decoder struct {
	r   *bufio.Reader
	all *bytes.Reader // what r reads, if that is in memory, else nil
	sum uint64        // checksum of the bytes read
	pos uint64        // bytes read
	buf [8]byte
	err error

	inflated uint64 // bytes of strings that were compressed
	most     uint64 // the limit of inflated, 0 for none

	longest        uint64 // see Reader.Limit; 0 for no limits
	mostHeld, held int    // elements

	spend func(elems, bytes int) // see ParseDumpWithin; may be nil

	allTypes bool  // also reads the types of newer.go
	lenient  bool  // for an import: accepts inconsistent values that Redis loads
	valkey   bool  // types and opcodes are Valkey's, where they differ
	flaw     error // the first fault of a value that can be skipped
	// Names of fields that hashes share, by the number of the template.
	templates map[uint64][]string

	split splitter
}

// take reports elements and bytes before memory is taken for them.
func (d *decoder) take(elems, bytes int) {
	if d.spend != nil {
		d.spend(elems, bytes)
	}
	if d.held += elems; d.longest > 0 && d.held > d.mostHeld && d.err == nil {
		d.err = fmt.Errorf("more than %d elements that belong together: %w", d.mostHeld, ErrLong)
	}
}

// tooLong fails if a string exceeds the limit.
func (d *decoder) tooLong(n uint64) bool {
	if d.longest > 0 && n > d.longest && d.err == nil {
		d.err = fmt.Errorf("string of %d bytes: %w", n, ErrLong)
	}
	return d.longest > 0 && n > d.longest
}

func bad(format string, args ...any) error {
	return fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), ErrFormat)
}

func (d *decoder) fail(format string, args ...any) {
	if d.err == nil {
		d.err = bad(format, args...)
	}
}

// flawed notes a fault of a value, unless err is nil. A lenient decoder goes on to the end of the
// value, so that the next one can be read.
func (d *decoder) flawed(err error) {
	switch {
	case err == nil || d.err != nil:
	case !d.lenient:
		d.err = err
	case d.flaw == nil:
		d.flaw = err
	}
}

// full reads len(b) bytes into b, or zeros after an error.
func (d *decoder) full(b []byte) []byte {
	if d.err == nil {
		n, err := io.ReadFull(d.r, b)
		d.pos += uint64(n)
		if err == nil {
			d.sum = update(d.sum, b)
			return b
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			d.fail("data that ends too early")
		} else {
			d.err = err
		}
	}
	clear(b)
	return b
}

func (d *decoder) byte() byte      { return d.full(d.buf[:1])[0] }
func (d *decoder) fixed32() uint32 { return binary.LittleEndian.Uint32(d.full(d.buf[:4])) }
func (d *decoder) fixed64() uint64 { return binary.LittleEndian.Uint64(d.full(d.buf[:8])) }

// bytes reads n bytes. It allocates at most twice what has arrived, whatever n claims.
func (d *decoder) bytes(n uint64) []byte {
	if d.all != nil && n > uint64(d.r.Buffered()+d.all.Len()) {
		d.fail("data that ends too early")
		return nil
	}
	if d.tooLong(n) {
		return nil
	}
	const step = 64 << 10
	if n <= step || d.all != nil {
		return d.full(make([]byte, n))
	}
	b := make([]byte, 0, step)
	for uint64(len(b)) < n && d.err == nil {
		part := int(min(n-uint64(len(b)), uint64(max(len(b), step))))
		at := len(b)
		b = append(b, make([]byte, part)...)
		d.full(b[at:])
	}
	return b
}

// The first two bits of a length are its format.
const (
	lengthForm   = 0xc0
	length6      = 0x00
	length14     = 0x40
	lengthLong   = 0x80 // 32 bits; the next byte value means 64
	lengthString = 0xc0 // no length, but the encoding of a string
)

// head reads a length, or the encoding of a string without one.
func (d *decoder) head() (n uint64, encoded bool) {
	b := d.byte()
	switch {
	case b&lengthForm == length6:
		return uint64(b), false
	case b&lengthForm == length14:
		return uint64(b&0x3f)<<8 | uint64(d.byte()), false
	case b == lengthLong:
		return uint64(binary.BigEndian.Uint32(d.full(d.buf[:4]))), false
	case b == lengthLong+1:
		return binary.BigEndian.Uint64(d.full(d.buf[:8])), false
	case b&lengthForm == lengthString:
		return uint64(b & 0x3f), true
	}
	d.fail("length of form %d", b)
	return 0, false
}

func (d *decoder) length() uint64 {
	n, encoded := d.head()
	if encoded {
		d.fail("string where a length should be")
		return 0
	}
	return n
}

// each reads a length and calls f as many times, until there is an error.
func (d *decoder) each(f func()) {
	for n := d.length(); n > 0 && d.err == nil; n-- {
		d.take(1, 0)
		f()
	}
}

// The encodings of strings.
const (
	stringInt8 = iota
	stringInt16
	stringInt32
	stringLZF
)

// blob reads a string.
func (d *decoder) blob() []byte {
	n, encoded := d.head()
	if !encoded {
		return d.bytes(n)
	}
	switch n {
	case stringInt8:
		return strconv.AppendInt(nil, int64(int8(d.byte())), 10)
	case stringInt16:
		return strconv.AppendInt(nil, int64(int16(binary.LittleEndian.Uint16(d.full(d.buf[:2])))), 10)
	case stringInt32:
		return strconv.AppendInt(nil, int64(int32(d.fixed32())), 10)
	case stringLZF:
		packed, size := d.length(), d.length()
		b := d.bytes(packed)
		if d.tooLong(size) || d.err != nil {
			return nil
		}
		if d.inflated += size; d.most > 0 && (size > d.most || d.inflated > d.most) {
			d.err = fmt.Errorf("more than %d bytes of LZF: %w", d.most, ErrTooLarge)
			return nil
		}
		if size <= maxExpansion*packed { // else decompress returns an error
			d.take(0, int(size))
		}
		b, err := decompress(b, size)
		d.flawed(err)
		return b
	}
	d.fail("string of encoding %d", n)
	return nil
}

func (d *decoder) string() string { return string(d.blob()) }

// Lengths that stand for a score instead of its text.
const (
	scoreNaN      = 253
	scoreInfinite = 254
	scoreNegative = 255 // infinite too
)

// scoreText reads a score in the format of Redis before 4.0.
func (d *decoder) scoreText() float64 {
	switch n := d.byte(); n {
	case scoreNaN:
		return math.NaN()
	case scoreInfinite:
		return math.Inf(1)
	case scoreNegative:
		return math.Inf(-1)
	default:
		return d.parseScore(string(d.bytes(uint64(n))))
	}
}

func (d *decoder) parseScore(s string) float64 {
	score, err := strconv.ParseFloat(s, 64)
	if err != nil {
		d.flawed(bad("score %q", s))
	}
	return score
}
