package fsm

import (
	"github.com/zeebo/xxh3"

	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// DryRun returns the replies to a group if it would change nothing, and otherwise nil. Like Read, it never changes the state.
// It needs level 6. It also gives up at any error, at the limits that the request sets, and while the state refuses some writes. Of the request
// it uses DB, Now, Seed, Light, Interrupter, Interpreter and Calls.
func (s *State) DryRun(g *Group, r Request) (replies []resp.Value) {
	st := &s.store
	if st.Follows() || st.Full() || st.Shortage.Active() || st.Quotas().Reserve(r.DB).Size > 0 || st.Settings.Misses() {
		return nil
	}
	defer func() {
		if p := recover(); p != nil {
			if _, fault := p.(value.StorageFault); fault {
				panic(p)
			}
			replies = nil // the log shows what it was
		}
	}()
	tx := st.NewTx(false)
	tx.Dry, tx.DB, tx.Now, tx.Seed, tx.Calls = true, r.DB, s.readAt(r.Now), r.Seed, r.Calls
	tx.MaxReply, tx.Interrupter, tx.WorkLimit, tx.Machine = r.Light, r.Interrupter, g.WorkLimit, r.Interpreter
	tx.BeginRequest()
	d := decoder{b: g.buf}
	var args [][]byte
	for range g.n {
		args, tx.Typed = d.arguments(args[:0], tx.Typed[:0])
		v := runDry(tx, args)
		if tx.AddReply(&v); v.IsError() || tx.Replied > r.Light || tx.Skip || tx.WasInterrupted() {
			return nil
		}
		replies = append(replies, v)
	}
	return replies
}

// runDry runs a command, or panics.
func runDry(tx *Tx, args [][]byte) resp.Value {
	c := exec.Lookup(string(args[0]))
	switch {
	case c == txAtomic:
		return resp.OK
	case c.Name == "TX|POP": // with nothing to keep
		v := runDry(tx, args[PopArgs:])
		if exec.Lookup(string(args[PopArgs])).Pops || v.IsError() {
			return v
		}
		return resp.List(exec.Bool(false), v)
	case !c.RunsDry() && !c.RunsScript() && c.Name != "TX|AS" && c.Name != "TX|WATCH" && c.Name != "TX|ADMIT":
		tx.AboutToChange()
	}
	tx.Running(c.Row)
	tx.BeginCommand(c, args, tx.Typed)
	return c.Run(tx, args)
}

// Shape returns a hash of the names of the group's commands, and of its scripts.
func (g *Group) Shape() (sum uint64) {
	const scriptBytes = 64 // from its end, since scripts begin with the same helpers
	d := decoder{b: g.buf}
	for range g.n {
		name, script := uint64(0), uint64(0) // places among the arguments
		for i := range d.uvarint() {
			switch arg, _ := d.argument(); {
			case i == name && exec.Wraps(arg):
				name += PopArgs
			case i == name:
				sum = xxh3.HashSeed(arg, sum)
				if exec.Lookup(string(arg)).RunsScript() {
					script = i + 1
				}
			case i == script:
				sum = xxh3.HashSeed(arg[max(len(arg)-scriptBytes, 0):], sum)
			}
		}
	}
	return sum
}
