package quota

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
)

// maxRecent is how many keys a Recent has at most.
const maxRecent = 16

// Recent has keys of the last queues to which a producer has tried to add more than their limits allow.
type Recent struct{ keys []keyspace.Key }

// Add records a key, and may forget the oldest.
func (r *Recent) Add(db int, key string) {
	if slices.Contains(r.keys, keyspace.Key{DB: db, Name: key}) {
		return
	}
	if len(r.keys) == maxRecent {
		r.keys = slices.Delete(r.keys, 0, 1)
	}
	r.keys = append(r.keys, keyspace.Key{DB: db, Name: strings.Clone(key)})
}

// Keys returns a copy of the keys.
func (r *Recent) Keys() []keyspace.Key { return slices.Clone(r.keys) }
