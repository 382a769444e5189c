package cold

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

// A Manifest lists the segments that an image refers to. A snapshot with cold data begins with
//
//	"trivet image" n(4) { id(8) size(4) } crc32c(4)
//
// and goes on with the image; see fsm.Frozen.EncodeImage.
type Manifest []Entry

// An Entry describes a segment that is complete, and so never changes.
type Entry struct {
	ID   uint64
	Size int64
}

const (
	manifestMagic = "trivet image"
	entrySize     = 12
)

// Append appends the encoding of the manifest, which is nothing if it is empty.
func (m Manifest) Append(dst []byte) []byte {
	if len(m) == 0 {
		return dst
	}
	start := len(dst)
	dst = binary.LittleEndian.AppendUint32(append(dst, manifestMagic...), uint32(len(m)))
	for _, e := range m {
		dst = binary.LittleEndian.AppendUint64(dst, e.ID)
		dst = binary.LittleEndian.AppendUint32(dst, uint32(e.Size))
	}
	return binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[start:], castagnoli))
}

// Bytes returns the size of all segments.
func (m Manifest) Bytes() (n int64) {
	for _, e := range m {
		n += e.Size
	}
	return n
}

var errManifest = fmt.Errorf("%w: the list of segments is not readable", ErrDamaged)

// ReadManifest reads the manifest of a snapshot, and returns a reader of the rest. A snapshot in the
// canonical encoding has none.
func ReadManifest(snapshot io.Reader) (m Manifest, rest io.Reader, err error) {
	r := bufio.NewReader(snapshot)
	head, err := r.Peek(len(manifestMagic) + 4)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, r, err
	}
	if err != nil || !bytes.HasPrefix(head, []byte(manifestMagic)) {
		return nil, r, nil
	}
	size := int64(len(head)) + entrySize*int64(binary.LittleEndian.Uint32(head[len(manifestMagic):])) + 4
	text, err := io.ReadAll(io.LimitReader(r, size)) // takes no more memory than really comes
	if err != nil {
		return nil, r, err
	}
	if int64(len(text)) < size {
		return nil, r, errManifest
	}
	for b := text[len(head) : size-4]; len(b) > 0; b = b[entrySize:] {
		m = append(m, Entry{binary.LittleEndian.Uint64(b), int64(binary.LittleEndian.Uint32(b[8:]))})
	}
	if !bytes.Equal(m.Append(nil), text) {
		return nil, r, errManifest
	}
	return m, r, nil
}

// PeekManifest is ReadManifest, but returns a reader of the whole snapshot.
func PeekManifest(snapshot io.Reader) (m Manifest, all io.Reader, err error) {
	m, rest, err := ReadManifest(snapshot)
	return m, io.MultiReader(bytes.NewReader(m.Append(nil)), rest), err
}
