package keyspace

import "iter"

// Sample yields the shards of a database that have keys, each as a function that visits its objects. The order of the
// shards follows from the seed, and is the same on all nodes. That of a shard's objects is not.
func (k *DB) Sample(seed uint64) iter.Seq[func(visit func(*Object))] {
	start, stride := seed%shards, seed/shards%shards|1 // an odd stride comes to each shard once
	return func(yield func(func(func(*Object))) bool) {
		for i := uint64(0); i < shards && k.Size > 0; i++ {
			if sh := k.shards.at(int((start + i*stride) % shards)); sh.len() > 0 && !yield(sh.objects) {
				return
			}
		}
	}
}
