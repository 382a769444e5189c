package exec

import (
	"github.com/trivetdb/trivet/fsm/internal/quota"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/resp"
)

// Judged reports whether requests are judged by their Activity: in a shortage, and while any queue has a limit.
func (tx *Tx) Judged() bool {
	return tx.Short() || settings.QueueLimitsOf(tx.st.Settings) != nil
}

// Queues measures the queues of the selected database.
func (tx *Tx) Queues() *quota.Gauge {
	return &quota.Gauge{Rules: settings.QueueLimitsOf(tx.st.Settings), Keys: tx.Keys(), Now: tx.Now, Charge: tx.Charge}
}

// NoteActivity records a command that has just run, if requests are Judged.
func (tx *Tx) NoteActivity(c *Command, args [][]byte, reply *resp.Value) {
	changes := tx.st.Keys.Changes()
	tx.Activity.Add(changes, c.Row, args, reply)
	if settings.QueueLimitsOf(tx.st.Settings) != nil && !tx.Worker && !tx.FromPrimary && quota.Adds(c.Row, args) {
		if key, exceeds := tx.growth.Note(tx.Queues(), changes, tx.Neighbour); exceeds {
			tx.st.OverLimit.Add(tx.DB, key)
		}
	}
}
