package exec

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/settings"
)

// Paused reports whether pops are to find nothing at a key. Those of a primary have happened already.
func (tx *Tx) Paused(key []byte) bool { return tx.st.Settings.Paused(tx.DB, key) && !tx.FromPrimary }

// SetPaused pauses or resumes some keys, and has their waiters look again. It reports false if too many would be paused.
func (tx *Tx) SetPaused(keys [][]byte, pause bool) bool {
	tx.AboutToChange()
	s := tx.st
	tx.Charge(cost.Times(s.Settings.PausedBytes()+len(keys)*settings.MaxQueueName, cost.Element))
	changed, ok := settings.WithPaused(s.Settings, tx.DB, keys, pause)
	if !ok {
		return false
	}
	s.Keys.Undo.NoteWrite() // a request that has changed no key would not be rolled back
	s.Settings = changed
	for _, key := range keys {
		s.AddSignal(Signal{DB: tx.DB, Key: string(key)})
	}
	return true
}
