package fsm

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/internal/settings"
)

// notify sends a notification about key, if its class is enabled.
func (tx *Tx) notify(class notify.Events, event string, key []byte) {
	if flags := settings.EventsOf(tx.st.settings); flags&class != 0 {
		tx.addNotices(flags, event, string(key))
	}
}

// maxReadNotices bounds the notifications of one read, which are for missing keys.
const maxReadNotices = 1 << 20

// addNotices is the rare part of notify, apart so that notify can be inlined.
func (tx *Tx) addNotices(flags notify.Events, event, key string) {
	if told := tx.notices(); told != nil {
		tx.Charge(cost.Lookup + cost.Made(2*len(key)))
		if tx.Write {
			tx.AllocateMessages(2, len(key))
		} else if len(*told) >= maxReadNotices {
			return
		}
		*told = append(*told, notify.Messages(flags, tx.db, event, key)...)
	}
}

// notices returns where notifications go: to the entry's messages, or to Request.Notices
// for a read.
func (tx *Tx) notices() *[]notify.Message {
	if tx.Write {
		return &tx.st.messages
	}
	return tx.notified
}

// notify sends a notification about a key that has expired.
func (s *State) notify(db int, class notify.Events, event, key string) {
	if flags := settings.EventsOf(s.settings); flags&class != 0 {
		s.messages = append(s.messages, notify.Messages(flags, db, event, key)...)
	}
}

// notifyDeleted sends the notification of a key that a command has deleted.
func (tx *Tx) notifyDeleted(key []byte) { tx.notify(notify.Generic, "del", key) }

// notifyReplaced sends the notifications of a key whose value, was, has been replaced as a whole.
// Was is nil if the key is new.
func (tx *Tx) notifyReplaced(key []byte, was, now *keyspace.Object) {
	if was == nil {
		return
	}
	tx.notify(notify.Overwritten, "overwritten", key)
	if keyspace.TypeName(was) != keyspace.TypeName(now) {
		tx.notify(notify.TypeChanged, "type_changed", key)
	}
}

// notifyOverwrite is notifyReplaced for a key that is about to get the value o.
func (tx *Tx) notifyOverwrite(key []byte, o *keyspace.Object) {
	if settings.EventsOf(tx.st.settings)&(notify.Overwritten|notify.TypeChanged) != 0 {
		tx.notifyReplaced(key, tx.keys().Live(key, tx.expiredBy()), o)
	}
}

// miss sends the notification of a key that a command reads and that is missing.
func (tx *Tx) miss(key []byte) { tx.notify(notify.Miss, "keymiss", key) }

// missing is miss for keys that a write also reads. For reads, get does it.
func (tx *Tx) missing(keys ...[]byte) {
	if tx.reads || settings.EventsOf(tx.st.settings)&notify.Miss == 0 {
		return
	}
	for _, key := range keys {
		if tx.peek(key) == nil {
			tx.miss(key)
		}
	}
}
