package keyspace

import (
	"iter"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// HoldsJob reports whether a name is that of a key which a library gives a deadline unasked, although a job
// depends on it. Such a key is not volatile, so no policy deletes it. Other names need a new level.
func HoldsJob(name string) bool {
	switch {
	case strings.HasPrefix(name, "arq:job:"): // the payload
		return true
	case strings.HasPrefix(name, "huey."):
		return strings.Contains(name, ".chord:")
	case strings.HasPrefix(name, "streaq:"): // the arguments of a chain's next step
		return strings.Contains(name, ":task:previous:")
	}
	return len(name) > 2 && name[len(name)-2] == '.' && strings.Contains(name, "celery-taskset-meta-") // of a chord
}

// Earliest yields the deadlines of volatile keys in the databases that SELECT reaches, in the order of time, key and
// database. The keyspace must not change meanwhile.
func (s *Keyspace) Earliest() iter.Seq2[int, *value.Deadline] {
	sets := make([]*value.Deadlines, Databases)
	for db := range sets {
		sets[db] = &s.DBs[db].Due
	}
	return func(yield func(int, *value.Deadline) bool) {
		for db, d := range value.Earliest(sets, s.nextVolatile) {
			if !HoldsJob(d.Key) && !yield(db, d) {
				return
			}
		}
	}
}

// nextVolatile returns the deadline of the next volatile key in the pack that has d, or nil.
func (s *Keyspace) nextVolatile(db int, d *value.Deadline) *value.Deadline {
	key := []byte(d.Key)
	hash := xxhash.Sum64(key)
	p, _ := s.DBs[db].shards.at(int(hash>>(64-shardBits))).packs.find(hash, key)
	if p == nil {
		return nil
	}
	for i := p.liveDue(p.searchDue(p.due, d.At, key) + 1); i < len(p.due); i = p.liveDue(i + 1) {
		if _, name := p.deadline(p.due[i]); !HoldsJob(resp.Shared(name)) {
			return p.dueAt(i)
		}
	}
	return nil
}
