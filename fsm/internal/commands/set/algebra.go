package set

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// AllAt returns the sets at keys, nil for a missing one.
func AllAt(tx *exec.Tx, keys [][]byte) ([]*value.Set, resp.Value) {
	sets := make([]*value.Set, 0, len(keys))
	for _, key := range keys {
		m, ok, fail := setAt(tx, key)
		if fail.IsError() {
			return nil, fail
		}
		if ok {
			tx.HoldContainer(m)
		}
		sets = append(sets, m)
	}
	return sets, resp.Nil
}

// An Operation combines sets, which may be nil, into a new one. Epoch is that of the
// state, or 0 if the result is only shown.
type Operation func(tx *exec.Tx, epoch uint64, sets []*value.Set) *value.Set

// compare charges for a search, which takes no memory.
func compare(tx *exec.Tx, steps int) {
	tx.Comparing(steps)
	tx.Charge(steps)
}

// intersection calls f with the common members of all sets until it returns false. They
// are in the order of the smallest set.
func intersection(tx *exec.Tx, sets []*value.Set, f func(member string) bool) {
	if slices.Contains(sets, nil) {
		return
	}
	tx.Charge(cost.Sort(len(sets), 0))
	sets = slices.Clone(sets)
	slices.SortStableFunc(sets, func(a, b *value.Set) int { return a.Size() - b.Size() })
	sets[0].All(func(member string) bool {
		tx.Charge(cost.Element)
		for _, other := range sets[1:] {
			compare(tx, other.Search(len(member)))
			if !other.Has(member) {
				return true
			}
		}
		return f(member)
	})
}

// Intersect is the Operation of SINTER.
func Intersect(tx *exec.Tx, epoch uint64, sets []*value.Set) *value.Set {
	out := value.NewSet(epoch)
	intersection(tx, sets, func(member string) bool {
		tx.Charge(cost.Insert)
		out.Add(member)
		return true
	})
	return out
}

// Union is the Operation of SUNION.
func Union(tx *exec.Tx, epoch uint64, sets []*value.Set) *value.Set {
	out := value.NewSet(epoch)
	for _, m := range sets {
		if m != nil {
			tx.Comparing(cost.Read(m.MemberBytes()))
			tx.Charge(cost.Times(m.Size(), cost.Insert) + cost.Read(m.MemberBytes()))
			for member := range m.All {
				out.Add(member)
			}
		}
	}
	return out
}

// Difference is the Operation of SDIFF.
func Difference(tx *exec.Tx, epoch uint64, sets []*value.Set) *value.Set {
	out := value.NewSet(epoch)
	if sets[0] == nil {
		return out
	}
	sets[0].All(func(member string) bool {
		for _, other := range sets[1:] {
			tx.Charge(cost.Element)
			if other == nil {
				continue
			}
			compare(tx, other.Search(len(member)))
			if other.Has(member) {
				return true
			}
		}
		tx.Comparing(cost.Read(len(member)))
		tx.Charge(cost.Insert + cost.Read(len(member)))
		out.Add(member)
		return true
	})
	return out
}

// answer returns the function of SINTER, SUNION or SDIFF.
func answer(op Operation) exec.Func {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		sets, fail := AllAt(tx, args[1:])
		if fail.IsError() {
			return fail
		}
		return setReply(tx, op(tx, 0, sets))
	}
}

// keep is answer for the STORE form of these commands.
func keep(event string, op Operation) exec.Func {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		tx.Missing(args[2:]...)
		sets, fail := AllAt(tx, args[2:])
		if fail.IsError() {
			return fail
		}
		m := op(tx, tx.Epoch(), sets)
		if m.Size() == 0 {
			if tx.Remove(args[1]) {
				tx.NotifyDeleted(args[1])
			}
			return resp.Int(0)
		}
		tx.Derives(keyspace.Key{DB: tx.DB, Name: string(args[1])})
		tx.Put(args[1], keyspace.New(keyspace.Set, m))
		tx.Notify(notify.Set, event, args[1])
		return resp.Int(int64(m.Size()))
	}
}

func sinterCard(tx *exec.Tx, args [][]byte) resp.Value {
	n, fail := syntax.NumKeys(args[1])
	switch {
	case fail.IsError():
		return fail
	case n > int64(len(args)-2):
		return errs.ManyKeys
	}
	limit := int64(0)
	for rest := args[2+n:]; len(rest) > 0; rest = rest[2:] {
		if len(rest) == 1 || !resp.Is(rest[0], "LIMIT") {
			return errs.Syntax
		}
		if limit, fail = syntax.Positive(rest[1], errs.Limit); fail.IsError() {
			return fail
		}
	}
	sets, fail := AllAt(tx, args[2:2+n])
	if fail.IsError() {
		return fail
	}
	count := int64(0)
	intersection(tx, sets, func(string) bool {
		count++
		return count != limit
	})
	return resp.Int(count)
}
