package fsm

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/glob"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

var genericCode = code{
	"DEL":         del,
	"DELETE":      del,
	"UNLINK":      del,
	"EXISTS":      exists,
	"TOUCH":       exists,
	"TYPE":        typeOf,
	"EXPIRE":      expire,
	"PEXPIRE":     expire,
	"EXPIREAT":    expire,
	"PEXPIREAT":   expire,
	"TTL":         ttl,
	"PTTL":        pttl,
	"EXPIRETIME":  expireTime,
	"PEXPIRETIME": pexpireTime,
	"PERSIST":     persist,
	"RENAME":      rename,
	"RENAMENX":    renameNX,
	"COPY":        copyKey,
	"KEYS":        keys,
	"SCAN":        scan,
	"RANDOMKEY":   randomKey,
}

func del(tx *Tx, args [][]byte) resp.Value {
	n := int64(0)
	for _, key := range args[1:] {
		tx.charge(cost.Insert)
		if tx.remove(key) {
			tx.notifyDeleted(key)
			n++
		}
	}
	return resp.Int(n)
}

func exists(tx *Tx, args [][]byte) resp.Value {
	n := int64(0)
	for _, key := range args[1:] {
		if tx.get(key) != nil {
			n++
		}
	}
	return resp.Int(n)
}

// typeName returns the reply of TYPE. Arrays, dictionaries and nulls of classic clients
// have a type of their own, which Redis does not know.
func typeName(o *object) string {
	switch {
	case o == nil:
		return "none"
	case o.kind == kindClassic:
		return "classic"
	case o.kind > kindClassic:
		return containerKinds[o.kind].name
	}
	return "string"
}

func typeOf(tx *Tx, args [][]byte) resp.Value { return resp.Status(typeName(tx.get(args[1]))) }

// expireConditions are the options of the EXPIRE commands.
type expireConditions struct{ nx, xx, gt, lt bool }

func parseExpireConditions(args [][]byte) (c expireConditions, fail resp.Value) {
	for _, arg := range args {
		switch {
		case resp.Is(arg, "NX"):
			c.nx = true
		case resp.Is(arg, "XX"):
			c.xx = true
		case resp.Is(arg, "GT"):
			c.gt = true
		case resp.Is(arg, "LT"):
			c.lt = true
		default:
			return c, errUnsupported(arg)
		}
	}
	switch {
	case c.nx && (c.xx || c.gt || c.lt):
		return c, errExpireNX
	case c.gt && c.lt:
		return c, errExpireGTLT
	}
	return c, resp.Nil
}

// allow reports whether the conditions permit a change of the deadline from old to next. 0
// means no deadline.
func (c expireConditions) allow(old, next int64) bool {
	return !(c.nx && old != 0 || c.xx && old == 0 ||
		c.gt && (old == 0 || next <= old) || c.lt && old != 0 && next >= old)
}

// expire is also for PEXPIRE, EXPIREAT and PEXPIREAT: the name says the unit, and what
// the number counts from. A deadline that has passed deletes the key.
func expire(tx *Tx, args [][]byte) resp.Value {
	name := strings.ToLower(string(args[0]))
	c, fail := parseExpireConditions(args[3:])
	if fail.IsError() {
		return fail
	}
	n, ok := num.Parse(args[2])
	if !ok {
		return errNotInteger
	}
	at, ok := deadlineOf(tx, n, name[0] != 'p', !strings.HasSuffix(name, "at"))
	if !ok {
		return errExpireTime(name)
	}
	tx.charge(cost.Insert)
	o := tx.get(args[1])
	if o == nil || !c.allow(o.expireAt(), at) {
		return resp.Int(0)
	}
	if at <= tx.expiredBy() {
		tx.remove(args[1])
		tx.notifyDeleted(args[1])
	} else {
		tx.expire(args[1], at)
		tx.notify(notifyGeneric, "expire", args[1])
	}
	return resp.Int(1)
}

func persist(tx *Tx, args [][]byte) resp.Value {
	if o := tx.get(args[1]); o == nil || o.expireAt() == 0 {
		return resp.Int(0)
	}
	tx.expire(args[1], 0)
	tx.notify(notifyGeneric, "persist", args[1])
	return resp.Int(1)
}

// remaining runs TTL and similar commands: -2 if the key is missing, -1 if it has no
// deadline.
func remaining(tx *Tx, key []byte, answer func(at int64) int64) resp.Value {
	o := tx.get(key)
	switch {
	case o == nil:
		return resp.Int(-2)
	case o.expireAt() == 0:
		return resp.Int(-1)
	}
	return resp.Int(answer(o.expireAt()))
}

// seconds rounds milliseconds to seconds like Redis, but without overflow.
func seconds(ms int64) int64 { return ms/1000 + (ms%1000+500)/1000 }

func ttl(tx *Tx, args [][]byte) resp.Value {
	return remaining(tx, args[1], func(at int64) int64 { return seconds(at - tx.now) })
}

func pttl(tx *Tx, args [][]byte) resp.Value {
	return remaining(tx, args[1], func(at int64) int64 { return at - tx.now })
}

func expireTime(tx *Tx, args [][]byte) resp.Value {
	return remaining(tx, args[1], seconds)
}

func pexpireTime(tx *Tx, args [][]byte) resp.Value {
	return remaining(tx, args[1], func(at int64) int64 { return at })
}

func rename(tx *Tx, args [][]byte) resp.Value {
	if !move(tx, args[1], args[2]) {
		return errNoSuchKey
	}
	return resp.OK
}

func renameNX(tx *Tx, args [][]byte) resp.Value {
	switch {
	case tx.get(args[1]) == nil:
		return errNoSuchKey
	case tx.get(args[2]) != nil:
		return resp.Int(0)
	}
	move(tx, args[1], args[2])
	return resp.Int(1)
}

// move moves the object at one key, with its deadline, to another.
func move(tx *Tx, from, to []byte) bool {
	o := tx.get(from)
	if o == nil {
		return false
	}
	if string(from) != string(to) {
		tx.charge(copyWork(o))
		moved := o.cloneUnloaded(tx.st.epoch)
		tx.remove(from)
		was := tx.keys().live(to, tx.expiredBy())
		tx.remove(to) // as in Redis, the destination counts as a new key
		tx.st.noteMoved(tx.putClone(to, moved))
		tx.notify(notifyGeneric, "rename_from", from)
		tx.notify(notifyGeneric, "rename_to", to)
		tx.notifyReplaced(to, was, moved)
	}
	return true
}

func keys(tx *Tx, args [][]byte) resp.Value {
	pattern := string(args[1])
	return resp.Strs(tx.pick(math.MaxInt, func(key string, steps int) (bool, int) { return glob.Count(pattern, key, steps) })...)
}

// keyLook is the steps of visiting one of all keys, which is a cache miss.
const keyLook = cost.Push

// pick returns up to most keys for which want is true, in the order of keyspace.all and
// without expired ones. It calls want in an order that differs between nodes, so want must neither
// change the state nor charge. It is told how many steps it may take, and returns those it took.
func (tx *Tx) pick(most int, want func(key string, steps int) (bool, int)) (found []string) {
	room := tx.room(1)
	if tx.keys().size == 0 { // whether it still has shards depends on the node's history
		return nil
	}
	if tx.script && tx.budget.script != nil {
		tx.budget.script.visitAll(tx.db, tx.keys().size)
	}
	for at := range tx.keys().shards {
		sh := &tx.keys().shards[at]
		tx.charge(cost.Element + cost.Times(sh.size, keyLook))
		var part []string
		spent, allowed := 0, tx.meter.AtOnce()
		sh.all(func(o *object) {
			if spent > allowed {
				return
			}
			ok, steps := want(o.key, allowed-spent)
			if spent += steps; ok {
				part = append(part, o.key)
			}
		})
		tx.chargeAtOnce(spent)
		tx.charge(cost.Sort(len(part), 0))
		slices.Sort(part)
		for _, key := range part {
			if len(found) == most {
				return found
			}
			if tx.peek([]byte(key)) != nil {
				room.take(1, len(key))
				found = append(found, key)
			}
		}
	}
	return found
}

func randomKey(tx *Tx, _ [][]byte) resp.Value {
	k := tx.keys()
	// Expired keys do not count, but are rare: draw again up to 100 times, then
	// search for a key that has not expired.
	for range 100 {
		if k.size == 0 {
			return resp.Nil
		}
		if key := k.at(tx, tx.random(k.size)); tx.peek([]byte(key)) != nil {
			return resp.Str(key)
		}
	}
	if tx.has(level.CheapRandomKey) {
		return k.anyLive(tx)
	}
	tx.charge(cost.Times(k.size, cost.Lookup))
	for o := range k.all() {
		if tx.peek([]byte(o.key)) != nil {
			return resp.Str(o.key)
		}
	}
	return resp.Nil
}

// anyLive returns a key that has not expired, or null: the least one of the first shard that has
// any, from a random shard on. It leaves the expired ones to later entries.
func (k *keyspace) anyLive(tx *Tx) resp.Value {
	start := tx.random(shards)
	for i := 0; i < shards && k.size > 0; i++ {
		sh := &k.shards[(start+i)%shards]
		tx.charge(1 + cost.Times(sh.size, keyLook))
		var least *object
		sh.all(func(o *object) {
			if !o.expired(tx.now) && (least == nil || o.key < least.key) {
				least = o
			}
		})
		if least != nil {
			return resp.Str(least.key)
		}
	}
	return resp.Nil
}

// at returns the key at an index in the order of keyspace.all. Sorting one shard makes it
// the same key on all nodes.
func (k *keyspace) at(tx *Tx, place int) string {
	tx.charge(shards / 8)
	for at := range k.shards {
		sh := &k.shards[at]
		if place < sh.size {
			tx.charge(cost.Times(sh.size, keyLook) + cost.Sort(sh.size, 0))
			return sh.sorted()[place].key
		}
		place -= sh.size
	}
	return ""
}

// A hashedKey is a key with its hash, which is its position for SCAN.
type hashedKey struct {
	hash uint64
	key  string
}

// sortByHash sorts keys as SCAN returns them.
func sortByHash(keys []hashedKey) {
	slices.SortFunc(keys, func(a, b hashedKey) int {
		if a.hash != b.hash { // cmp.Or would compare the keys each time
			return cmp.Compare(a.hash, b.hash)
		}
		return strings.Compare(a.key, b.key)
	})
}
