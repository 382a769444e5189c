package value

import (
	"bufio"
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
	// Compacts has containers decoded as if Compact were called for each.
	Compacts bool

	r       *bufio.Reader
	sum     hash.Hash32
	buf     [8]byte
	damaged error

	record   *[]byte  // what is left of a record, instead of r
	loaded   int      // bytes of that record, if it may be shared
	segments *listing // of an image, else nil
	watcher  Watcher  // may be nil
	unseen   int      // bytes of elements since the watcher was last called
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
func NewRecordDecoder(record []byte) *Decoder {
	return &Decoder{Compacts: true, record: &record, damaged: errRecord}
}

// NewLoadDecoder is NewRecordDecoder for the function of ColdStore.Load. A string that is nearly all of a long record shares it.
func NewLoadDecoder(record []byte) *Decoder {
	d := NewRecordDecoder(record)
	d.loaded = len(record)
	return d
}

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
	return &Decoder{r: bufio.NewReaderSize(r, bufferSize), sum: crc32.New(checksum), damaged: damaged}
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

// trusted is the length up to which memory is allocated before the bytes have come.
const trusted = 1 << 20

// Bytes reads n bytes. It takes at most eight times the memory of what really came, and leaves a
// seventh of n as garbage.
func (d *Decoder) Bytes(n uint64) []byte {
	if n <= trusted {
		return d.full(make([]byte, n))
	}
	b := d.Bytes(n/8 + 1)
	if d.Err != nil {
		return b
	}
	b = resp.AppendLong(make([]byte, 0, n), b)
	for len(b) < cap(b) && d.Err == nil {
		end := min(len(b)+trusted, cap(b))
		d.full(b[len(b):end])
		b = b[:end]
	}
	return b
}

// String reads a string behind its length.
func (d *Decoder) String() string {
	if d.record != nil {
		return stringOf(d.next(d.Uvarint()), d.loaded)
	}
	return resp.Shared(d.Bytes(d.Uvarint()))
}

// Into is String for a caller that keeps nothing. It overwrites b, unless that is too small.
func (d *Decoder) Into(b []byte) []byte {
	n := d.Uvarint()
	if n > uint64(cap(b)) {
		return d.Bytes(n)
	}
	return d.full(b[:n])
}

// Value reads a value that Encoder.Value wrote.
func (d *Decoder) Value() resp.Value {
	n := d.Uvarint()
	if n <= trusted {
		v, rest, err := resp.ParseValue(d.Bytes(n), resp.NoLimits)
		if err != nil || len(rest) > 0 {
			d.Fail("bad value")
		}
		return v
	}
	field := &fieldReader{d, n}
	r := resp.NewReader(field, resp.NoLimits)
	v, err := r.ReadValue()
	if err != nil || field.left > 0 || r.Buffered() > 0 {
		d.Fail("bad value")
	}
	return v
}

// A fieldReader reads the next bytes of a Decoder.
type fieldReader struct {
	d    *Decoder
	left uint64
}

func (f *fieldReader) Read(p []byte) (int, error) {
	if f.left == 0 {
		return 0, io.EOF
	}
	p = f.d.full(p[:min(uint64(len(p)), f.left, trusted)])
	if f.d.Err != nil {
		return 0, f.d.Err
	}
	f.left -= uint64(len(p))
	return len(p), nil
}
