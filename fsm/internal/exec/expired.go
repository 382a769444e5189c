package exec

import (
	"math"
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/value"
)

const (
	// MaxExpiredPerEntry is how many keys and fields an entry removes before its commands. From
	// level 4 on it returns as many jobs besides; below, they share the amount.
	MaxExpiredPerEntry = 1000
	// maxExpiredNames is how many fields one hexpired notification names.
	maxExpiredNames = MaxExpiredPerEntry
	// maxItemBytes bounds the copies of a key's name in the notifications of its expired fields,
	// for which no request is charged.
	maxItemBytes = 64 << 20
)

// remove deletes a key that no command has asked to. For WATCH it counts as deleted at an index.
func (s *Store) remove(db int, o *keyspace.Object, index uint64) {
	s.signalGone(db, o.Key, o)
	s.touch(db, o.Key, 0)
	s.Keys.Delete(db, o.Key, o, index)
	if s.Feeds() {
		s.Recorder.Add(db, "DEL", o.Key)
	}
}

// RemoveExpired removes a key that has expired, or a hash all of whose fields have.
func (s *Store) RemoveExpired(db int, o *keyspace.Object) {
	// The tombstone gets the index of the key's last change: a WATCH that already saw the key as expired
	// must not fail because it is removed only now.
	s.remove(db, o, o.Rev)
	if !o.FieldsExpire() || o.ExpireAt() != 0 && o.ExpireAt() <= s.Now {
		s.ExpiredKeys++
		s.notify(db, notify.Expired, "expired", o.Key)
		return
	}
	s.ExpiredFields += uint64(o.Value().(*value.ExpiringHash).Size())
	s.notifyExpiredFields(db, o.Key, s.dueFields(o, math.MaxInt))
	s.notify(db, notify.Generic, "del", o.Key)
}

// RemoveFields removes at most that many expired fields from a hash that also has others,
// and returns how many it removed.
func (s *Store) RemoveFields(db int, o *keyspace.Object, most int) int {
	s.touch(db, o.Key, 0)
	k := s.Keys.DBs.At(db)
	o = s.Keys.Own(k, []byte(o.Key), o)
	names := s.dueFields(o, most)
	s.propagateExpiredFields(db, o, most)
	n := o.Value().(*value.ExpiringHash).Expire(s.Now, most)
	s.ExpiredFields += uint64(n)
	s.Measure()
	s.notifyExpiredFields(db, o.Key, names)
	return n
}

// dueFields returns the names of up to most expired fields of the hash o, if they are wanted.
func (s *Store) dueFields(o *keyspace.Object, most int) (names []string) {
	if h, ok := o.Held().(*value.ExpiringHash); ok && settings.EventsOf(s.Settings).NamesFields() {
		h.Due.Each(0, min(h.Passed(s.Now), most), false, func(it value.Item) { names = append(names, it.Member) })
	}
	return names
}

// notifyExpiredFields sends the notifications of fields that have expired.
func (s *Store) notifyExpiredFields(db int, key string, fields []string) {
	s.notify(db, notify.Hash, "hexpired", key)
	flags := settings.EventsOf(s.Settings)
	if len(fields) > maxItemBytes/max(len(key), 1) {
		flags &^= notify.ToSubkeyspaceItem
	}
	for some := range slices.Chunk(fields, maxExpiredNames) {
		s.Messages = notify.AppendSubkeys(s.Messages, flags, db, "hexpired", key, some)
	}
}

// propagateExpiredFields records the removal of the next so many expired fields of a hash.
func (s *Store) propagateExpiredFields(db int, o *keyspace.Object, most int) {
	if !s.Feeds() {
		return
	}
	var names []string
	h := o.Value().(*value.ExpiringHash)
	h.Due.Each(0, min(h.Passed(s.Now), most), false, func(it value.Item) { names = append(names, it.Member) })
	tx := s.NewTx(false)
	tx.DB = db
	tx.PropagateEach(names, "HDEL", o.Key)
}
