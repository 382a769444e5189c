package exec

import (
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/level5"
	"github.com/trivetdb/trivet/fsm/internal/quota"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/resp"
)

// Judged reports whether requests are judged by their Activity: in a shortage, and while any queue or database has a limit.
func (tx *Tx) Judged() bool {
	return tx.Short() || tx.st.Settings.QueueLimits() != nil || tx.st.Settings.Quotas() != nil
}

// Queues measures the queues of the selected database.
func (tx *Tx) Queues() *quota.Gauge {
	g := &quota.Gauge{
		Rules: tx.st.Settings.QueueLimits(), Layouts: settings.LayoutsOf(tx.st.Settings), Find: quota.ByLayouts,
		DB: tx.DB, Keys: tx.Keys(), Now: tx.Now, Charge: tx.Charge,
	}
	if !tx.Has(level.KeyLayouts) {
		g.Find = level5.FindQueue
	}
	return g
}

// NoteActivity records a command that has just run, if requests are Judged.
func (tx *Tx) NoteActivity(c *Command, args [][]byte, reply *resp.Value) {
	changes := tx.st.Keys.Changes()
	tx.Activity.Add(changes, c.Row, args, reply)
	if tx.st.Settings.QueueLimits() == nil || tx.Worker || tx.FromPrimary {
		return
	}
	if quota.Adds(c.Row, args) || tx.Has(level.KeyLayouts) && quota.Inserts(c.Row) {
		if key, exceeds := tx.noteGrowth(changes); exceeds {
			tx.st.OverLimit.Add(tx.DB, key)
		}
	}
}

func (tx *Tx) noteGrowth(changes []keyspace.Change) (key string, exceeds bool) {
	if !tx.Has(level.KeyLayouts) {
		return level5.NoteGrowth(&tx.growth, tx.Queues(), changes, tx.Neighbour)
	}
	return tx.growth.Note(tx.Queues(), changes)
}
