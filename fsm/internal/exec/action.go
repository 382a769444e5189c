package exec

import (
	"fmt"

	"github.com/trivetdb/trivet/resp"
)

// An Action is a change that operators must be able to trace: a flush, a restore, or a change of
// users, settings or the link. It is not replicated, and recording it is not charged.
type Action struct {
	Name   string // "FLUSHALL", "ACL SETUSER"
	Target string // databases, users, settings, backup or primary; never a password or its hash
	Keys   int    // that it deleted or replaced

	Script  bool // a script or function called it
	Primary bool // it came from the primary that the cluster follows

	Origin Origin // of the batch
	Seq    uint64 // of the batch
	Group  int    // in the batch, from 0
}

// A describer compares the state with what it was before a command that has succeeded. It returns
// an Action without a Name if there is nothing to report.
type describer func(tx *Tx, args [][]byte, before *Overview) Action

// An Overview has the parts of the state that actions change.
type Overview struct {
	Replicated
	Keys  int
	Loads uint64
}

func (s *Store) overview() *Overview {
	o := &Overview{Replicated: s.Replicated, Loads: s.Loads}
	for _, k := range s.Keys.DBs.Visible {
		o.Keys += k.Len()
	}
	return o
}

// FullSync is the name of the action that replaces the data with those of the primary.
const FullSync = "FULL SYNC"

// Recorded wraps the function of a command that is an action. Clients, scripts and the
// primary all go through the wrapper, and other commands pay nothing for it.
func Recorded(run Func, describe describer) Func {
	if describe == nil {
		return run
	}
	return func(tx *Tx, args [][]byte) resp.Value {
		if !tx.Write {
			return run(tx, args)
		}
		before := tx.st.overview()
		v := run(tx, args)
		if v.IsError() {
			return v
		}
		if a := describe(tx, args, before); a.Name != "" {
			a.Script, a.Primary = tx.InScript, tx.FromPrimary || a.Name == FullSync
			a.Origin, a.Seq, a.Group = tx.Origin, tx.Seq, tx.Group
			tx.st.Actions = append(tx.st.Actions, a)
		}
		return v
	}
}

// Deletion describes a command by its name and the number of keys that it has deleted.
func Deletion(name string) describer {
	return func(tx *Tx, _ [][]byte, before *Overview) Action {
		return Action{Name: name, Keys: before.Keys - tx.st.overview().Keys}
	}
}

// DescribeFlushDB describes a command that empties the selected database.
func DescribeFlushDB(tx *Tx, args [][]byte, before *Overview) Action {
	a := Deletion("FLUSHDB")(tx, args, before)
	a.Target = fmt.Sprint("db", tx.DB)
	return a
}
