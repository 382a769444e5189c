package keyspace

import (
	"iter"

	"github.com/trivetdb/trivet/resp"
)

// A Summary is what a policy needs to know of a key.
type Summary struct {
	Name    string // it may share the memory of a block, so clone it to keep it
	Rev     uint64
	Bytes   int // with the key
	Expires bool
}

// Summary returns that of the object's key.
func (o *Object) Summary() Summary {
	return Summary{o.Key, o.Rev, KeyOverhead + len(o.Key) + o.Bytes(), o.Due != nil}
}

func (r *record) summary() Summary {
	return Summary{resp.Shared(r.name), r.rev, KeyOverhead + len(r.name) + len(r.text) + int(r.bytes), r.at != 0}
}

// Sample yields the shards of a database that have keys, each as a function that visits them. The order of the
// shards follows from the seed, and is the same on all nodes. That of a shard's keys is not.
func (k *DB) Sample(seed uint64) iter.Seq[func(visit func(Summary))] {
	start, stride := seed%shards, seed/shards%shards|1 // an odd stride comes to each shard once
	return func(yield func(func(func(Summary))) bool) {
		for i := uint64(0); i < shards && k.Size > 0; i++ {
			if sh := k.shards.at(int((start + i*stride) % shards)); sh.len() > 0 && !yield(sh.summaries) {
				return
			}
		}
	}
}

// SampleUnit returns about how many bytes Sample yields at once, in a database of a size.
func SampleUnit(bytes int) int { return bytes / shards }

func (sh *shard) summaries(visit func(Summary)) {
	sh.all(func(o *Object) { visit(o.Summary()) })
	var r record
	for p := range sh.packs.all {
		for i := range p.records {
			r.parse(p.raw(i))
			visit(r.summary())
		}
	}
	for at := range sh.packs.pagedRecords {
		at.parse(&r)
		visit(r.summary())
	}
}
