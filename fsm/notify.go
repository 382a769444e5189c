package fsm

import (
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
)

// Keyspace notifications are made by each node as it applies an entry, for its own
// subscribers, in order with published messages. They are not replicated, but the setting
// notify-keyspace-events is.

// events are the classes of notifications and the channels for them.
type events uint32

const (
	notifyGeneric events = 1 << iota
	notifyString
	notifyList
	notifySet
	notifyHash
	notifyZSet
	notifyExpired
	notifyEvicted // never sent: trivet evicts no keys
	notifyStream
	notifyModule // never sent: there are no modules
	notifyArray  // never sent: there are no arrays
	notifyNew
	notifyOverwritten
	notifyTypeChanged
	notifyMiss
	toKeyspace
	toKeyevent
	toSubkeyspace
	toSubkeyevent
	toSubkeyspaceItem
	toSubkeyspaceEvent

	notifyAll = notifyArray<<1 - 1
	toSubkeys = toSubkeyspace | toSubkeyevent | toSubkeyspaceItem | toSubkeyspaceEvent

	// backlogEvents are unknown below level 4. An A is valid at all levels.
	backlogEvents = notifyArray | notifyOverwritten | notifyTypeChanged | toSubkeys
)

// eventFlags are the letters of notify-keyspace-events, in the order in which Redis shows
// them.
var eventFlags = []struct {
	flag   events
	letter byte
}{
	{notifyGeneric, 'g'}, {notifyString, '$'}, {notifyList, 'l'}, {notifySet, 's'},
	{notifyHash, 'h'}, {notifyZSet, 'z'}, {notifyExpired, 'x'}, {notifyEvicted, 'e'},
	{notifyStream, 't'}, {notifyModule, 'd'}, {notifyArray, 'a'},
	{notifyNew, 'n'}, {notifyOverwritten, 'o'}, {notifyTypeChanged, 'c'},
	{toKeyspace, 'K'}, {toKeyevent, 'E'}, {notifyMiss, 'm'},
	{toSubkeyspace, 'S'}, {toSubkeyevent, 'T'}, {toSubkeyspaceItem, 'I'}, {toSubkeyspaceEvent, 'V'},
}

// parseEvents reads letters. Without a channel the result is 0.
func parseEvents(text string) (events, bool) {
	flags, ok := eventsOf(text)
	if flags&(toKeyspace|toKeyevent|toSubkeys) == 0 {
		flags = 0
	}
	return flags, ok
}

// eventsOf reads letters. An A stands for all classes but n, o, c and m, as in Redis.
func eventsOf(text string) (flags events, ok bool) {
next:
	for i := range len(text) {
		if text[i] == 'A' {
			flags |= notifyAll
			continue
		}
		for _, f := range eventFlags {
			if f.letter == text[i] {
				flags |= f.flag
				continue next
			}
		}
		return 0, false
	}
	return flags, true
}

// parseEventText returns letters in the canonical form that Redis shows.
func parseEventText(text string) (string, error) {
	flags, ok := eventsOf(text)
	if !ok {
		return "", settingError("Invalid event class character. Use 'Ag$lshzxeKEtmdnocaSTIV'.")
	}
	var shown strings.Builder
	if flags&notifyAll == notifyAll {
		shown.WriteByte('A')
		flags &^= notifyAll
	}
	for _, f := range eventFlags {
		if flags&f.flag != 0 {
			shown.WriteByte(f.letter)
		}
	}
	return shown.String(), nil
}

// eventsLevel returns the lowest level that knows all letters.
func eventsLevel(text string) uint64 {
	if flags, _ := eventsOf(strings.ReplaceAll(text, "A", "")); flags&backlogEvents != 0 {
		return level.NewerEvents.Level()
	}
	return 0
}

// notify sends a notification about key, if its class is enabled.
func (tx *Tx) notify(class events, event string, key []byte) {
	if flags := tx.st.settings.notify; flags&class != 0 {
		tx.addNotices(flags, event, string(key))
	}
}

// maxReadNotices bounds the notifications of one read, which are for missing keys.
const maxReadNotices = 1 << 20

// addNotices is the rare part of notify, apart so that notify can be inlined.
func (tx *Tx) addNotices(flags events, event, key string) {
	if told := tx.notices(); told != nil {
		tx.Charge(cost.Lookup + cost.Made(2*len(key)))
		if tx.write {
			tx.st.keys.Allocated += 2 * (messageBytes + len(key))
		} else if len(*told) >= maxReadNotices {
			return
		}
		*told = append(*told, noticesOf(flags, tx.db, event, key)...)
	}
}

// notices returns where notifications go: to the entry's messages, or to Request.Notices
// for a read.
func (tx *Tx) notices() *[]Message {
	if tx.write {
		return &tx.st.messages
	}
	return tx.notified
}

func noticesOf(flags events, db int, event, key string) []Message {
	var m []Message
	if flags&toKeyspace != 0 {
		m = append(m, Message{Channel: fmt.Sprintf("__keyspace@%d__:%s", db, key), Text: event})
	}
	if flags&toKeyevent != 0 {
		m = append(m, Message{Channel: fmt.Sprintf("__keyevent@%d__:%s", db, event), Text: key})
	}
	return m
}

// notify sends a notification about a key that has expired.
func (s *State) notify(db int, class events, event, key string) {
	if flags := s.settings.notify; flags&class != 0 {
		s.messages = append(s.messages, noticesOf(flags, db, event, key)...)
	}
}

// notifyDeleted sends the notification of a key that a command has deleted.
func (tx *Tx) notifyDeleted(key []byte) { tx.notify(notifyGeneric, "del", key) }

// notifyReplaced sends the notifications of a key whose value, was, has been replaced as a whole.
// Was is nil if the key is new.
func (tx *Tx) notifyReplaced(key []byte, was, now *keyspace.Object) {
	if was == nil {
		return
	}
	tx.notify(notifyOverwritten, "overwritten", key)
	if keyspace.TypeName(was) != keyspace.TypeName(now) {
		tx.notify(notifyTypeChanged, "type_changed", key)
	}
}

// notifyOverwrite is notifyReplaced for a key that is about to get the value o.
func (tx *Tx) notifyOverwrite(key []byte, o *keyspace.Object) {
	if tx.st.settings.notify&(notifyOverwritten|notifyTypeChanged) != 0 {
		tx.notifyReplaced(key, tx.keys().Live(key, tx.expiredBy()), o)
	}
}

// miss sends the notification of a key that a command reads and that is missing.
func (tx *Tx) miss(key []byte) { tx.notify(notifyMiss, "keymiss", key) }

// missing is miss for keys that a write also reads. For reads, get does it.
func (tx *Tx) missing(keys ...[]byte) {
	if tx.reads || tx.st.settings.notify&notifyMiss == 0 {
		return
	}
	for _, key := range keys {
		if tx.peek(key) == nil {
			tx.miss(key)
		}
	}
}
