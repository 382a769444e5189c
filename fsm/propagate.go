package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/commands/payload"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/resp"
)

// recordedAlready is for commands that record their effects while they run, or have none for Redis.
func recordedAlready(*exec.Tx, [][]byte, resp.Value) {}

// lossy has a standby repeat the command instead of what rewrite records.
func lossy(rewrite exec.Rewriter) exec.Rewriter {
	return func(tx *exec.Tx, args [][]byte, reply resp.Value) {
		tx.Recorder().Lossy = true
		rewrite(tx, args, reply)
	}
}

// as records the command under another name.
func as(name string) exec.Rewriter {
	return func(tx *exec.Tx, args [][]byte, _ resp.Value) { tx.Propagate(name, args[1:]) }
}

// asValues records the whole value of each changed key.
func asValues(tx *exec.Tx, _ [][]byte, _ resp.Value) {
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

// asValuesWith is asValues if the command has one of the words, and otherwise records the command.
func asValuesWith(name string, words ...string) exec.Rewriter {
	return func(tx *exec.Tx, args [][]byte, reply resp.Value) {
		if limits.HasWord(args[1:], words...) {
			lossy(asValues)(tx, args, reply)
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
		propagateFieldDeadline(tx, o.Key, v.Elems[2*i], at)
	}
}

func asDeadline(tx *exec.Tx, args [][]byte, _ resp.Value) {
	switch o := tx.Keys().Get(args[1]); {
	case o == nil:
		tx.Propagate("DEL", args[1])
	case o.Due == nil:
		tx.Propagate("PERSIST", args[1])
	default:
		tx.Propagate("PEXPIREAT", args[1], o.ExpireAt())
	}
}

func propagateFieldDeadline(tx *exec.Tx, key, field string, at int64) {
	if at != 0 {
		tx.Propagate(replication.TryWords, "HPEXPIREAT", key, at, "FIELDS", "1", field)
	}
}
