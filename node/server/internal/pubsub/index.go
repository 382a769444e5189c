package pubsub

import (
	"hash/maphash"
	"maps"
)

// An index has the subscribers of each name. Its zero value is empty.
//
// A map gives memory back only by being copied, and subscribers are ended when memory is short. So the names are
// spread over shards, whose copies are small.
type index struct {
	shards [64]shard
	len    int // names
}

type shard struct {
	names map[string]subscribers
	most  int // names that the map has had
}

var shardSeed = maphash.MakeSeed()

func (x *index) shardOf(name string) *shard {
	return &x.shards[maphash.String(shardSeed, name)%uint64(len(x.shards))]
}

func (x *index) get(name string) subscribers { return x.shardOf(name).names[name] }

func (x *index) put(name string, all subscribers) {
	s := x.shardOf(name)
	if s.names == nil {
		s.names = map[string]subscribers{}
	}
	before := len(s.names)
	s.names[name] = all
	s.most = max(s.most, len(s.names))
	x.len += len(s.names) - before
}

// remove needs a name that is there.
func (x *index) remove(name string) {
	s := x.shardOf(name)
	delete(s.names, name)
	x.len--
	if n := len(s.names); worthShrinking(n, s.most) {
		smaller := make(map[string]subscribers, n)
		maps.Copy(smaller, s.names)
		s.names, s.most = smaller, n
	}
}

// worthShrinking reports whether to replace a map that has lost most of its names.
func worthShrinking(names, most int) bool { return most > 64 && names < most/2 }

// each is an iter.Seq2. The caller may change or remove the name at hand.
func (x *index) each(yield func(name string, all subscribers) bool) {
	if x.len == 0 {
		return
	}
	for i := range x.shards {
		for name, all := range x.shards[i].names {
			if !yield(name, all) {
				return
			}
		}
	}
}
