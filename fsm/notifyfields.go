package fsm

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/value"
)

// Subkey notifications are the events of a hash with the names of the fields that they concern.
// Commands collect these names only if one of the four subkey channels is enabled.

const (
	// maxExpiredNames is how many fields one hexpired notification names.
	maxExpiredNames = maxExpiredPerEntry
	// maxItemBytes bounds the copies of a key's name in the notifications of its expired fields,
	// for which no request is charged.
	maxItemBytes = 64 << 20
)

// namesFields reports whether events of hashes name their fields.
func (s *Settings) namesFields() bool { return s.notify&toSubkeys != 0 && s.notify&notifyHash != 0 }

// appendField adds a field to the names for notifyFields, if they are wanted.
func (tx *Tx) appendField(names []string, field string) []string {
	if !tx.st.settings.namesFields() {
		return nil
	}
	return append(names, strings.Clone(field)) // the caller's string may stay on its stack
}

// fieldNames returns every step-th argument as the names for notifyFields, if they are wanted.
func (tx *Tx) fieldNames(args [][]byte, step int) (names []string) {
	if tx.st.settings.namesFields() {
		for i := 0; i < len(args); i += step {
			names = append(names, string(args[i]))
		}
	}
	return names
}

// notifyFields sends the notifications of a hash whose fields have changed.
func (tx *Tx) notifyFields(event string, key []byte, fields []string) {
	tx.notify(notifyHash, event, key)
	if len(fields) == 0 {
		return
	}
	flags, names := tx.st.settings.notify, 0
	for _, field := range fields {
		names += len(field)
	}
	messages := 3
	if flags&toSubkeyspaceItem != 0 {
		messages += len(fields)
	}
	tx.Charge(cost.Times(messages, cost.Lookup+cost.Made(len(key))) + cost.Times(len(fields), cost.Push) + cost.Made(4*names))
	tx.st.keys.Allocated += messages*(messageBytes+len(key)) + 4*names
	tx.st.messages = appendSubkeyNotices(tx.st.messages, flags, tx.db, event, string(key), fields)
}

// dueFields returns the names of up to most expired fields of the hash o, if they are wanted.
func (s *State) dueFields(o *keyspace.Object, most int) (names []string) {
	if h, ok := o.Held().(*value.ExpiringHash); ok && s.settings.namesFields() {
		h.Due.Each(0, min(h.Passed(s.now), most), false, func(it value.Item) { names = append(names, it.Member) })
	}
	return names
}

// notifyExpiredFields sends the notifications of fields that have expired.
func (s *State) notifyExpiredFields(db int, key string, fields []string) {
	s.notify(db, notifyHash, "hexpired", key)
	flags := s.settings.notify
	if len(fields) > maxItemBytes/max(len(key), 1) {
		flags &^= toSubkeyspaceItem
	}
	for some := range slices.Chunk(fields, maxExpiredNames) {
		s.messages = appendSubkeyNotices(s.messages, flags, db, "hexpired", key, some)
	}
}

// appendSubkeyNotices adds a message for each subkey channel that is enabled.
func appendSubkeyNotices(m []Message, flags events, db int, event, key string, fields []string) []Message {
	add := func(kind, name, text string) {
		m = append(m, Message{Channel: fmt.Sprintf("__%s@%d__:%s", kind, db, name), Text: text})
	}
	list := withLengths(fields...)
	if flags&toSubkeyspace != 0 {
		add("subkeyspace", key, event+"|"+list)
	}
	if flags&toSubkeyevent != 0 {
		add("subkeyevent", event, withLengths(key)+"|"+list)
	}
	if flags&toSubkeyspaceItem != 0 && !strings.Contains(key, "\n") { // it separates key and field
		for _, field := range fields {
			add("subkeyspaceitem", key+"\n"+field, event)
		}
	}
	if flags&toSubkeyspaceEvent != 0 {
		add("subkeyspaceevent", event+"|"+key, list)
	}
	return m
}

// withLengths joins names as in "1:a,3:b,c", which is unambiguous for any bytes.
func withLengths(names ...string) string {
	var b []byte
	for i, name := range names {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(append(strconv.AppendInt(b, int64(len(name)), 10), ':'), name...)
	}
	return string(b)
}
