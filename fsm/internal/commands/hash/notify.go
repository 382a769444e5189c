package hash

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/internal/settings"
)

// Subkey notifications are the events of a hash with the names of the fields that they concern.
// Commands collect these names only if one of the four subkey channels is enabled.

// AppendField adds a field to the names for NotifyFields, if they are wanted.
func AppendField(tx *exec.Tx, names []string, field string) []string {
	if !settings.EventsOf(tx.Settings()).NamesFields() {
		return nil
	}
	return append(names, strings.Clone(field)) // the caller's string may stay on its stack
}

// FieldNames returns every step-th argument as the names for NotifyFields, if they are wanted.
func FieldNames(tx *exec.Tx, args [][]byte, step int) (names []string) {
	if settings.EventsOf(tx.Settings()).NamesFields() {
		for i := 0; i < len(args); i += step {
			names = append(names, string(args[i]))
		}
	}
	return names
}

// NotifyFields sends the notifications of a hash whose fields have changed.
func NotifyFields(tx *exec.Tx, event string, key []byte, fields []string) {
	tx.Notify(notify.Hash, event, key)
	if len(fields) == 0 {
		return
	}
	flags, names := settings.EventsOf(tx.Settings()), 0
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
	tx.Publish(notify.AppendSubkeys(nil, flags, tx.DB, event, string(key), fields)...)
}
