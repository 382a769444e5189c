package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// transactionCode has the internal commands that a node adds to the group of an EXEC. A
// transaction needs no more than these: a group is applied without interleaving.
var transactionCode = code{
	"TX|WATCH":    txWatch,
	"TX|SELECT":   txSelect,
	"TX|ADMIT":    txAdmit,
	"TX|REVISION": txRevision,
}

// revision returns what WATCH remembers of a key: the index of the entry that last changed
// it or swapped its database. For a missing key it is the state's index, negated.
func (tx *Tx) revision(key []byte) int64 {
	if o := tx.peek(key); o != nil {
		return int64(max(o.Rev, tx.keys().Rev))
	}
	return -int64(tx.st.keys.Index)
}

// same reports whether a key is unchanged since revision returned this value.
func (tx *Tx) same(key []byte, revision int64) bool {
	now := tx.revision(key)
	if revision > 0 || now > 0 {
		return now == revision
	}
	return !tx.st.keys.DeletedSince(tx.db, string(key), uint64(-revision))
}

func txRevision(tx *Tx, args [][]byte) resp.Value { return resp.Int(tx.revision(args[1])) }

// txWatch takes triples of database, key and revision. If one of the keys has changed, the
// rest of the group is skipped.
func txWatch(tx *Tx, args [][]byte) resp.Value {
	was := tx.db
	defer func() { tx.db = was }()
	for i := 1; i+2 < len(args); i += 3 {
		db, ok := num.Parse(args[i])
		rev, ok2 := num.Parse(args[i+2])
		if !ok || !ok2 || db < 0 || db >= keyspace.Databases {
			return errs.Syntax
		}
		if tx.db = int(db); !tx.same(args[i+1], rev) {
			tx.skip = true
			return resp.Value{Kind: resp.NullArray}
		}
	}
	return resp.OK
}

func txSelect(tx *Tx, args [][]byte) resp.Value {
	db, ok := num.Parse(args[1])
	if !ok || db < 0 || db >= keyspace.Databases {
		return errs.Syntax
	}
	tx.db = int(db)
	return resp.OK
}
