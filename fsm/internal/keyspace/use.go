package keyspace

import (
	"cmp"
	"math"
	"slices"
)

// A value is in use if an entry has changed it after the one that made it. Most jobs and results are written
// once and then wait, so they leave memory first, however many there are. Among the values in use, revisions
// tell which were written longest ago. Reads leave no mark, since the cache of cold data serves them.

// maxUsed is the size up to which a value can be in use. Of a larger one, a write touches only a small part.
const maxUsed = 2 << 20

// A sample has about so many values in use, out of no more than so many keys.
const sampleSize, sampleVisits = 256, 16 << 10

// usedSince returns the revision from which on the values in use take about so many bytes.
func (s *Keyspace) usedSince(bytes int) uint64 {
	all := s.sizes().used
	switch {
	case bytes <= 0:
		return math.MaxUint64
	case bytes >= all:
		return 0
	}
	type use struct {
		rev   uint64
		bytes int
	}
	var sample []use
	sum := 0
	for i, visits := 0, 0; i < shards && visits < sampleVisits && len(sample) < sampleSize; i++ {
		for _, k := range s.DBs.All {
			if k.used > 0 {
				k.shards.at((int(s.Index%shards) + i) % shards).all(func(o *Object) {
					visits++
					if n := o.sizes().used; n > 0 {
						sample, sum = append(sample, use{o.Rev, n}), sum+n
					}
				})
			}
		}
	}
	slices.SortFunc(sample, func(a, b use) int { return cmp.Compare(a.rev, b.rev) })
	excess := int(float64(sum) * float64(all-bytes) / float64(all))
	for _, u := range sample {
		if excess -= u.bytes; excess < 0 {
			return u.rev + 1
		}
	}
	return math.MaxUint64
}
