package exec

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/internal/settings"
)

// Notify sends a notification about key, if its class is enabled.
func (tx *Tx) Notify(class notify.Events, event string, key []byte) {
	if flags := settings.EventsOf(tx.st.Settings); flags&class != 0 {
		tx.addNotices(flags, event, string(key))
	}
}

// maxReadNotices bounds the notifications of one read, which are for missing keys.
const maxReadNotices = 1 << 20

// addNotices is the rare part of Notify, apart so that Notify can be inlined.
func (tx *Tx) addNotices(flags notify.Events, event, key string) {
	if told := tx.noticeList(); told != nil {
		tx.Charge(cost.Lookup + cost.Made(2*len(key)))
		if tx.Write {
			tx.AllocateMessages(2, len(key))
		} else if len(*told) >= maxReadNotices {
			return
		}
		*told = append(*told, notify.Messages(flags, tx.DB, event, key)...)
	}
}

// noticeList returns where notifications go: to the entry's messages, or to Tx.Notices
// for a read.
func (tx *Tx) noticeList() *[]notify.Message {
	if tx.Write {
		return &tx.st.Messages
	}
	return tx.Notices
}

// notify sends a notification about a key that has expired.
func (s *Store) notify(db int, class notify.Events, event, key string) {
	if flags := settings.EventsOf(s.Settings); flags&class != 0 {
		s.Messages = append(s.Messages, notify.Messages(flags, db, event, key)...)
	}
}

// NotifyDeleted sends the notification of a key that a command has deleted.
func (tx *Tx) NotifyDeleted(key []byte) { tx.Notify(notify.Generic, "del", key) }

// NotifyReplaced sends the notifications of a key whose value, was, has been replaced as a whole.
// Was is nil if the key is new.
func (tx *Tx) NotifyReplaced(key []byte, was, now *keyspace.Object) {
	if was == nil {
		return
	}
	tx.Notify(notify.Overwritten, "overwritten", key)
	if keyspace.TypeName(was) != keyspace.TypeName(now) {
		tx.Notify(notify.TypeChanged, "type_changed", key)
	}
}

// notifyOverwrite is NotifyReplaced for a key that is about to get the value o.
func (tx *Tx) notifyOverwrite(key []byte, o *keyspace.Object) {
	if settings.EventsOf(tx.st.Settings)&(notify.Overwritten|notify.TypeChanged) != 0 {
		tx.NotifyReplaced(key, tx.Keys().Live(key, tx.ExpiredBy()), o)
	}
}

// Miss sends the notification of a key that a command reads and that is missing.
func (tx *Tx) Miss(key []byte) { tx.Notify(notify.Miss, "keymiss", key) }

// Missing is Miss for keys that a write also reads. For reads, Get does it.
func (tx *Tx) Missing(keys ...[]byte) {
	if tx.Reads || settings.EventsOf(tx.st.Settings)&notify.Miss == 0 {
		return
	}
	for _, key := range keys {
		if tx.Peek(key) == nil {
			tx.Miss(key)
		}
	}
}

// Publish adds messages to those of the entry. Only a write may call it.
func (tx *Tx) Publish(m ...notify.Message) { tx.st.Messages = append(tx.st.Messages, m...) }
