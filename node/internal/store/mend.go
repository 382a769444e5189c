package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"math"
	"os"
	"time"

	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// The parts of a segment's file; see segment/format.go of raft-wal.
const (
	segmentHeader = 32
	frameHeader   = 8
	frameEntry    = 1
	frameIndex    = 2
	frameCommit   = 3
)

// A segmentEnd is where the last whole write to a segment ends. A write consists of frames:
// its entries, the index if it completes the segment, and a commit frame with the checksum of
// all frames since the last one.
type segmentEnd struct {
	at      int64  // where the next frame goes; 0 if nothing was written
	entries uint64 // before it
	index   int64  // where the index is that completes the segment; 0 for none

	from int64 // where the last write begins
	sum  uint32
}

// findEnd reads the headers of all frames. Only the last write can be torn, since all before
// it were synced. If the checksum of the last is wrong, the segment ends with the one before.
func findEnd(r io.ReaderAt) (segmentEnd, error) {
	var last, before segmentEnd
	now := segmentEnd{at: segmentHeader}
	heads := window{file: r}
	var head [frameHeader]byte
frames:
	for {
		if _, err := heads.ReadAt(head[:], now.at); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return last, err
		}
		size := int64(binary.LittleEndian.Uint32(head[4:]))
		padded := frameHeader + (size+frameHeader-1)/frameHeader*frameHeader
		switch head[0] {
		case frameEntry:
			now.entries++
			now.at += padded
		case frameIndex:
			now.index = now.at + frameHeader
			now.at += padded
		case frameCommit:
			now.from, now.sum = last.at, uint32(size)
			now.at += frameHeader
			before, last = last, now
		default: // zeros, or a torn write
			break frames
		}
	}
	sum := crc32.New(castagnoli)
	if _, err := io.Copy(sum, io.NewSectionReader(r, last.from, max(last.at-frameHeader-last.from, 0))); err != nil {
		return last, err
	}
	if sum.Sum32() != last.sum {
		return before, nil
	}
	return last, nil
}

// mendTail repairs what a crash has left of the segment that was being written.
//
// It removes a torn write, since raft-wal would take an index in it for that of the segment.
// It lists a complete segment as complete, since raft-wal would otherwise refuse to store
// anything after it. And it writes the last whole write again and syncs it: the crash may
// have come before the sync, or the sync may have failed, after which the kernel counts
// pages as written that it has only in memory.
//
// A log that does not reach the noted index is left as it is, for verify to find. The result
// is where the next write goes; 0 means a new segment.
func (d *Dir) mendTail(dir string, files types.VFS, noted uint64) (end segmentEnd, err error) {
	list := segmentList{d.stable, &segmentFiles{}}
	state, err := list.Load(dir)
	if err != nil || len(state.Segments) == 0 {
		return segmentEnd{}, err
	}
	tail := &state.Segments[len(state.Segments)-1]
	if !tail.SealTime.IsZero() {
		return segmentEnd{}, nil
	}
	f, err := files.OpenWriter(dir, segment.FileName(*tail))
	if errors.Is(err, os.ErrNotExist) {
		return segmentEnd{}, nil // the crash came before it was created
	}
	if err != nil {
		return segmentEnd{}, err
	}
	defer f.Close()
	end, err = findEnd(f)
	if err != nil {
		return segmentEnd{}, err
	}
	last := tail.BaseIndex + end.entries - 1
	if last < noted {
		return end, nil
	}
	if err := zeroFrom(f, end.at); err != nil {
		return segmentEnd{}, err
	}
	if err := writeAgain(f, end); err != nil {
		return segmentEnd{}, err
	}
	if err := f.Sync(); err != nil || end.index == 0 {
		return end, err
	}
	next := types.SegmentInfo{
		ID: state.NextSegmentID, BaseIndex: last + 1, MinIndex: last + 1,
		Codec: tail.Codec, CreateTime: time.Now(), SizeLimit: tail.SizeLimit,
	}
	tail.SealTime, tail.MaxIndex, tail.IndexStart = time.Now(), last, uint64(end.index)
	state.NextSegmentID++
	state.Segments = append(state.Segments, next)
	return segmentEnd{}, list.CommitState(state)
}

// writeAgain writes the last whole write again, in one piece. A sync writes only pages that
// the kernel counts as changed.
func writeAgain(f types.WritableFile, end segmentEnd) error {
	b := make([]byte, end.at-end.from)
	if _, err := f.ReadAt(b, end.from); err != nil {
		return err
	}
	_, err := f.WriteAt(b, end.from)
	return err
}

// zeroFrom overwrites everything from an offset on with zeros, where it is not zero.
func zeroFrom(f types.WritableFile, off int64) error {
	r := io.NewSectionReader(f, off, math.MaxInt64-off)
	b, zeros := make([]byte, 64<<10), make([]byte, 64<<10)
	for at := off; ; {
		n, err := io.ReadFull(r, b)
		if !bytes.Equal(b[:n], zeros[:n]) {
			if _, err := f.WriteAt(zeros[:n], at); err != nil {
				return err
			}
		}
		at += int64(n)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
