package rewrite

import (
	"github.com/trivetdb/trivet/fsm/internal/commands/payload"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/resp"
)

// Nothing is for commands that record their effects while they run, or have none for Redis.
func Nothing(*exec.Tx, [][]byte, resp.Value) {}

// Lossy has a standby repeat the command instead of what rewrite records.
func Lossy(rewrite exec.Rewriter) exec.Rewriter {
	return func(tx *exec.Tx, args [][]byte, reply resp.Value) {
		tx.Recorder().Lossy = true
		rewrite(tx, args, reply)
	}
}

// As records the command under another name.
func As(name string) exec.Rewriter {
	return func(tx *exec.Tx, args [][]byte, _ resp.Value) { tx.Propagate(name, args[1:]) }
}

// Values records the whole value of each changed key.
func Values(tx *exec.Tx, _ [][]byte, _ resp.Value) {
	for _, k := range tx.Recorder().Changed {
		switch o := tx.Keys().Get([]byte(k.Name)); {
		case o == nil || o.Kind == keyspace.Classic:
			tx.Propagate("DEL", k.Name)
		case !tx.Recorder().Fits(o.Bytes()):
		case o.Kind >= keyspace.List:
			propagateContainer(tx, o)
		case o.Due != nil:
			tx.Propagate("SET", k.Name, o.Text().String(), "PXAT", o.ExpireAt())
		default:
			tx.Propagate("SET", k.Name, o.Text().String())
		}
		if o := tx.Keys().Get([]byte(k.Name)); o != nil && o.Kind == keyspace.Integer {
			tx.Recorder().Lossy = true
		}
	}
}

// ValuesWith is Values if the command has one of the words, and otherwise records the command.
func ValuesWith(name string, words ...string) exec.Rewriter {
	return func(tx *exec.Tx, args [][]byte, reply resp.Value) {
		if limits.HasWord(args[1:], words...) {
			Lossy(Values)(tx, args, reply)
		} else {
			tx.Propagate(name, args[1:])
		}
	}
}

// propagateContainer records a payload that Redis 7.2 reads, and then what only newer replicas can hold.
func propagateContainer(tx *exec.Tx, o *keyspace.Object) {
	v, _ := payload.ToRDB(tx, o)
	deadlines, whole := v.Deadlines, []byte(nil)
	if v.Deadlines = nil; v.Stream != nil {
		if payload := rdb.AppendDump(nil, &v); v.Stream.Downgrade() {
			whole = payload
		}
	}
	tx.Propagate("RESTORE", o.Key, o.ExpireAt(), rdb.AppendDump(nil, &v), "REPLACE", "ABSTTL")
	if whole != nil {
		tx.Propagate(replication.TryWords, "RESTORE", o.Key, o.ExpireAt(), whole, "REPLACE", "ABSTTL")
	}
	for i, at := range deadlines {
		FieldDeadline(tx, o.Key, v.Elems[2*i], at)
	}
}

// Deadline records the deadline of the key, or its removal.
func Deadline(tx *exec.Tx, args [][]byte, _ resp.Value) {
	switch o := tx.Keys().Get(args[1]); {
	case o == nil:
		tx.Propagate("DEL", args[1])
	case o.Due == nil:
		tx.Propagate("PERSIST", args[1])
	default:
		tx.Propagate("PEXPIREAT", args[1], o.ExpireAt())
	}
}

// FieldDeadline records when a field expires, unless that is never.
func FieldDeadline(tx *exec.Tx, key, field string, at int64) {
	if at != 0 {
		tx.Propagate(replication.TryWords, "HPEXPIREAT", key, at, "FIELDS", "1", field)
	}
}
