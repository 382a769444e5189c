package simpledb

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/set"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// simpleMembers returns the set at a key, an empty one if there is none.
func simpleMembers(tx *exec.Tx, key []byte) (m *value.Set, fail resp.Value) {
	m, ok, fail := simpleView[*value.Set](tx, key, keyspace.Set)
	if !ok {
		m = value.NewSet(tx.Epoch())
	}
	return m, fail
}

// onSet gives a function the set at argument 1, an empty one if there is none.
func onSet(f func(tx *exec.Tx, m *value.Set, args [][]byte) resp.Value) func(*exec.Tx, [][]byte) resp.Value {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		m, fail := simpleMembers(tx, args[1])
		if fail.IsError() {
			return fail
		}
		return f(tx, m, args)
	}
}

func showMembers(r *exec.Reply, m *value.Set) []resp.Value {
	r.Take(m.Size(), 0)
	list := make([]resp.Value, 0, m.Size())
	for member := range m.All {
		list = append(list, showPlain(r, member))
	}
	return list
}

func simpleSAdd(tx *exec.Tx, m *value.Set, args [][]byte) resp.Value {
	if slices.ContainsFunc(args[2:], resp.PlainContainer) {
		return errUnhandled
	}
	if len(args) > 2 {
		set.Add(tx, args)
		m, _ = simpleMembers(tx, args[1])
	}
	leaveEmpty(tx, args[1], keyspace.Set)
	return resp.Int(int64(m.Size()))
}

func simpleSRem(tx *exec.Tx, m *value.Set, args [][]byte) resp.Value {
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
			m, _ = exec.Change[*value.Set](tx, args[1], keyspace.Set)
			tx.Notify(notify.Set, "srem", args[1])
		}
		m.Remove(string(arg))
		removed++
	}
	leaveEmpty(tx, args[1], keyspace.Set)
	return resp.Int(removed)
}

func simpleSPop(tx *exec.Tx, m *value.Set, args [][]byte) resp.Value {
	count := int64(1)
	if len(args) > 2 {
		n, none, ok := parseIndex(tx, args[2])
		if len(args) > 3 || none || !ok {
			return errUnhandled
		}
		count = max(n, 0)
	}
	reply := tx.NewReply(0)
	if count >= int64(m.Size()) {
		list := showMembers(&reply, m)
		if len(list) > 0 {
			next := none(keyspace.Set)
			next.Due = tx.Get(args[1]).Due
			tx.Convert(args[1], next)
			tx.Notify(notify.Set, "spop", args[1])
		}
		leaveEmpty(tx, args[1], keyspace.Set)
		return resp.List(list...)
	}
	reply.Take(int(count), 0)
	tx.Charge(cost.Times(int(count), cost.Insert))
	list := make([]resp.Value, 0, count)
	for range count {
		m, _ = exec.Change[*value.Set](tx, args[1], keyspace.Set)
		member := m.At(m.Size() - 1).Key
		list = append(list, showPlain(&reply, member))
		m.Remove(member)
	}
	tx.Notify(notify.Set, "spop", args[1])
	return resp.List(list...)
}

func simpleSCard(_ *exec.Tx, m *value.Set, _ [][]byte) resp.Value { return resp.Int(int64(m.Size())) }

func simpleSIsMember(tx *exec.Tx, m *value.Set, args [][]byte) resp.Value {
	if resp.PlainContainer(args[2]) {
		return errUnhandled
	}
	tx.Charge(m.Search(len(args[2])))
	return exec.Bool(m.Has(string(args[2])))
}

func simpleSMembers(tx *exec.Tx, m *value.Set, _ [][]byte) resp.Value {
	reply := tx.NewReply(0)
	return resp.Value{Kind: resp.Set, Elems: showMembers(&reply, m)}
}

func simpleSets(op set.Operation) func(*exec.Tx, [][]byte) resp.Value {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		sets, fail := set.AllAt(tx, args[1:])
		if fail.IsError() {
			return errKeyType
		}
		reply := tx.NewReply(0)
		return resp.List(showMembers(&reply, op(tx, 0, sets))...)
	}
}

// simpleStore runs an operation and stores the result. The destination keeps its deadline.
func simpleStore(op set.Operation, event string) func(*exec.Tx, [][]byte) resp.Value {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		sets, fail := set.AllAt(tx, args[1:])
		if fail.IsError() {
			return errKeyType
		}
		if tx.Get(args[2]) == nil && string(args[1]) != string(args[2]) {
			return errUnhandled // as in simpledb, which creates only the other missing sets
		}
		next := keyspace.New(keyspace.Set, op(tx, tx.Epoch(), sets[1:]))
		size := next.Value().(*value.Set).Size()
		if size == 0 {
			next = none(keyspace.Set)
		}
		if o := tx.Get(args[1]); o != nil {
			next.Due = o.Due
		}
		tx.Put(args[1], next)
		tx.Notify(notify.Set, event, args[1])
		var cutoff exec.Cutoff
		for _, key := range args[2:] {
			leaveNextEmpty(tx, &cutoff, key, keyspace.Set)
		}
		return resp.Int(int64(size))
	}
}
