package keyspace

import (
	"fmt"
	"iter"

	"github.com/trivetdb/trivet/fsm/value"
)

// A usage sums up the stubs of a database's packed keys by segment ID, so that a snapshot need not visit them.
type usage map[uint64]stubSum

type stubSum struct{ records, bytes int }

// count adds a record that is live from now on, or with a sign of -1 takes it out.
func (u *usage) count(r *record, sign int) {
	if !r.cold {
		return
	}
	if *u == nil {
		*u = usage{}
	}
	if sum := (*u)[r.segment]; sum.records+sign == 0 {
		delete(*u, r.segment)
	} else {
		(*u)[r.segment] = stubSum{sum.records + sign, sum.bytes + sign*int(r.size)}
	}
}

func segmentOf(segments value.Directory, id uint64) *value.Segment {
	segment := segments.Segment(id)
	if segment == nil {
		panic(value.StorageFault{Err: fmt.Errorf("a key refers to segment %016x, which is gone", id)})
	}
	return segment
}

// SumStubs reports what EachStub does, but the packed keys only as sums. A segment may come more than once.
func (f *View) SumStubs(add func(segment *value.Segment, records, bytes int)) {
	for _, k := range f.DBs.All {
		k.eachUnpackedStub(func(s value.Stub) { add(s.Segment, 1, int(s.Size)) })
		for _, used := range [...]usage{k.usage, k.disk.usage} {
			for id, sum := range used {
				add(segmentOf(f.segments, id), sum.records, sum.bytes)
			}
		}
	}
}

// EachStub calls do with all stubs of the view, in no particular order.
func (f *View) EachStub(do func(value.Stub)) {
	for _, k := range f.DBs.All {
		k.eachUnpackedStub(do)
		for _, records := range [...]iter.Seq[*record]{k.records, k.pagedRecords} {
			for r := range records {
				if r.cold {
					do(r.stub(f.segments))
				}
			}
		}
	}
}

// records yields the live records of all blocks. Each lasts until the next.
func (k *DB) records(yield func(*record) bool) {
	var r record
	for _, sh := range k.shards.used {
		for p := range sh.packs.all {
			for i := range p.records {
				if r.parse(p.raw(i)); !yield(&r) {
					return
				}
			}
		}
	}
}

// pagedRecords is records for all pages, which it reads.
func (k *DB) pagedRecords(yield func(*record) bool) {
	var r record
	for _, sh := range k.shards.used {
		for at := range sh.packs.pagedRecords {
			if at.parse(&r); !yield(&r) {
				return
			}
		}
	}
}

// eachUnpackedStub calls do with the stubs of stored blocks, of pages and of loose keys.
func (k *DB) eachUnpackedStub(do func(value.Stub)) {
	for _, sh := range k.shards.used {
		for p := range sh.packs.all {
			if p.isStored() {
				do(p.stored)
			}
		}
		for x, r := range sh.packs.runs {
			for _, page := range r.pages {
				if !page.gone() {
					do(page.in(x.segments))
				}
			}
		}
		if k.cold == 0 {
			continue
		}
		sh.all(func(o *Object) {
			switch v := o.Held().(type) {
			case *coldValue:
				do(v.Stub)
			case value.Container:
				value.EachStub(v, do)
			}
		})
	}
}
