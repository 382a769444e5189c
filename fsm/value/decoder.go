package value

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"

	"github.com/trivetdb/trivet/resp"
)

// A Decoder reads what an Encoder wrote. After an error everything reads as zero, so
// callers check Err in loops and at the end only.
//
// The bytes may be damaged, or come from a backup made elsewhere. So whoever decodes a
// value checks its order and that no key comes twice, and never trusts a length: see
// Bytes.
type Decoder struct {
	Err error // the first one

	r       *bufio.Reader
	sum     hash.Hash32
	buf     [8]byte
	damaged error

	record   *[]byte     // what is left of a record, instead of r
	segments *[]*Segment // of an image, else nil
	watcher  Watcher     // may be nil
	unseen   int         // bytes of elements since the watcher was last called
}

// A Watcher follows the decoding of large containers.
type Watcher interface {
	// Grown is called now and then with the part that is decoded so far. It returns a Spiller if
	// the parts are to be cold, or else nil. It may end the decoding by setting Decoder.Err.
	Grown(c Container) *Spiller
}

// Watch has d call w.
func (d *Decoder) Watch(w Watcher) { d.watcher = w }

// watchEvery is how many bytes of elements are decoded between two calls of the Watcher.
const watchEvery = 1 << 20

// grown counts an element of so many bytes. If the Watcher is due, it returns what that does.
func (d *Decoder) grown(c Container, bytes int) *Spiller {
	if d.unseen += bytes; d.unseen < watchEvery || d.watcher == nil || d.Err != nil {
		return nil
	}
	d.unseen = 0
	return d.watcher.Grown(c)
}

var errRecord = errors.New("a cold record is not what its stub says")

// NewRecordDecoder returns a decoder for a record of a ColdStore. What it returns shares no memory with
// the record, so that one element cannot keep a whole chunk alive.
func NewRecordDecoder(record []byte) *Decoder { return &Decoder{record: &record, damaged: errRecord} }

// EndRecord panics with a StorageFault unless exactly the whole record was read.
func (d *Decoder) EndRecord() {
	if len(*d.record) > 0 {
		d.Fail("longer record")
	}
	if d.Err != nil {
		panic(StorageFault{d.Err})
	}
}

// next returns the next n bytes of a record, or none after an error.
func (d *Decoder) next(n uint64) []byte {
	if n > uint64(len(*d.record)) {
		d.Fail("missing end")
		return nil
	}
	b := (*d.record)[:n]
	*d.record = (*d.record)[n:]
	return b
}

// ErrMissingEnd is in the error of a decoder whose input has ended too early.
var ErrMissingEnd = errors.New("missing end")

// NewDecoder returns a decoder whose errors wrap damaged where an Encoder cannot have
// written the bytes.
func NewDecoder(r io.Reader, damaged error) *Decoder {
	return &Decoder{r: bufio.NewReaderSize(r, 256<<10), sum: crc32.New(checksum), damaged: damaged}
}

// Finish reads the checksum, and fails where it is not that of all before.
func (d *Decoder) Finish() {
	want := d.sum.Sum32()
	if got := d.Fixed32(); d.Err == nil && got != want {
		d.Fail("wrong checksum")
	}
}

// Fail notes that the encoding is damaged. The format goes on after "state with a".
func (d *Decoder) Fail(format string, args ...any) {
	if d.Err == nil {
		d.Err = fmt.Errorf("state with a %s: %w", fmt.Sprintf(format, args...), d.damaged)
	}
}

// full reads as many bytes as b has, and returns b.
func (d *Decoder) full(b []byte) []byte {
	if d.Err != nil {
		clear(b)
		return b
	}
	if d.record != nil {
		clear(b[copy(b, d.next(uint64(len(b)))):])
		return b
	}
	if _, err := io.ReadFull(d.r, b); err != nil {
		clear(b)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			d.Err = fmt.Errorf("state with a %w: %w", ErrMissingEnd, d.damaged)
		} else {
			d.Err = err
		}
		return b
	}
	d.sum.Write(b)
	return b
}

// Byte, Fixed64 and Fixed32 read a number.
func (d *Decoder) Byte() byte      { return d.full(d.buf[:1])[0] }
func (d *Decoder) Fixed64() uint64 { return binary.LittleEndian.Uint64(d.full(d.buf[:8])) }
func (d *Decoder) Fixed32() uint32 { return binary.LittleEndian.Uint32(d.full(d.buf[:4])) }

// Uvarint reads a varint in its shortest form; a longer form would let two
// encodings mean the same state.
func (d *Decoder) Uvarint() uint64 {
	var n uint64
	for shift := 0; shift < 64; shift += 7 {
		b := d.Byte()
		if d.Err != nil {
			return 0
		}
		if shift == 63 && b > 1 {
			break
		}
		n |= uint64(b&0x7f) << shift
		if b < 0x80 {
			if b == 0 && shift > 0 {
				break
			}
			return n
		}
	}
	d.Fail("bad number")
	return 0
}

// Bytes reads n bytes, and takes no more memory than really came.
func (d *Decoder) Bytes(n uint64) []byte {
	const step = 1 << 20
	if n <= step {
		return d.full(make([]byte, n))
	}
	var b bytes.Buffer
	for n > 0 && d.Err == nil {
		part := min(n, step)
		b.Write(d.full(make([]byte, part)))
		n -= part
	}
	return b.Bytes()
}

// String reads a string behind its length.
func (d *Decoder) String() string {
	if d.record != nil {
		return string(d.next(d.Uvarint()))
	}
	return string(d.Bytes(d.Uvarint()))
}

// Value reads a value that Encoder.Value wrote.
func (d *Decoder) Value() resp.Value {
	v, rest, err := resp.ParseValue(d.Bytes(d.Uvarint()), resp.NoLimits)
	if d.Err == nil && (err != nil || len(rest) > 0) {
		d.Fail("bad value")
	}
	return v
}
