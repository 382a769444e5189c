package keyspace

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/value"
)

// A Meter charges for work. The walks here give the same keys and the same charges on all nodes.
type Meter interface {
	Charge(steps int)
	ChargeAtOnce(steps int)
	// AtOnce returns the most steps that ChargeAtOnce accepts.
	AtOnce() int
}

// keyLook is the steps of visiting one of all keys, which is a cache miss.
const keyLook = cost.Push

// Page returns the keys that VisitPage visits.
func (k *DB) Page(m Meter, cursor uint64, count int) (found []string, next uint64) {
	next = k.VisitPage(m, cursor, count, func(key string) { found = append(found, key) })
	return found, next
}

// VisitPage visits at least count keys from cursor on, or all that are left, and returns the next
// cursor, 0 at the end. It never splits keys with equal hashes. Visit may delete its key.
func (k *DB) VisitPage(m Meter, cursor uint64, count int, visit func(key string)) (next uint64) {
	// An empty keyspace has shards on some nodes only, so they must not be charged for.
	if k.Size == 0 || cursor >= 1<<value.HashBits {
		return 0
	}
	last := uint64(0)
	var part []hashedKey
	for at := shardOf(cursor); at < shards; at++ {
		sh := k.shards.at(at)
		m.Charge(1 + cost.Times(sh.len(), keyLook))
		// Behind the keys that are asked for may come one with the same hash as the last, and then the next cursor.
		var unread int
		part = slices.Grow(part[:0], sh.len()-sh.packs.pagedKeys())
		part, unread = sh.packs.firstPaged(part, at, cursor, min(max(count, 0), sh.len())+2)
		sh.residentNames(func(key string, shared bool) {
			if h := value.HashOf(key); h >= cursor {
				part = append(part, hashedKey{h, key, shared})
			}
		})
		m.Charge(cost.Sort(len(part)+unread, 0))
		sortByHash(part)
		for _, one := range part {
			if count <= 0 && one.hash != last {
				return one.hash
			}
			visit(kept(one.key, one.shared))
			last, count = one.hash, count-1
		}
	}
	return 0
}

// KeyAt returns the key at an index in the order of All. Sorting one shard makes it
// the same key on all nodes.
func (k *DB) KeyAt(m Meter, place int) string {
	m.Charge(shards / 8)
	for _, sh := range k.shards.used {
		if place < sh.len() {
			m.Charge(cost.Times(sh.len(), keyLook) + cost.Sort(sh.len(), 0))
			return sh.sorted()[place].Key
		}
		place -= sh.len()
	}
	return ""
}

// AnyLive returns an object that has not expired, or nil: the least one of the first shard that has
// any, from a random shard on. It leaves the expired ones to later entries.
func (k *DB) AnyLive(m Meter, random func(n int) int, now int64) *Object {
	start := random(shards)
	for i := 0; i < shards && k.Size > 0; i++ {
		sh := k.shards.at((start + i) % shards)
		m.Charge(1 + cost.Times(sh.len(), keyLook))
		var least *Object
		sh.objects(func(o *Object) {
			if !o.Expired(now) && (least == nil || o.Key < least.Key) {
				least = o
			}
		})
		if least != nil {
			return least
		}
	}
	return nil
}

// A hashedKey is a key with its hash, which is its position for SCAN.
type hashedKey struct {
	hash   uint64
	key    string
	shared bool
}

// kept returns a key of shard.names that may be kept.
func kept(key string, shared bool) string {
	if shared {
		return strings.Clone(key)
	}
	return key
}

// sortByHash sorts keys as SCAN returns them.
func sortByHash(keys []hashedKey) {
	slices.SortFunc(keys, func(a, b hashedKey) int {
		if a.hash != b.hash { // cmp.Or would compare the keys each time
			return cmp.Compare(a.hash, b.hash)
		}
		return strings.Compare(a.key, b.key)
	})
}

// Select yields the keys for which want is true, in the order of All. It calls want in an order that
// differs between nodes, so want must neither change anything nor charge. It is told how many steps it
// may take, and returns those it took. The database must not be empty: then only some nodes have shards.
func (k *DB) Select(m Meter, want func(key string, steps int) (bool, int)) iter.Seq[string] {
	return func(yield func(string) bool) {
		for at := range len(k.shards) * groupSize {
			sh := k.shards.at(at)
			m.Charge(cost.Element + cost.Times(sh.len(), keyLook))
			var part []string
			spent, allowed := 0, m.AtOnce()
			sh.names(func(key string, shared bool) {
				if spent > allowed {
					return
				}
				ok, steps := want(key, allowed-spent)
				if spent += steps; ok {
					part = append(part, kept(key, shared))
				}
			})
			m.ChargeAtOnce(spent)
			m.Charge(cost.Sort(len(part), 0))
			slices.Sort(part)
			for _, key := range part {
				if !yield(key) {
					return
				}
			}
		}
	}
}
