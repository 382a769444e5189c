package transaction

import (
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// revisionOf returns what WATCH remembers of a key: the index of the entry that last changed
// it or swapped its database. For a missing key it is the state's index, negated.
func revisionOf(tx *exec.Tx, key []byte) int64 {
	if o := tx.Peek(key); o != nil {
		return int64(max(o.Rev, tx.Keys().Rev))
	}
	return -int64(tx.Store().Keys.Index)
}

// unchangedSince reports whether a key is unchanged since revisionOf returned this value.
func unchangedSince(tx *exec.Tx, key []byte, revision int64) bool {
	now := revisionOf(tx, key)
	if revision > 0 || now > 0 {
		return now == revision
	}
	return !tx.Store().Keys.DeletedSince(tx.DB, string(key), uint64(-revision))
}

func txRevision(tx *exec.Tx, args [][]byte) resp.Value { return resp.Int(revisionOf(tx, args[1])) }

// txWatch takes triples of database, key and revision. If one of the keys has changed, the
// rest of the group is skipped.
func txWatch(tx *exec.Tx, args [][]byte) resp.Value {
	was := tx.DB
	defer func() { tx.DB = was }()
	for i := 1; i+2 < len(args); i += 3 {
		db, ok := num.Parse(args[i])
		rev, ok2 := num.Parse(args[i+2])
		if !ok || !ok2 || db < 0 || db >= int64(tx.Settings().Databases()) {
			return errs.Syntax
		}
		if tx.DB = int(db); !unchangedSince(tx, args[i+1], rev) {
			tx.Skip = true
			return resp.Value{Kind: resp.NullArray}
		}
	}
	return resp.OK
}

func txSelect(tx *exec.Tx, args [][]byte) resp.Value {
	db, ok := num.Parse(args[1])
	if !ok || db < 0 || db >= int64(tx.Settings().Databases()) {
		return errs.Syntax
	}
	tx.Select(int(db))
	return resp.OK
}

// txWoken comes before the command of a client that was blocked, in the same group.
func txWoken(tx *exec.Tx, _ [][]byte) resp.Value {
	tx.Woken = true
	return resp.OK
}

// txAdmit is the OOM check of a transaction with commands that may grow the data: all of
// its commands run, or none.
func txAdmit(tx *exec.Tx, _ [][]byte) resp.Value {
	if tx.Store().Full() {
		tx.Skip = true
		return errs.OOM
	}
	tx.Admitted = true
	return resp.OK
}
