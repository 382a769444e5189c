package fsm

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// The order of the members in a reply is that of value.Set, the same on all nodes.
var setCode = code{
	"SADD":        sadd,
	"SREM":        srem,
	"SMEMBERS":    smembers,
	"SCARD":       scard,
	"SISMEMBER":   sisMember,
	"SMISMEMBER":  smisMember,
	"SPOP":        spop,
	"SRANDMEMBER": srandMember,
	"SMOVE":       smove,
	"SSCAN":       sscan,
	"SINTER":      sinter,
	"SUNION":      sunion,
	"SDIFF":       sdiff,
	"SINTERSTORE": sinterStore,
	"SUNIONSTORE": sunionStore,
	"SDIFFSTORE":  sdiffStore,
	"SINTERCARD":  sinterCard,
}

func (tx *Tx) set(key []byte) (m *value.Set, ok bool, fail resp.Value) {
	return view[*value.Set](tx, key, keyspace.Set)
}

func sadd(tx *Tx, args [][]byte) resp.Value {
	m, ok, fail := tx.set(args[1])
	if fail.IsError() {
		return fail
	}
	if !ok {
		m = &value.Set{}
	}
	tx.Charge(m.Comparing(args[2:], 1, tx.ChargeEach(args[2:], cost.Insert)))
	added := int64(0)
	for _, arg := range args[2:] {
		member := string(arg)
		if ok && m.Has(member) {
			continue
		}
		if added == 0 { // do not mark the set as changed before this
			m, _ = change[*value.Set](tx, args[1], keyspace.Set)
			ok = true
		}
		m.Add(member)
		added++
	}
	if added > 0 {
		tx.notify(notify.Set, "sadd", args[1])
	}
	return resp.Int(added)
}

func srem(tx *Tx, args [][]byte) resp.Value {
	m, ok, fail := tx.set(args[1])
	if !ok {
		return orZero(fail)
	}
	tx.Charge(m.Comparing(args[2:], 1, tx.ChargeEach(args[2:], cost.Insert)))
	removed := int64(0)
	for _, arg := range args[2:] {
		member := string(arg)
		if !m.Has(member) {
			continue
		}
		if removed == 0 {
			m, _ = change[*value.Set](tx, args[1], keyspace.Set)
		}
		m.Remove(member)
		removed++
	}
	if removed > 0 {
		tx.notify(notify.Set, "srem", args[1])
	}
	tx.dropEmpty(args[1])
	return resp.Int(removed)
}

// setReply returns the members in order.
func setReply(tx *Tx, m *value.Set) resp.Value {
	tx.ChargeReply(m.Size(), m.MemberBytes())
	v := resp.Value{Kind: resp.Set, Elems: make([]resp.Value, 0, m.Size())}
	m.All(func(member string) bool {
		v.Elems = append(v.Elems, resp.Str(member))
		return true
	})
	return v
}

func smembers(tx *Tx, args [][]byte) resp.Value {
	m, ok, fail := tx.set(args[1])
	switch {
	case fail.IsError():
		return fail
	case !ok:
		return resp.Value{Kind: resp.Set}
	}
	return setReply(tx, m)
}

func scard(tx *Tx, args [][]byte) resp.Value {
	return tx.lengthAt(args[1], keyspace.Set)
}

func sisMember(tx *Tx, args [][]byte) resp.Value {
	m, ok, fail := tx.set(args[1])
	if !ok {
		return orZero(fail)
	}
	tx.Charge(m.Search(len(args[2])))
	return truth(m.Has(string(args[2])))
}

// truth is a boolean reply as 0 or 1.
func truth(b bool) resp.Value {
	if b {
		return resp.Int(1)
	}
	return resp.Int(0)
}

func smisMember(tx *Tx, args [][]byte) resp.Value {
	m, ok, fail := tx.set(args[1])
	if fail.IsError() {
		return fail
	}
	tx.ChargeReply(len(args)-2, 0)
	found := make([]resp.Value, 0, len(args)-2)
	for _, member := range args[2:] {
		if ok {
			tx.Charge(m.Search(len(member)))
		}
		found = append(found, truth(ok && m.Has(string(member))))
	}
	return resp.List(found...)
}

// spop draws by the entry's seed, so all nodes remove the same members. Redis has to
// replicate it as SREM.
func spop(tx *Tx, args [][]byte) resp.Value {
	if len(args) > 3 {
		return errs.Syntax
	}
	count := int64(1)
	if len(args) == 3 {
		var fail resp.Value
		if count, fail = positive(args[2], errs.Positive); fail.IsError() {
			return fail
		}
	}
	m, ok, fail := tx.set(args[1])
	switch {
	case fail.IsError():
		return fail
	case len(args) == 2 && !ok:
		return resp.Nil
	case !ok || count == 0:
		return resp.Value{Kind: resp.Set}
	case count >= int64(m.Size()) && len(args) == 3:
		all := setReply(tx, m)
		tx.remove(args[1])
		tx.notify(notify.Set, "spop", args[1])
		tx.notifyDeleted(args[1])
		return all
	}
	room := tx.newReply(int(count))
	tx.Charge(cost.Times(int(count), cost.Lookup+cost.Insert))
	m, _ = change[*value.Set](tx, args[1], keyspace.Set)
	popped := make([]resp.Value, 0, count)
	for range count {
		member := m.At(tx.random(m.Size())).Key
		m.Remove(member)
		popped = append(popped, room.str(member))
	}
	tx.notify(notify.Set, "spop", args[1])
	tx.dropEmpty(args[1])
	if len(args) == 2 {
		return popped[0]
	}
	return resp.Value{Kind: resp.Set, Elems: popped}
}

func srandMember(tx *Tx, args [][]byte) resp.Value {
	if len(args) > 3 {
		return errs.Syntax
	}
	if len(args) == 2 {
		m, ok, fail := tx.set(args[1])
		if !ok {
			return fail
		}
		tx.Charge(cost.Lookup)
		return resp.Str(m.At(tx.random(m.Size())).Key)
	}
	count, fail := parseDraws(args[2])
	if fail.IsError() {
		return fail
	}
	m, ok, fail := tx.set(args[1])
	if !ok {
		return orEmpty(fail)
	}
	n, room, fail := tx.draws(m.Size(), count, 1)
	if fail.IsError() {
		return fail
	}
	drawn := make([]resp.Value, 0, n)
	tx.draw(m.Size(), count, func(place int) {
		drawn = append(drawn, room.str(m.At(place).Key))
	})
	return resp.List(drawn...)
}

func smove(tx *Tx, args [][]byte) resp.Value {
	from, ok, fail := tx.set(args[1])
	if !ok {
		return orZero(fail)
	}
	to, toOK, fail := tx.set(args[2])
	if fail.IsError() {
		return fail
	}
	tx.Charge(from.Search(len(args[3])) + 2*cost.Insert + cost.Made(len(args[3])))
	member := string(args[3])
	switch {
	case !from.Has(member):
		return resp.Int(0)
	case string(args[1]) == string(args[2]):
		return resp.Int(1)
	}
	from, _ = change[*value.Set](tx, args[1], keyspace.Set)
	from.Remove(member)
	tx.notify(notify.Set, "srem", args[1])
	tx.dropEmpty(args[1])
	if !toOK || !to.Has(member) {
		to, _ = change[*value.Set](tx, args[2], keyspace.Set)
		to.Add(member)
		tx.notify(notify.Set, "sadd", args[2])
	}
	return resp.Int(1)
}
