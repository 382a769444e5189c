package fsm

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// A member cannot be a list, a dictionary or a set, since Python cannot hash these.
var simpleSetCode = code{
	"SIMPLEDB|SADD":        onSet(simpleSAdd),
	"SIMPLEDB|SREM":        onSet(simpleSRem),
	"SIMPLEDB|SPOP":        onSet(simpleSPop),
	"SIMPLEDB|SCARD":       onSet(simpleSCard),
	"SIMPLEDB|SISMEMBER":   onSet(simpleSIsMember),
	"SIMPLEDB|SMEMBERS":    onSet(simpleSMembers),
	"SIMPLEDB|SDIFF":       simpleSets(difference),
	"SIMPLEDB|SINTER":      simpleSets(intersect),
	"SIMPLEDB|SUNION":      simpleSets(union),
	"SIMPLEDB|SDIFFSTORE":  simpleStore(difference, "sdiffstore"),
	"SIMPLEDB|SINTERSTORE": simpleStore(intersect, "sinterstore"),
	"SIMPLEDB|SUNIONSTORE": simpleStore(union, "sunionstore"),
}

// simpleMembers returns the set at a key, an empty one if there is none.
func (tx *Tx) simpleMembers(key []byte) (m *value.Set, fail resp.Value) {
	m, ok, fail := simpleView[*value.Set](tx, key, keyspace.Set)
	if !ok {
		m = value.NewSet(tx.st.keys.Epoch())
	}
	return m, fail
}

// onSet gives a function the set at argument 1, an empty one if there is none.
func onSet(f func(tx *Tx, m *value.Set, args [][]byte) resp.Value) func(*Tx, [][]byte) resp.Value {
	return func(tx *Tx, args [][]byte) resp.Value {
		m, fail := tx.simpleMembers(args[1])
		if fail.IsError() {
			return fail
		}
		return f(tx, m, args)
	}
}

func (r *replyBuilder) members(m *value.Set) []resp.Value {
	r.take(m.Size(), 0)
	list := make([]resp.Value, 0, m.Size())
	m.All(func(member string) bool {
		list = append(list, r.plain(member))
		return true
	})
	return list
}

func simpleSAdd(tx *Tx, m *value.Set, args [][]byte) resp.Value {
	if slices.ContainsFunc(args[2:], resp.PlainContainer) {
		return errUnhandled
	}
	if len(args) > 2 {
		sadd(tx, args)
		m, _ = tx.simpleMembers(args[1])
	}
	tx.leave(args[1], keyspace.Set)
	return resp.Int(int64(m.Size()))
}

func simpleSRem(tx *Tx, m *value.Set, args [][]byte) resp.Value {
	if slices.ContainsFunc(args[2:], resp.PlainContainer) {
		return errUnhandled
	}
	tx.Charge(m.Comparing(args[2:], 1, tx.ChargeEach(args[2:], cost.Insert)))
	removed := int64(0)
	for _, arg := range args[2:] {
		if !m.Has(string(arg)) {
			continue
		}
		if removed == 0 {
			m, _ = change[*value.Set](tx, args[1], keyspace.Set)
			tx.notify(notify.Set, "srem", args[1])
		}
		m.Remove(string(arg))
		removed++
	}
	tx.leave(args[1], keyspace.Set)
	return resp.Int(removed)
}

func simpleSPop(tx *Tx, m *value.Set, args [][]byte) resp.Value {
	count := int64(1)
	if len(args) > 2 {
		n, none, ok := tx.index(args[2])
		if len(args) > 3 || none || !ok {
			return errUnhandled
		}
		count = max(n, 0)
	}
	room := tx.newReply(0)
	if count >= int64(m.Size()) {
		list := room.members(m)
		if len(list) > 0 {
			next := none(keyspace.Set)
			next.Due = tx.get(args[1]).Due
			tx.convert(args[1], next)
			tx.notify(notify.Set, "spop", args[1])
		}
		tx.leave(args[1], keyspace.Set)
		return resp.List(list...)
	}
	room.take(int(count), 0)
	tx.Charge(cost.Times(int(count), cost.Insert))
	list := make([]resp.Value, 0, count)
	for range count {
		m, _ = change[*value.Set](tx, args[1], keyspace.Set)
		member := m.At(m.Size() - 1).Key
		list = append(list, room.plain(member))
		m.Remove(member)
	}
	tx.notify(notify.Set, "spop", args[1])
	return resp.List(list...)
}

func simpleSCard(_ *Tx, m *value.Set, _ [][]byte) resp.Value { return resp.Int(int64(m.Size())) }

func simpleSIsMember(tx *Tx, m *value.Set, args [][]byte) resp.Value {
	if resp.PlainContainer(args[2]) {
		return errUnhandled
	}
	tx.Charge(m.Search(len(args[2])))
	return truth(m.Has(string(args[2])))
}

func simpleSMembers(tx *Tx, m *value.Set, _ [][]byte) resp.Value {
	room := tx.newReply(0)
	return resp.Value{Kind: resp.Set, Elems: room.members(m)}
}

func simpleSets(op operation) func(*Tx, [][]byte) resp.Value {
	return func(tx *Tx, args [][]byte) resp.Value {
		sets, fail := tx.sets(args[1:])
		if fail.IsError() {
			return errKeyType
		}
		room := tx.newReply(0)
		return resp.List(room.members(op(tx, 0, sets))...)
	}
}

// simpleStore runs an operation and stores the result. The destination keeps its deadline.
func simpleStore(op operation, event string) func(*Tx, [][]byte) resp.Value {
	return func(tx *Tx, args [][]byte) resp.Value {
		sets, fail := tx.sets(args[1:])
		if fail.IsError() {
			return errKeyType
		}
		if tx.get(args[2]) == nil && string(args[1]) != string(args[2]) {
			return errUnhandled // as in simpledb, which creates only the other missing sets
		}
		next := keyspace.New(keyspace.Set, op(tx, tx.st.keys.Epoch(), sets[1:]))
		size := next.Value().(*value.Set).Size()
		if size == 0 {
			next = none(keyspace.Set)
		}
		if o := tx.get(args[1]); o != nil {
			next.Due = o.Due
		}
		tx.put(args[1], next)
		tx.notify(notify.Set, event, args[1])
		for _, key := range args[2:] {
			tx.leave(key, keyspace.Set)
		}
		return resp.Int(int64(size))
	}
}
