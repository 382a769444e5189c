package keyspace

import (
	"bytes"
	"errors"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/value"
)

// A page is a cold record that has the records of some keys of one shard, no two of them with the same tag. Once
// it is read, it is a block whose records are in the order of their run.
type page struct{ block }

const (
	// maxPageBytes leaves room for the store's header in 4 KiB.
	maxPageBytes = 4<<10 - 8
	// maxPageRecords lets 16 bits number the entries of an index.
	maxPageRecords = 255
)

// A pageStub is the stub of a page without a pointer, since each garbage collection would follow a million of those.
// The zero value is a page that is gone.
type pageStub struct {
	segment      uint64
	offset, size uint32
}

func pageStubOf(s value.Stub) pageStub { return pageStub{s.Segment.ID, s.Offset, s.Size} }

func (p pageStub) gone() bool { return p.size == 0 }

func (p pageStub) in(segments value.Directory) value.Stub {
	return value.Stub{Segment: segmentOf(segments, p.segment), Offset: p.offset, Size: p.size}
}

var errBadPage = errors.New("a page of keys is not what its index says")

// loadPage returns a page by way of the cache.
func loadPage(s value.Stub) *page {
	return s.Load(true, func(data []byte) any { return decodePage(s, data) }).(*page)
}

// readPage is loadPage for a page that is not needed again soon.
func readPage(s value.Stub) (p *page) {
	s.Segment.Store.Read(s, func(data []byte) { p = decodePage(s, data) })
	return p
}

func decodePage(s value.Stub, data []byte) *page {
	var r record
	index := make([]uint64, 0, maxPageRecords)
	for at := 0; at < len(data); {
		length := r.parse(data[at:])
		if length == 0 {
			panic(value.StorageFault{Err: errBadPage})
		}
		index = append(index, tagOf(xxhash.Sum64(r.name))<<offsetBits|uint64(at))
		at += length
	}
	return &page{block{data: bytes.Clone(data), index: append([]uint64(nil), index...), segments: s.Segment.Store.(value.Directory)}}
}

// Heap returns the memory of the page, for the cache.
func (p *page) Heap() int {
	const pageHeap = 96
	return pageHeap + cap(p.data) + 8*cap(p.index)
}

// withTag returns the record that has a tag. There must be one.
func (p *page) withTag(tag uint64) int {
	for i := range p.index {
		if p.tag(i) == tag {
			return i
		}
	}
	panic(value.StorageFault{Err: errBadPage})
}
