package store

import (
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/hashicorp/raft"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// sumSize is the length of a checksum, which follows the bytes that it covers.
const sumSize = 4

var errSum = errors.New("wrong checksum")

// An entryHead has room for the index, term and type of an entry.
type entryHead [17]byte

// entrySum covers all of an entry that raft relies on. AppendedAt is left out, since it is
// informative only and a time may not survive encoding. Head is scratch space.
func entrySum(e *raft.Log, extensions []byte, head *entryHead) uint32 {
	binary.LittleEndian.PutUint64(head[0:], e.Index)
	binary.LittleEndian.PutUint64(head[8:], e.Term)
	head[16] = byte(e.Type)
	sum := crc32.Update(0, castagnoli, head[:])
	sum = crc32.Update(sum, castagnoli, e.Data)
	return crc32.Update(sum, castagnoli, extensions)
}

// sealEntry returns a copy of e with its checksum. Raft replicates the same entry at the
// same time, so e itself must not be changed.
func sealEntry(e *raft.Log) *raft.Log {
	c := &struct { // one allocation
		raft.Log
		scratch entryHead
	}{Log: *e}
	sum := entrySum(e, e.Extensions, &c.scratch)
	c.Extensions = binary.LittleEndian.AppendUint32(append(c.scratch[:0], e.Extensions...), sum)
	return &c.Log
}

// unsealEntry checks e and removes the checksum.
func unsealEntry(e *raft.Log) error {
	cut := len(e.Extensions) - sumSize
	if cut < 0 {
		return errSum
	}
	extensions := e.Extensions[:cut:cut]
	if binary.LittleEndian.Uint32(e.Extensions[cut:]) != entrySum(e, extensions, new(entryHead)) {
		return errSum
	}
	if cut == 0 {
		extensions = nil
	}
	e.Extensions = extensions
	return nil
}

// seal appends the checksum of a stable value and its key.
func seal(key, value []byte) []byte {
	sum := crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
	return binary.LittleEndian.AppendUint32(append([]byte(nil), value...), sum)
}

// unseal undoes seal.
func unseal(key, sealed []byte) ([]byte, error) {
	cut := len(sealed) - sumSize
	if cut < 0 {
		return nil, errSum
	}
	value := sealed[:cut:cut]
	sum := crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
	if binary.LittleEndian.Uint32(sealed[cut:]) != sum {
		return nil, errSum
	}
	return value, nil
}
