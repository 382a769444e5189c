package cold

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

// A segment is a run of records, each
//
//	size(4) crc32c(4) bytes
//
// The checksum begins with the segment's ID and the record's offset and size, so that a sound record in
// the wrong place does not pass.
const headerSize = 8

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	errSum     = errors.New("wrong checksum")
)

func seed(id uint64, offset, size uint32) uint32 {
	const odd = 0x9e3779b97f4a7c15
	mixed := (id ^ (uint64(offset)<<32|uint64(size))*odd) * odd
	return uint32(mixed>>32) ^ uint32(mixed)
}

func appendRecord(dst []byte, id uint64, offset uint32, record []byte) []byte {
	return append(appendHeader(dst, id, offset, record), record...)
}

func appendHeader(dst []byte, id uint64, offset uint32, record []byte) []byte {
	size := uint32(len(record))
	dst = binary.LittleEndian.AppendUint32(dst, size)
	return binary.LittleEndian.AppendUint32(dst, crc32.Update(seed(id, offset, size), castagnoli, record))
}

// checkRecord checks a record with its header.
func checkRecord(b []byte, id uint64, offset uint32) error {
	size := uint32(len(b) - headerSize)
	if binary.LittleEndian.Uint32(b) != size || binary.LittleEndian.Uint32(b[4:]) != crc32.Update(seed(id, offset, size), castagnoli, b[headerSize:]) {
		return errSum
	}
	return nil
}

// verify reads a whole segment and checks each record.
func (s *Store) verify(e Entry, extension string) error {
	f, err := vfs.Open(s.opts.FS, s.path(e.ID, extension))
	if err != nil {
		return err
	}
	defer f.Close()
	r := bufio.NewReaderSize(f, 256<<10)
	for offset := int64(0); offset < e.Size; {
		size, err := verifyRecord(r, e, offset)
		if err != nil {
			return fmt.Errorf("%s, offset %d: %w", s.path(e.ID, extension), offset, err)
		}
		offset += headerSize + size
	}
	return nil
}

func verifyRecord(r *bufio.Reader, e Entry, offset int64) (size int64, err error) {
	var header [headerSize]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return 0, err
	}
	if size = int64(binary.LittleEndian.Uint32(header[:])); offset+headerSize+size > e.Size {
		return 0, errSum
	}
	sum := seed(e.ID, uint32(offset), uint32(size))
	for left := int(size); left > 0; {
		b, err := r.Peek(min(left, r.Size()))
		if err != nil {
			return 0, err
		}
		sum, left = crc32.Update(sum, castagnoli, b), left-len(b)
		_, _ = r.Discard(len(b))
	}
	if sum != binary.LittleEndian.Uint32(header[4:]) {
		return 0, errSum
	}
	return size, nil
}
