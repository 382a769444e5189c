package keys

import (
	"math"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/glob"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// Del runs DEL and UNLINK.
func Del(tx *exec.Tx, args [][]byte) resp.Value {
	n := int64(0)
	for _, key := range args[1:] {
		tx.Charge(cost.Insert)
		if tx.Remove(key) {
			tx.NotifyDeleted(key)
			n++
		}
	}
	return resp.Int(n)
}

// Exists runs EXISTS.
func Exists(tx *exec.Tx, args [][]byte) resp.Value {
	n := int64(0)
	for _, key := range args[1:] {
		if tx.Get(key) != nil {
			n++
		}
	}
	return resp.Int(n)
}

func typeOf(tx *exec.Tx, args [][]byte) resp.Value {
	return resp.Status(keyspace.TypeName(tx.Get(args[1])))
}

// expire is also for PEXPIRE, EXPIREAT and PEXPIREAT: the name says the unit, and what
// the number counts from. A deadline that has passed deletes the key.
func expire(tx *exec.Tx, args [][]byte) resp.Value {
	name := strings.ToLower(string(args[0]))
	c, fail := syntax.ParseConditions(args[3:])
	if fail.IsError() {
		return fail
	}
	n, ok := num.Parse(args[2])
	if !ok {
		return errs.NotInteger
	}
	at, ok := syntax.Deadline(tx, n, name[0] != 'p', !strings.HasSuffix(name, "at"))
	if !ok {
		return errs.ExpireTime(name)
	}
	tx.Charge(cost.Insert)
	o := tx.Get(args[1])
	if o == nil || !c.Allow(o.ExpireAt(), at) {
		return resp.Int(0)
	}
	if at <= tx.ExpiredBy() {
		tx.Remove(args[1])
		tx.NotifyDeleted(args[1])
	} else {
		tx.Expire(args[1], at)
		tx.Notify(notify.Generic, "expire", args[1])
	}
	return resp.Int(1)
}

func persist(tx *exec.Tx, args [][]byte) resp.Value {
	if o := tx.Get(args[1]); o == nil || o.ExpireAt() == 0 {
		return resp.Int(0)
	}
	tx.Expire(args[1], 0)
	tx.Notify(notify.Generic, "persist", args[1])
	return resp.Int(1)
}

// remaining runs TTL and similar commands: -2 if the key is missing, -1 if it has no
// deadline.
func remaining(tx *exec.Tx, key []byte, answer func(at int64) int64) resp.Value {
	o := tx.Get(key)
	switch {
	case o == nil:
		return resp.Int(-2)
	case o.ExpireAt() == 0:
		return resp.Int(-1)
	}
	return resp.Int(answer(o.ExpireAt()))
}

// seconds rounds milliseconds to seconds like Redis, but without overflow.
func seconds(ms int64) int64 { return ms/1000 + (ms%1000+500)/1000 }

func ttl(tx *exec.Tx, args [][]byte) resp.Value {
	return remaining(tx, args[1], func(at int64) int64 { return seconds(at - tx.Now) })
}

func pttl(tx *exec.Tx, args [][]byte) resp.Value {
	return remaining(tx, args[1], func(at int64) int64 { return at - tx.Now })
}

func expireTime(tx *exec.Tx, args [][]byte) resp.Value {
	return remaining(tx, args[1], seconds)
}

func pexpireTime(tx *exec.Tx, args [][]byte) resp.Value {
	return remaining(tx, args[1], func(at int64) int64 { return at })
}

func rename(tx *exec.Tx, args [][]byte) resp.Value {
	if !move(tx, args[1], args[2]) {
		return errs.NoSuchKey
	}
	return resp.OK
}

func renameNX(tx *exec.Tx, args [][]byte) resp.Value {
	switch {
	case tx.Get(args[1]) == nil:
		return errs.NoSuchKey
	case tx.Get(args[2]) != nil:
		return resp.Int(0)
	}
	move(tx, args[1], args[2])
	return resp.Int(1)
}

// move moves the object at one key, with its deadline, to another.
func move(tx *exec.Tx, from, to []byte) bool {
	o := tx.Get(from)
	if o == nil {
		return false
	}
	if string(from) != string(to) {
		tx.Charge(copyWork(tx, o))
		moved := tx.Keyspace().Leaving(tx.Keys(), from, o)
		tx.Remove(from)
		was := tx.Keys().Live(to, tx.ExpiredBy())
		tx.Remove(to) // as in Redis, the destination counts as a new key
		tx.MovesKeys()
		tx.Keyspace().Moved(tx.Put(to, moved))
		tx.Notify(notify.Generic, "rename_from", from)
		tx.Notify(notify.Generic, "rename_to", to)
		tx.NotifyReplaced(to, was, moved)
	}
	return true
}

func matchKeys(tx *exec.Tx, args [][]byte) resp.Value {
	pattern := string(args[1])
	return resp.Strs(pickKeys(tx, math.MaxInt, func(key string, steps int) (bool, int) { return glob.Count(pattern, key, steps) })...)
}

// pickKeys returns up to most keys that have not expired, and for which want is true; see DB.Select.
func pickKeys(tx *exec.Tx, most int, want func(key string, steps int) (bool, int)) (found []string) {
	reply := tx.NewReply(1)
	if tx.Keys().Len() == 0 { // whether it still has shards depends on the node's history
		return nil
	}
	tx.VisitAll(tx.DB, tx.Keys().Len())
	for key := range tx.Keys().Select(tx, want) {
		if len(found) == most {
			break
		}
		if tx.Peek([]byte(key)) != nil {
			reply.Take(1, len(key))
			found = append(found, key)
		}
	}
	return found
}

func randomKey(tx *exec.Tx, _ [][]byte) resp.Value {
	k := tx.Keys()
	// Expired keys do not count, but are rare: draw again up to 100 times, then
	// search for a key that has not expired.
	for range 100 {
		if k.Len() == 0 {
			return resp.Nil
		}
		if key := k.KeyAt(tx, tx.Random(k.Len())); tx.Peek([]byte(key)) != nil {
			return resp.Str(key)
		}
	}
	if tx.Has(level.CheapRandomKey) {
		if o := k.AnyLive(tx, tx.Random, tx.Now); o != nil {
			return resp.Str(o.Key)
		}
		return resp.Nil
	}
	tx.Charge(cost.Times(k.Len(), cost.Lookup))
	for o := range k.All() {
		if tx.Peek([]byte(o.Key)) != nil {
			return resp.Str(o.Key)
		}
	}
	return resp.Nil
}
