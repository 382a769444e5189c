package transaction

import (
	"math"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// ErrReturned is the reply to a pop whose elements have returned to their key before the
// client's node asked for the reply.
var ErrReturned = spec.ErrorID("pop-returned").Reply()

func txPop(tx *exec.Tx, args [][]byte) resp.Value {
	id, ok := num.Parse(args[1])
	c := tx.Store().PreviousPop
	if c == nil || c.Name != string(args[2]) {
		c = exec.Lookup(string(args[2]))
		tx.Store().PreviousPop = c
	}
	if !ok || id <= 0 || c == nil || !Delivers(c) || !c.ArityOK(len(args)-2) {
		return errs.Syntax
	}
	tx.PopID, tx.Mixed, tx.Took = uint64(id), false, false
	if id == Untracked && tx.Has(level.Permits) {
		tx.PopID = 0
	}
	defer func() { tx.PopID, tx.Listed = 0, exec.Listing{} }()
	if c.Pops && exec.Unobserved(tx) {
		return c.Run(tx, args[2:])
	} else if c.Pops {
		return tx.Call(c, args[2:])
	}
	before, changes := tx.Store().Deliveries, tx.Store().Changes
	v := c.Run(tx, args[2:])
	kept := len(tx.Store().Deliveries.List) > len(before.List) && !tx.Mixed && replyShows(tx, v, tx.Store().Deliveries.List[len(before.List):])
	if !kept {
		tx.Store().Deliveries = before
	}
	if (kept || tx.Took && !tx.Mixed) && tx.Has(level.WaitingPushes) && tx.Store().Changes != changes {
		tx.Store().Transit.Take(&v, tx.DB, tx.Now)
	}
	if !kept && tx.Took && tx.Has(level.WaitingPushes) {
		return resp.List(resp.Int(ScriptTakes), v)
	}
	return resp.List(exec.Bool(kept), v)
}

// Untracked is the number of a script of which nothing is kept. Its reply only says whether it has taken jobs.
const Untracked = math.MaxInt64

// ScriptTakes precedes the reply of a script that takes jobs, but keeps books of its own.
const ScriptTakes = 2

// Delivers reports whether fsm.Group.AddPop may wrap a command: it pops, or runs a script, which may pop.
func Delivers(c *exec.Command) bool { return c.Pops || c.RunsScript() || c.Name == "TX|AS" }

// replyShows reports whether a reply has all that was popped.
func replyShows(tx *exec.Tx, v resp.Value, popped []exec.Delivery) bool {
	texts := map[string]bool{}
	collectTexts(tx, v, texts)
	for i := range popped {
		p := &popped[i]
		tx.Charge(cost.Times(len(p.Elems)+len(p.Items), cost.Lookup))
		for _, e := range p.Elems {
			if !texts[e.Str] {
				return false
			}
		}
		for _, it := range p.Items {
			if !texts[it.Member] {
				return false
			}
		}
	}
	return true
}

// collectTexts adds the strings of a reply to found.
func collectTexts(tx *exec.Tx, v resp.Value, found map[string]bool) {
	tx.Charge(cost.Insert + cost.Read(len(v.Str)))
	found[v.Str] = true
	for _, e := range v.Elems {
		collectTexts(tx, e, found)
	}
}

// takePops is Tx.ForgetPops, and returns the pops.
func takePops(tx *exec.Tx, chosen func(*exec.Delivery) bool) (taken []exec.Delivery) {
	tx.ForgetPops(func(p *exec.Delivery) bool {
		if !chosen(p) {
			return false
		}
		taken = append(taken, *p)
		return true
	})
	return taken
}

func sortedNumbers(tx *exec.Tx, args [][]byte) []int64 {
	tx.Charge(cost.Times(len(args), cost.Element))
	ids := make([]int64, 0, len(args))
	for _, arg := range args {
		id, _ := num.Parse(arg)
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// numberedPops chooses the pops of the batch's origin that have the numbers in args.
func numberedPops(tx *exec.Tx, args [][]byte) func(*exec.Delivery) bool {
	ids := sortedNumbers(tx, args)
	at := 0
	return func(p *exec.Delivery) bool {
		at++ // a pipeline's pops follow one another
		found := at < len(ids) && ids[at] == int64(p.ID)
		if !found {
			at, found = slices.BinarySearch(ids, int64(p.ID))
		}
		return found && p.Origin == tx.Origin
	}
}

// txDelivered forgets pops whose clients have the reply.
func txDelivered(tx *exec.Tx, args [][]byte) resp.Value {
	return resp.Int(int64(tx.ForgetPops(numberedPops(tx, args[1:]))))
}

// txDeliveredRuns is txDelivered for runs of numbers that do not overlap. Args are the first and last of each.
func txDeliveredRuns(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args)%2 == 0 {
		return errs.Syntax
	}
	ends := sortedNumbers(tx, args[1:])
	return resp.Int(int64(tx.ForgetPops(func(p *exec.Delivery) bool {
		before, isEnd := slices.BinarySearch(ends, int64(p.ID))
		return (isEnd || before%2 == 1) && p.Origin == tx.Origin
	})))
}

// txUndelivered returns the elements of pops whose clients never got the reply, and ends their waits.
// Its reply is that of Requeue.
func txUndelivered(tx *exec.Tx, args [][]byte) resp.Value {
	for _, number := range args[1:] {
		endWait(tx, number)
	}
	return Requeue(tx, takePops(tx, numberedPops(tx, args[1:])))
}

// txLost returns the elements of all pops that an origin made up to a life. If it lives after
// all, and asks for the replies, it must not deliver them. Args are its ID and life.
func txLost(tx *exec.Tx, args [][]byte) resp.Value {
	o, ok := parseOrigin(args[1:])
	if !ok {
		return errs.Syntax
	}
	dismiss(tx.Store(), o)
	lost := takePops(tx, func(p *exec.Delivery) bool { return p.Origin.ID == o.ID && p.Origin.Life <= o.Life })
	recallReplies(tx.Store(), o.ID, lost)
	for i := range lost {
		tx.Store().Tell(&exec.Waiter{Ticket: exec.Ticket{Origin: lost[i].Origin, Number: lost[i].ID}}, exec.Notice{Returned: true})
	}
	return Requeue(tx, lost)
}

// recallReplies replaces the kept replies to pops whose elements return.
func recallReplies(s *exec.Store, id uint64, lost []exec.Delivery) {
	was := s.Origins[id]
	o := was
	o.Replies = slices.Clone(was.Replies)
	recalled := false
	for i := range lost {
		if p := &lost[i]; p.Origin.Life == o.Life && p.Seq == o.Seq && p.Place >= 0 && p.Place < len(o.Replies) {
			o.Replies[p.Place], recalled = ErrReturned, true
		}
	}
	if recalled {
		s.Keys.Undo.OnUndo(func() { s.Origins[id] = was })
		s.Origins[id] = o
	}
}

// Requeue returns elements to the ends from which they came, the last ones first, so that
// their order is what it was. The reply has how many returned, and how many could not, since
// their key holds another type by now. Clients that wait get them as after a push. The work is
// bounded by what is kept, and must not be refused: nobody would ask again.
//
// A key that has to be created again gets the deadline that it had. One that exists keeps its own.
func Requeue(tx *exec.Tx, back []exec.Delivery) resp.Value {
	db, meter := tx.DB, tx.Meter
	tx.Meter = cost.Unlimited()
	defer func() { tx.DB, tx.Meter = db, meter }()
	returned, refused := 0, 0
	for i := len(back) - 1; i >= 0; i-- {
		p := &back[i]
		n := len(p.Elems) + len(p.Items)
		tx.DB = p.DB
		key := []byte(p.Key)
		recreates := p.ExpireAt != 0 && tx.Get(key) == nil
		if recreates && p.ExpireAt <= tx.Now {
			continue // they would have expired with their key
		}
		if p.To != nil && (!holdsList(tx, key) || !takeBack(tx, p)) {
			continue // it stays where it is, or somebody has taken it from there
		}
		if fail := putBack(tx, p); fail.IsError() {
			refused += n
			continue
		}
		if returned += n; recreates {
			tx.Expire(key, p.ExpireAt)
			tx.Propagate("PEXPIREAT", key, p.ExpireAt)
		}
	}
	return resp.List(resp.Int(int64(returned)), resp.Int(int64(refused)))
}

// holdsList reports whether an element can be pushed to a key.
func holdsList(tx *exec.Tx, key []byte) bool {
	_, _, fail := exec.View[*value.List](tx, key, keyspace.List)
	return !fail.IsError()
}

// putBack returns the elements of one pop. A member that was added again keeps its new score.
func putBack(tx *exec.Tx, p *exec.Delivery) resp.Value {
	key := []byte(p.Key)
	if p.Items == nil {
		l, fail := exec.Change[*value.List](tx, key, keyspace.List)
		if fail.IsError() {
			return fail
		}
		for _, e := range slices.Backward(p.Elems) {
			l.Push(e.Str, p.Front)
			tx.Store().Transit.Return(int64(len(e.Str)), p.DB)
			tx.PropagatePush(key, e.Str, p.Front)
		}
		tx.Notify(notify.List, notify.Pushed(p.Front), key)
		return resp.Nil
	}
	z, fail := exec.Change[*value.SortedSet](tx, key, keyspace.ZSet)
	if fail.IsError() {
		return fail
	}
	for _, it := range p.Items {
		if _, exists := z.Score(it.Member); !exists {
			z.Insert(it)
			tx.Store().Transit.Return(int64(len(it.Member)), p.DB)
			tx.Propagate("ZADD", key, resp.AppendFloat(nil, it.Score), it.Member)
		}
	}
	tx.Notify(notify.ZSet, "zadd", key)
	return resp.Nil
}
