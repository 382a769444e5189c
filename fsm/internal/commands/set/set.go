package set

import (
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/elements"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

func setAt(tx *exec.Tx, key []byte) (m *value.Set, ok bool, fail resp.Value) {
	return exec.View[*value.Set](tx, key, keyspace.Set)
}

// Add runs SADD.
func Add(tx *exec.Tx, args [][]byte) resp.Value {
	m, ok, fail := setAt(tx, args[1])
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
			m, _ = exec.Change[*value.Set](tx, args[1], keyspace.Set)
			ok = true
		}
		m.Add(member)
		added++
	}
	if added > 0 {
		tx.Notify(notify.Set, "sadd", args[1])
	}
	return resp.Int(added)
}

func srem(tx *exec.Tx, args [][]byte) resp.Value {
	m, ok, fail := setAt(tx, args[1])
	if !ok {
		return exec.OrZero(fail)
	}
	tx.Charge(m.Comparing(args[2:], 1, tx.ChargeEach(args[2:], cost.Insert)))
	removed := int64(0)
	for _, arg := range args[2:] {
		member := string(arg)
		if !m.Has(member) {
			continue
		}
		if removed == 0 {
			m, _ = exec.Change[*value.Set](tx, args[1], keyspace.Set)
		}
		m.Remove(member)
		removed++
	}
	if removed > 0 {
		tx.Notify(notify.Set, "srem", args[1])
	}
	tx.DropEmpty(args[1])
	return resp.Int(removed)
}

// setReply returns the members in order.
func setReply(tx *exec.Tx, m *value.Set) resp.Value {
	tx.ChargeReply(m.Size(), m.MemberBytes())
	v := resp.Value{Kind: resp.Set, Elems: make([]resp.Value, 0, m.Size())}
	for member := range m.All {
		v.Elems = append(v.Elems, resp.Str(member))
	}
	return v
}

func smembers(tx *exec.Tx, args [][]byte) resp.Value {
	m, ok, fail := setAt(tx, args[1])
	switch {
	case fail.IsError():
		return fail
	case !ok:
		return resp.Value{Kind: resp.Set}
	}
	return setReply(tx, m)
}

func scard(tx *exec.Tx, args [][]byte) resp.Value {
	return tx.LengthAt(args[1], keyspace.Set)
}

func sisMember(tx *exec.Tx, args [][]byte) resp.Value {
	m, ok, fail := setAt(tx, args[1])
	if !ok {
		return exec.OrZero(fail)
	}
	tx.Charge(m.Search(len(args[2])))
	return exec.Bool(m.Has(string(args[2])))
}

func smisMember(tx *exec.Tx, args [][]byte) resp.Value {
	m, ok, fail := setAt(tx, args[1])
	if fail.IsError() {
		return fail
	}
	tx.ChargeReply(len(args)-2, 0)
	found := make([]resp.Value, 0, len(args)-2)
	for _, member := range args[2:] {
		if ok {
			tx.Charge(m.Search(len(member)))
		}
		found = append(found, exec.Bool(ok && m.Has(string(member))))
	}
	return resp.List(found...)
}

// spop draws by the entry's seed, so all nodes remove the same members. Redis has to
// replicate it as SREM.
func spop(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args) > 3 {
		return errs.Syntax
	}
	count := int64(1)
	if len(args) == 3 {
		var fail resp.Value
		if count, fail = syntax.Positive(args[2], errs.Positive); fail.IsError() {
			return fail
		}
	}
	m, ok, fail := setAt(tx, args[1])
	switch {
	case fail.IsError():
		return fail
	case len(args) == 2 && !ok:
		return resp.Nil
	case !ok || count == 0:
		return resp.Value{Kind: resp.Set}
	case count >= int64(m.Size()) && len(args) == 3:
		all := setReply(tx, m)
		tx.Remove(args[1])
		tx.Notify(notify.Set, "spop", args[1])
		tx.NotifyDeleted(args[1])
		return all
	}
	reply := tx.NewReply(int(count))
	tx.Charge(cost.Times(int(count), cost.Lookup+cost.Insert))
	m, _ = exec.Change[*value.Set](tx, args[1], keyspace.Set)
	popped := make([]resp.Value, 0, count)
	for range count {
		member := m.At(tx.Random(m.Size())).Key
		m.Remove(member)
		popped = append(popped, reply.Str(member))
	}
	tx.Notify(notify.Set, "spop", args[1])
	tx.DropEmpty(args[1])
	if len(args) == 2 {
		return popped[0]
	}
	return resp.Value{Kind: resp.Set, Elems: popped}
}

func srandMember(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args) > 3 {
		return errs.Syntax
	}
	if len(args) == 2 {
		m, ok, fail := setAt(tx, args[1])
		if !ok {
			return fail
		}
		tx.Charge(cost.Lookup)
		return resp.Str(m.At(tx.Random(m.Size())).Key)
	}
	count, _, fail := elements.ParseDraws(args[2:], "")
	if fail.IsError() {
		return fail
	}
	m, ok, fail := setAt(tx, args[1])
	if !ok {
		return exec.OrEmpty(fail)
	}
	n, reply, fail := elements.ChargeDraws(tx, m.Size(), count, 1)
	if fail.IsError() {
		return fail
	}
	drawn := make([]resp.Value, 0, n)
	elements.Draw(tx, m.Size(), count, func(place int) {
		drawn = append(drawn, reply.Str(m.At(place).Key))
	})
	return resp.List(drawn...)
}

func smove(tx *exec.Tx, args [][]byte) resp.Value {
	from, ok, fail := setAt(tx, args[1])
	if !ok {
		return exec.OrZero(fail)
	}
	to, toOK, fail := setAt(tx, args[2])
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
	from, _ = exec.Change[*value.Set](tx, args[1], keyspace.Set)
	from.Remove(member)
	tx.Notify(notify.Set, "srem", args[1])
	tx.DropEmpty(args[1])
	if !toOK || !to.Has(member) {
		to, _ = exec.Change[*value.Set](tx, args[2], keyspace.Set)
		to.Add(member)
		tx.Notify(notify.Set, "sadd", args[2])
	}
	return resp.Int(1)
}

func asRemoval(tx *exec.Tx, args [][]byte, reply resp.Value) {
	if reply.Kind == resp.Bulk {
		tx.Propagate("SREM", args[1], reply.Str)
	}
	members := make([]string, len(reply.Elems))
	for i, member := range reply.Elems {
		members[i] = member.Str
	}
	tx.PropagateEach(members, "SREM", args[1])
}

func sscan(tx *exec.Tx, args [][]byte) resp.Value {
	find := func() (value.Container, *value.Dict[struct{}], resp.Value) {
		m, ok, fail := setAt(tx, args[1])
		if !ok {
			return nil, nil, fail
		}
		return m, &m.Dict, fail
	}
	return elements.Scan(tx, args, "", find, 1, func(to []resp.Value, r *exec.Reply, e *value.Entry[struct{}], _ *syntax.ScanOptions) []resp.Value {
		return append(to, r.More(e.Key))
	})
}
