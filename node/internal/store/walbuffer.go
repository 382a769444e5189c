package store

import (
	"bytes"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/types"
)

// keepEncoded is the capacity up to which an encodingFiler keeps its buffer.
const keepEncoded = 2 << 20

// An encodingFiler encodes entries with raft-wal's codec, but into one buffer. raft-wal allocates one for
// each entry, which takes 3 % of a cluster's CPU time with jobs of 1 KiB. So it is only given their indexes.
type encodingFiler struct {
	types.SegmentFiler

	// These are guarded by walLog.writing.
	entries []*raft.Log // that are being stored
	indexes []*raft.Log // what raft-wal gets instead
	encoded bytes.Buffer
}

// store appends entries to a log that has this filer.
func (f *encodingFiler) store(log *wal.WAL, entries []*raft.Log) error {
	for i, e := range entries {
		if i == len(f.indexes) {
			f.indexes = append(f.indexes, new(raft.Log))
		}
		f.indexes[i].Index = e.Index
	}
	f.entries = entries
	err := log.StoreLogs(f.indexes[:len(entries)])
	if f.entries = nil; f.encoded.Cap() > keepEncoded {
		f.encoded = bytes.Buffer{}
	}
	return err
}

// Create implements types.SegmentFiler.
func (f *encodingFiler) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	return f.wrap(f.SegmentFiler.Create(info))
}

// RecoverTail implements types.SegmentFiler.
func (f *encodingFiler) RecoverTail(info types.SegmentInfo) (types.SegmentWriter, error) {
	return f.wrap(f.SegmentFiler.RecoverTail(info))
}

func (f *encodingFiler) wrap(w types.SegmentWriter, err error) (types.SegmentWriter, error) {
	if err != nil {
		return nil, err
	}
	return encodingWriter{w, f}, nil
}

type encodingWriter struct {
	types.SegmentWriter
	filer *encodingFiler
}

// Append implements types.SegmentWriter. The segment copies the data before it returns.
func (w encodingWriter) Append(indexes []types.LogEntry) error {
	entries, out := w.filer.entries, &w.filer.encoded
	if len(indexes) != len(entries) {
		panic("raft-wal appends other entries than it was given")
	}
	const header = 64 // at least what the codec adds
	out.Reset()
	out.Grow(int(sizeOf(entries)) + header*len(entries))
	for i, e := range entries {
		from := out.Len()
		if err := new(wal.BinaryCodec).Encode(e, out); err != nil {
			return err
		}
		indexes[i].Data = out.Bytes()[from:] // which stays valid if the buffer grows
	}
	return w.SegmentWriter.Append(indexes)
}
