package fsm

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/internal/settings"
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

// appendField adds a field to the names for notifyFields, if they are wanted.
func (tx *Tx) appendField(names []string, field string) []string {
	if !settings.EventsOf(tx.st.settings).NamesFields() {
		return nil
	}
	return append(names, strings.Clone(field)) // the caller's string may stay on its stack
}

// fieldNames returns every step-th argument as the names for notifyFields, if they are wanted.
func (tx *Tx) fieldNames(args [][]byte, step int) (names []string) {
	if settings.EventsOf(tx.st.settings).NamesFields() {
		for i := 0; i < len(args); i += step {
			names = append(names, string(args[i]))
		}
	}
	return names
}

// notifyFields sends the notifications of a hash whose fields have changed.
func (tx *Tx) notifyFields(event string, key []byte, fields []string) {
	tx.notify(notify.Hash, event, key)
	if len(fields) == 0 {
		return
	}
	flags, names := settings.EventsOf(tx.st.settings), 0
	for _, field := range fields {
		names += len(field)
	}
	messages := 3
	if flags&notify.ToSubkeyspaceItem != 0 {
		messages += len(fields)
	}
	tx.Charge(cost.Times(messages, cost.Lookup+cost.Made(len(key))) + cost.Times(len(fields), cost.Push) + cost.Made(4*names))
	tx.AllocateMessages(messages, len(key))
	tx.Allocate(4 * names)
	tx.st.messages = notify.AppendSubkeys(tx.st.messages, flags, tx.db, event, string(key), fields)
}

// dueFields returns the names of up to most expired fields of the hash o, if they are wanted.
func (s *State) dueFields(o *keyspace.Object, most int) (names []string) {
	if h, ok := o.Held().(*value.ExpiringHash); ok && settings.EventsOf(s.settings).NamesFields() {
		h.Due.Each(0, min(h.Passed(s.now), most), false, func(it value.Item) { names = append(names, it.Member) })
	}
	return names
}

// notifyExpiredFields sends the notifications of fields that have expired.
func (s *State) notifyExpiredFields(db int, key string, fields []string) {
	s.notify(db, notify.Hash, "hexpired", key)
	flags := settings.EventsOf(s.settings)
	if len(fields) > maxItemBytes/max(len(key), 1) {
		flags &^= notify.ToSubkeyspaceItem
	}
	for some := range slices.Chunk(fields, maxExpiredNames) {
		s.messages = notify.AppendSubkeys(s.messages, flags, db, "hexpired", key, some)
	}
}
