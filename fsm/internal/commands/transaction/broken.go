package transaction

import (
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// txBrokeOff is txUndelivered for the pops of one client that has begun to receive them. It counts a failure for the
// largest element, which goes to its key's dead jobs once it has as many as the first argument says. The others are
// not blamed for having come with it. The reply is that of Requeue, and then the database and the key if an element has died.
func txBrokeOff(tx *exec.Tx, args [][]byte) resp.Value {
	limit, ok := num.Parse(args[1])
	if !ok || limit <= 0 {
		return errs.Syntax
	}
	back := takePops(tx, numberedPops(tx, args[2:]))
	e, found := largest(back)
	if !found || !e.strike(tx, uint64(limit)) {
		return Requeue(tx, back)
	}
	dead := e.cut()
	Requeue(tx, []exec.Delivery{dead})
	reply := Requeue(tx, slices.DeleteFunc(back, func(p exec.Delivery) bool { return len(p.Elems)+len(p.Items) == 0 }))
	reply.Elems = append(reply.Elems, resp.Int(int64(dead.DB)), resp.Str(dead.Key))
	return reply
}

// A popped is one element of a delivery.
type popped struct {
	of    *exec.Delivery
	index int
	text  string
}

// largest returns the first of the longest elements. It leaves out those that were moved: their next client takes
// them from a backlog, so they do not return again.
func largest(all []exec.Delivery) (e popped, found bool) {
	consider := func(other popped) {
		if other.of.To == nil && (!found || len(other.text) > len(e.text)) {
			e, found = other, true
		}
	}
	for i := range all {
		p := &all[i]
		for at := range p.Elems {
			consider(popped{p, at, p.Elems[at].Str})
		}
		for at := range p.Items {
			consider(popped{p, at, p.Items[at].Member})
		}
	}
	return e, found
}

// strike counts a failure, and reports whether the element is to die. It is not if the key for dead jobs has another type.
func (e popped) strike(tx *exec.Tx, limit uint64) bool {
	s := tx.Store()
	name := xxh3.HashStringSeed(e.text, xxh3.HashStringSeed(e.of.Key, uint64(e.of.DB)))
	var count uint64
	if s.Strikes, count = s.Strikes.Add(name, tx.Now); count < limit || !e.mayDie(tx) {
		return false
	}
	s.Strikes = s.Strikes.Without(name)
	return true
}

func (e popped) mayDie(tx *exec.Tx) bool {
	defer func(db int) { tx.DB = db }(tx.DB)
	tx.DB = e.of.DB
	key := []byte(e.of.Key + exec.DeadSuffix)
	if e.of.Items == nil {
		return holdsList(tx, key)
	}
	_, _, fail := exec.View[*value.SortedSet](tx, key, keyspace.ZSet)
	return !fail.IsError()
}

// cut takes the element out of its delivery, and returns one that puts it with the dead jobs.
func (e popped) cut() exec.Delivery {
	p := e.of
	dead := exec.Delivery{DB: p.DB, Key: p.Key + exec.DeadSuffix, Front: true, ExpireAt: p.ExpireAt}
	if p.Items == nil {
		dead.Elems, p.Elems = split(p.Elems, e.index)
	} else {
		dead.Items, p.Items = split(p.Items, e.index)
	}
	return dead
}

// split returns one element and the others. It leaves the slice as it is, since replies and frozen views share it.
func split[T any](all []T, at int) (one, others []T) {
	return all[at : at+1], slices.Concat(all[:at], all[at+1:])
}
