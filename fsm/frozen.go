package fsm

import (
	"maps"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/script/cache"
	"github.com/trivetdb/trivet/fsm/internal/settings"
)

// A Frozen is a view of the state at one index. It does not change while Apply goes on.
type Frozen struct {
	fields  exec.Replicated
	keys    keyspace.View
	origins map[uint64]exec.LastBatch
	scripts cache.Scripts
	waiters []exec.Waiter
}

// Freeze returns a view of the present state. It copies only the lists of shards; Apply
// copies a shard when it first writes to it afterwards.
func (s *State) Freeze() *Frozen {
	s.window.end(s)
	return &Frozen{s.store.Replicated, s.store.Keys.Freeze(), maps.Clone(s.store.Origins), s.store.Scripts.Clone(), s.store.Waiters.Copy()}
}

// Release ends the use of the view. Until then the node keeps all cold data that it refers to, so
// disk space does not come back. It may be called more than once.
func (f *Frozen) Release() { f.keys.Release() }

// Keys returns the number of keys of all databases, including expired ones that are not
// removed yet.
func (f *Frozen) Keys() (n int) {
	for _, k := range f.keys.DBs.Visible {
		n += k.Len()
	}
	return n
}

// Lasting returns the part of Bytes that does not expire or is a job's. It is 0 below level 5.
func (f *Frozen) Lasting() int64 {
	if !level.Archives.On(f.Level()) {
		return 0
	}
	keys := f.keys.Keyspace()
	return int64(keys.Bytes() - keys.Volatile())
}

// LastingKeys yields the names of the keys that Lasting counts.
func (f *Frozen) LastingKeys(yield func(string) bool) {
	holdsJob := f.keys.Keyspace().JobKeys.HoldsJob
	for _, k := range f.keys.DBs.All {
		for o := range k.All() {
			if (o.ExpireAt() == 0 || holdsJob(o.Key)) && !yield(o.Key) {
				return
			}
		}
	}
}

// Index returns the index of the log entry applied last.
func (f *Frozen) Index() uint64 { return f.keys.Index }

// Level returns the cluster's level when the view was taken.
func (f *Frozen) Level() uint64 { return f.fields.Level }

// Bytes returns the size of the keys and values, as State.Bytes counts it.
func (f *Frozen) Bytes() int64 { return int64(f.keys.Bytes()) }

// Feed returns where the feed was when the view was taken.
func (f *Frozen) Feed() Feed { return f.fields.Feed }

// Link returns the link as it was when the view was taken.
func (f *Frozen) Link() Link { return f.fields.Link }

// Detach removes the link, the feed, the setback, the waiters, the failed deliveries, the pauses and the record of the archive from a view that is to leave the cluster, as a backup does. They
// mean nothing elsewhere, and the link has a password.
func (f *Frozen) Detach() {
	f.waiters, f.fields.Strikes = nil, nil
	f.fields.Link, f.fields.Feed, f.fields.Setback = Link{}, Feed{}, Setback{}
	f.fields.Settings = settings.ForBackup(f.fields.Settings)
}
