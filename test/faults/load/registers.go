package load

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/trivetdb/trivet/resp"
)

const (
	// Clients leave a register after registerTime, after registerOps operations, or after
	// registerOpen of unknown outcome. Each of these doubles the orders that the checker has
	// to try, so with these bounds it decides each history, whatever the faults.
	registerTime = 1500 * time.Millisecond
	registerOps  = 200
	registerOpen = 4
	// registerCheck guards against a search for an order that does not end.
	registerCheck = time.Minute
)

// registers are numbers that clients read, set, increment, and compare and set, by WATCH
// and by script. Reads are linearizable.
type registers struct {
	load *Load
	mu   sync.Mutex
	ops  map[string][]porcupine.Operation // by key
	used [2]struct {                      // the registers that clients choose from
		key   string
		since time.Duration
	}
	made int // registers
}

func newRegisters(l *Load) work { return &registers{load: l, ops: map[string][]porcupine.Operation{}} }

// An action is what a client does to a register.
type action struct {
	verb     string // get, set, incr, watch or script
	old, new int64
}

// An answer is what a client got: the number, or 1 where compare-and-set did set. It is nil
// where no answer came.
type answer *int64

const compareAndSet = `if (redis.call('get', KEYS[1]) or '0') == ARGV[1] then redis.call('set', KEYS[1], ARGV[2]) return 1 end return 0`

func (r *registers) run(c *client) {
	c.linearizable = true
	known := map[string]int64{}
	for i := int64(1); c.next(); i++ {
		key := r.key(c.rand.IntN(len(r.used)))
		fresh := int64(c.id)<<40 + i<<10 // no other client sets it, and increments do not reach the next one
		switch c.rand.IntN(8) {
		case 0, 1:
			r.note(c, key, action{"set", 0, fresh}, func() (resp.Value, error) { return c.do("SET", key, text(fresh)) })
		case 2:
			r.note(c, key, action{verb: "incr"}, func() (resp.Value, error) { return c.do("INCR", key) })
		case 3:
			old := known[key]
			r.note(c, key, action{"script", old, fresh}, func() (resp.Value, error) {
				return c.do("EVAL", compareAndSet, "1", key, text(old), text(fresh))
			})
		case 4:
			r.watch(c, key, fresh)
		default:
			if v, ok := r.note(c, key, action{verb: "get"}, func() (resp.Value, error) { return c.do("GET", key) }); ok {
				known = map[string]int64{key: v}
			}
		}
	}
}

// key returns the i-th of the registers in use, a new one if its history is long enough.
func (r *registers) key(i int) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	u, now, open := &r.used[i], r.load.since(), 0
	for _, op := range r.ops[u.key] {
		if op.Return == math.MaxInt64 {
			open++
		}
	}
	if u.key == "" || now-u.since >= registerTime || len(r.ops[u.key]) >= registerOps || open >= registerOpen {
		r.made++
		u.key, u.since = fmt.Sprintf("%sregister:%d", r.load.prefix, r.made), now
	}
	return u.key
}

// watch compares and sets by a transaction.
func (r *registers) watch(c *client, key string, fresh int64) {
	if _, err := c.do("WATCH", key); err != nil {
		return
	}
	session := c.session
	old, ok := r.note(c, key, action{verb: "get"}, func() (resp.Value, error) { return c.do("GET", key) })
	if !ok || c.session != session {
		return
	}
	r.note(c, key, action{"watch", old, fresh}, func() (resp.Value, error) {
		replies, err := c.all([]string{"MULTI"}, []string{"SET", key, text(fresh)}, []string{"EXEC"})
		if err != nil {
			return resp.Value{}, err
		}
		switch last := replies[2]; {
		case last.IsError():
			return last, refusal(last.Str)
		case last.Kind == resp.Array && last.Elems[0].IsError():
			return last, refusal(last.Elems[0].Str)
		case last.Kind == resp.Array:
			return resp.Int(1), nil
		default:
			return resp.Int(0), nil
		}
	})
}

// note does something to a register, and notes what is known of it. What was surely
// not done, and a read without an answer, say nothing.
func (r *registers) note(c *client, key string, do action, f func() (resp.Value, error)) (got int64, ok bool) {
	called := r.load.since()
	v, err := f()
	op := porcupine.Operation{ClientId: c.id, Input: do, Call: int64(called), Return: int64(r.load.since())}
	switch {
	case err == nil:
		got = number(v)
		op.Output = answer(&got)
	case unknown(err) && do.verb != "get":
		op.Output, op.Return = answer(nil), math.MaxInt64
	default:
		return 0, false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ops[key] = append(r.ops[key], op)
	return got, err == nil
}

// check reads all registers once more, so that no write that was lost or came back goes unseen.
func (r *registers) check(ctx context.Context, c *client) []error {
	keys := sorted(r.ops)
	for part := range slices.Chunk(keys, 500) {
		called := r.load.since()
		v, err := c.must(ctx, append([]string{"MGET"}, part...)...)
		if err != nil {
			return []error{err}
		}
		returned := r.load.since()
		for i, key := range part {
			got := number(v.Elems[i])
			r.ops[key] = append(r.ops[key], porcupine.Operation{Input: action{verb: "get"}, Call: int64(called), Output: answer(&got), Return: int64(returned)})
		}
	}
	return r.decide(registerCheck)
}

// decide checks each history. One that is not decided is an error: it may hide a violation.
func (r *registers) decide(within time.Duration) (errs []error) {
	for _, key := range sorted(r.ops) {
		switch porcupine.CheckOperationsTimeout(register, r.ops[key], within) {
		case porcupine.Illegal:
			errs = append(errs, fmt.Errorf("%s is not linearizable:\n%s", key, describe(r.ops[key])))
		case porcupine.Unknown:
			errs = append(errs, fmt.Errorf("%s was not decided within %v:\n%s", key, within, describe(r.ops[key])))
		}
	}
	return errs
}

// register is the model: a number, 0 where there is none.
var register = porcupine.Model{
	Init: func() any { return int64(0) },
	Step: func(state, input, output any) (bool, any) {
		now, do, got := state.(int64), input.(action), output.(answer)
		switch do.verb {
		case "get":
			return *got == now, now
		case "set":
			return true, do.new
		case "incr":
			return got == nil || *got == now+1, now + 1
		}
		if now == do.old && (got == nil || *got == 1) {
			return true, do.new
		}
		// EXEC may find a change where there was none: its node was behind at WATCH.
		return got == nil || *got == 0 && (now != do.old || do.verb == "watch"), now
	},
}

// describe lists a history in the order of the calls.
func describe(ops []porcupine.Operation) string {
	slices.SortFunc(ops, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	var out strings.Builder
	for _, op := range ops {
		do, got, end := op.Input.(action), op.Output.(answer), "..."
		if op.Return != math.MaxInt64 {
			end = time.Duration(op.Return).Round(time.Microsecond).String()
		}
		fmt.Fprintf(&out, "  %v - %s client %d: %s", time.Duration(op.Call).Round(time.Microsecond), end, op.ClientId, do.verb)
		if do.verb == "watch" || do.verb == "script" {
			fmt.Fprintf(&out, " %d", do.old)
		}
		if do.new != 0 {
			fmt.Fprintf(&out, " %d", do.new)
		}
		if got == nil {
			fmt.Fprintln(&out, " -> ?")
		} else {
			fmt.Fprintln(&out, " ->", *got)
		}
	}
	return out.String()
}

func text(n int64) string { return strconv.FormatInt(n, 10) }

// number returns what a reply says, as an integer or as text. It is 0 for none.
func number(v resp.Value) int64 {
	if v.Kind == resp.Integer {
		return v.Int
	}
	n, _ := strconv.ParseInt(v.Str, 10, 64)
	return n
}

// sorted returns the keys of a map in order.
func sorted[V any](m map[string]V) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}
