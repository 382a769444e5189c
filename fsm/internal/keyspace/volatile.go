package keyspace

import (
	"iter"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// JobKeys say which keys with a deadline belong to jobs. Those that hold a job are not volatile, so no policy deletes them.
type JobKeys struct {
	ID       string // equal only if the functions give the same answers
	HoldsJob func(name string) bool
	IsLock   func(name string) bool
}

func never(string) bool { return false }

// SetJobKeys changes the JobKeys. If they differ, it visits all keys. No object may be dirty.
func (s *Keyspace) SetJobKeys(j JobKeys) {
	if j.ID == s.JobKeys.ID {
		return
	}
	before := s.JobKeys
	paged := map[*DB]int{}
	for _, k := range s.DBs.All {
		paged[k] = k.disk.sizes.volatile
	}
	s.Undo.OnUndo(func() {
		s.JobKeys = before
		for _, k := range s.DBs.All {
			k.disk.sizes.volatile = paged[k]
		}
	})
	s.JobKeys = j
	s.countVolatile()
}

// exceptJob takes a key that holds a job out of the volatile bytes. Sizes that are added to a database or taken from it
// need that, unless the key only changes its form in memory.
func (s *Keyspace) exceptJob(z *sizes, name string) *sizes {
	if z.volatile != 0 && s.JobKeys.HoldsJob(name) {
		z.volatile = 0
	}
	return z
}

// countVolatile computes the volatile bytes anew.
func (s *Keyspace) countVolatile() {
	for _, k := range s.DBs.All {
		k.volatile, k.disk.sizes.volatile = 0, 0
		if k.Expiring() == 0 {
			continue
		}
		for _, sh := range k.shards.used {
			sh.all(func(o *Object) { k.volatile += s.exceptJob(new(o.sizes()), o.Key).volatile })
		}
		for r := range k.records {
			k.volatile += s.exceptJob(new(r.sizes()), resp.Shared(r.name)).volatile
		}
		for r := range k.pagedRecords {
			k.disk.sizes.volatile += s.exceptJob(new(r.sizes()), resp.Shared(r.name)).volatile
		}
		k.volatile += k.disk.sizes.volatile
	}
}

// Earliest yields the deadlines of volatile keys in the databases that SELECT reaches, in the order of time, key and
// database. The keyspace must not change meanwhile.
func (s *Keyspace) Earliest() iter.Seq2[int, *value.Deadline] {
	var dbs []int
	for db := range s.DBs.Visible {
		dbs = append(dbs, db)
	}
	return s.EarliestOf(dbs...)
}

// EarliestOf is Earliest for some databases, in ascending order.
func (s *Keyspace) EarliestOf(dbs ...int) iter.Seq2[int, *value.Deadline] {
	sets := make([]*value.Deadlines, len(dbs))
	for i, db := range dbs {
		sets[i] = &s.DBs.At(db).Due
	}
	behind := func(set int, d *value.Deadline) *value.Deadline { return s.nextVolatile(dbs[set], d) }
	return func(yield func(int, *value.Deadline) bool) {
		for set, d := range value.Earliest(sets, behind) {
			if !s.JobKeys.HoldsJob(d.Key) && !yield(dbs[set], d) {
				return
			}
		}
	}
}

// nextVolatile returns the deadline of the next volatile key in the pack or run that has d, or nil.
func (s *Keyspace) nextVolatile(db int, d *value.Deadline) *value.Deadline {
	key := []byte(d.Key)
	hash := xxhash.Sum64(key)
	ps := s.DBs.At(db).shards.at(int(hash >> (64 - shardBits))).packs
	if index, at := ps.findPaged(hash, key); index >= 0 {
		return s.nextPagedVolatile(&ps.indexes[index], at)
	}
	p, _ := ps.find(hash, key)
	if p == nil {
		return nil
	}
	for i := p.liveDue(p.searchDue(p.due, d.At, key) + 1); i < len(p.due); i = p.liveDue(i + 1) {
		if _, name := p.deadline(p.due[i]); !s.JobKeys.HoldsJob(resp.Shared(name)) {
			return p.dueAt(i)
		}
	}
	return nil
}

func (s *Keyspace) nextPagedVolatile(x *pageIndex, behind spot) *value.Deadline {
	behind.record++
	for _, d := range x.nextDue(x.runOf(behind.number), behind) {
		if !s.JobKeys.HoldsJob(d.Key) {
			return &value.Deadline{At: d.At, Key: strings.Clone(d.Key)} // or the caller would keep each page
		}
	}
	return nil
}
