package keys

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

var (
	errSameObject = resp.Err("ERR source and destination objects are the same")
	errFirstDB    = resp.Err("ERR invalid first DB index")
	errSecondDB   = resp.Err("ERR invalid second DB index")
)

// DBSize runs DBSIZE.
func DBSize(tx *exec.Tx, _ [][]byte) resp.Value { return resp.Int(int64(tx.Keys().Len())) }

// flushMode checks the option of the FLUSH commands. ASYNC and SYNC do the same here: a
// flush drops the whole keyspace at once.
func flushMode(args [][]byte) bool {
	return len(args) == 1 || len(args) == 2 && (resp.Is(args[1], "ASYNC") || resp.Is(args[1], "SYNC"))
}

func flushDB(tx *exec.Tx, args [][]byte) resp.Value {
	if !flushMode(args) {
		return errs.Syntax
	}
	tx.Charge(keyspace.ClearWork)
	tx.ForgetPopsOf(tx.DB)
	tx.Clear(tx.DB)
	return resp.OK
}

// FlushAll runs FLUSHALL.
func FlushAll(tx *exec.Tx, args [][]byte) resp.Value {
	if !flushMode(args) {
		return errs.Syntax
	}
	tx.Charge(keyspace.FirstDatabases * keyspace.ClearWork)
	for db := range keyspace.FirstDatabases {
		tx.ForgetPopsOf(db)
		tx.Clear(db)
	}
	if tx.Settings().Databases() > keyspace.FirstDatabases {
		flushFurther(tx)
	}
	tx.Keyspace().DropSchedule()
	return resp.OK
}

// flushFurther empties the databases beyond the first ones. Those that are empty cost nothing.
func flushFurther(tx *exec.Tx) {
	tx.ForgetPopsBetween(keyspace.FirstDatabases, keyspace.Databases)
	for db := keyspace.FirstDatabases; db < keyspace.Databases; db++ {
		if tx.Keyspace().DBs.BytesOf(db) > 0 {
			tx.Charge(keyspace.ClearWork)
			tx.Clear(db)
		}
	}
}

// moveKey changes tx.DB for a while, as reads, writes and notifications go to the
// database there.
func moveKey(tx *exec.Tx, args [][]byte) resp.Value {
	db, fail := syntax.DB(tx, args[2], errs.NotInteger, errs.Int32)
	switch {
	case fail.IsError():
		return fail
	case db == tx.DB:
		return errSameObject
	}
	o := tx.Get(args[1])
	if o == nil {
		return resp.Int(0)
	}
	from := tx.DB
	tx.Select(db)
	defer func() { tx.DB = from }()
	if tx.Get(args[1]) != nil {
		return resp.Int(0)
	}
	tx.Charge(copyWork(tx, o))
	tx.MovesKeys()
	tx.Keyspace().Moved(tx.Put(args[1], tx.Keyspace().Leaving(tx.Keyspace().DBs.At(from), args[1], o)))
	tx.DB = from
	tx.Remove(args[1])
	tx.Notify(notify.Generic, "move_from", args[1])
	tx.DB = db
	tx.Notify(notify.Generic, "move_to", args[1])
	return resp.Int(1)
}

// swapDB swaps the contents of two databases. Clients stay in theirs.
func swapDB(tx *exec.Tx, args [][]byte) resp.Value {
	first, fail := syntax.DB(tx, args[1], errFirstDB, errFirstDB)
	if fail.IsError() && fail.Str != errs.DBIndex.Str {
		return fail
	}
	second, fail2 := syntax.DB(tx, args[2], errSecondDB, errSecondDB)
	switch {
	case fail2.IsError():
		return fail2
	case fail.IsError():
		return fail
	case first == second:
		return resp.OK
	}
	tx.Charge(2 * keyspace.ClearWork)
	tx.MovesKeys()
	exec.SwapDatabases(tx, first, second)
	return resp.OK
}

// copyOptions are what COPY takes after its keys.
type copyOptions struct {
	db      int
	replace bool
}

func parseCopyOptions(tx *exec.Tx, args [][]byte) (opt copyOptions, fail resp.Value) {
	opt.db = tx.DB
	for i := 0; i < len(args) && !fail.IsError(); i++ {
		switch {
		case resp.Is(args[i], "REPLACE"):
			opt.replace = true
		case resp.Is(args[i], "DB") && i+1 < len(args):
			i++
			opt.db, fail = syntax.DB(tx, args[i], errs.NotInteger, errs.Int32)
		default:
			return opt, errs.Syntax
		}
	}
	return opt, fail
}

// copyKey reads in one database and writes in another. A copy of a container costs
// little, as both share the parts.
func copyKey(tx *exec.Tx, args [][]byte) resp.Value {
	opt, fail := parseCopyOptions(tx, args[3:])
	if fail.IsError() {
		return fail
	}
	if opt.db == tx.DB && string(args[1]) == string(args[2]) {
		return errSameObject
	}
	tx.Missing(args[1])
	o := tx.Get(args[1])
	if o == nil {
		return resp.Int(0)
	}
	was := tx.DB
	tx.Select(opt.db)
	defer func() { tx.DB = was }()
	old := tx.Get(args[2])
	if old != nil && !opt.replace {
		return resp.Int(0)
	}
	tx.Charge(copyWork(tx, o))
	if _, ok := o.Held().(value.Container); ok {
		tx.Keyspace().Share() // both share the parts now, as after a freeze
	}
	tx.Remove(args[2]) // as in Redis, the copy counts as a new key
	tx.Put(args[2], o.CloneUnloaded(tx.Epoch()))
	tx.Notify(notify.Generic, "copy_to", args[2])
	tx.NotifyReplaced(args[2], old, o)
	return resp.Int(1)
}

// copyWork returns the steps of cloning an object and storing the clone. A container's
// parts are shared, but their list is copied.
func copyWork(tx *exec.Tx, o *keyspace.Object) int {
	switch {
	case o.Kind < keyspace.List:
		return cost.Insert
	case tx.Has(level.UnloadedMoves) && o.Bytes() <= keyspace.MaxWhole:
		return cost.Insert + min(o.Length(), value.MaxInts)
	}
	return cost.Insert + value.CloneWork(o.Value().(value.Container))
}

func describeSwap(_ *exec.Tx, args [][]byte, _ *exec.Overview) exec.Action {
	if string(args[1]) == string(args[2]) {
		return exec.Action{}
	}
	return exec.Action{Name: "SWAPDB", Target: fmt.Sprintf("db%s db%s", args[1], args[2])}
}
