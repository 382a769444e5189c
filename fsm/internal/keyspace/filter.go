package keyspace

import (
	"strings"

	"github.com/trivetdb/trivet/resp"
)

// A Filter chooses the few keys that a node has to find after each start. A run remembers that it has none of
// them, so a search reads only the pages of the other runs. The zero value chooses none.
type Filter struct {
	ID uint32 // equal only if Wants gives the same answers, and 0 only without Wants
	// Wants is asked about a key and its Kind.RedisType. It must not keep the name.
	Wants func(name, kind string) bool
}

func (f *Filter) wants(name string, kind Kind) bool {
	return f.Wants != nil && f.Wants(name, kind.RedisType())
}

// A Found is a key that the Filter has chosen. It may have expired.
type Found struct{ Name, Kind string }

// searchKeys is how many keys one call of Search looks at before it stops at the end of a shard.
const searchKeys = 8192

// Search returns the keys that the Filter chooses in a part of a database, in an order that differs between
// nodes. The first cursor is 0, and so is next after the last part.
func (s *Keyspace) Search(db, cursor int) (found []Found, next int) {
	k, filter, seen := s.DBs.At(db), &s.Eviction.Filter, 0
	look := func(name string, kind Kind) {
		seen++
		if filter.wants(name, kind) {
			found = append(found, Found{strings.Clone(name), kind.RedisType()})
		}
	}
	var r record
	for next = cursor; k.Size > 0 && next < shards; next++ {
		if seen >= searchKeys {
			return found, next
		}
		sh := k.shards.at(next)
		sh.all(func(o *Object) { look(o.Key, o.Kind) })
		for p := range sh.packs.all {
			for i := range p.records {
				r.parse(p.raw(i))
				look(resp.Shared(r.name), r.form.plain())
			}
		}
		for x, run := range sh.packs.runs {
			seen++
			if run.without == filter.ID {
				continue
			}
			for at := range x.records(run) {
				at.parse(&r)
				look(resp.Shared(r.name), r.form.plain())
			}
		}
	}
	return found, 0
}
