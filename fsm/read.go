package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/link"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// A Request is a read-only command with everything it depends on.
type Request struct {
	Command *Command
	Args    [][]byte
	DB      int
	Now     int64    // the log's time, see State.LogTime; hides what has expired by then
	Seed    uint64   // of the random numbers
	User    string   // whose permissions apply to a script; "" for no limits
	Lookups *Lookups // counts the keys that were looked for; may be nil
	// Stop is polled by scripts, which end when it returns true; may be nil.
	Stop func() bool
	// Interrupter can end the read with Interrupted, from level 4 on; may be nil. Lookups, Calls and Notices are
	// then empty, so that the request can be repeated.
	Interrupter Interrupter
	// Yields has Read return Crowded, in the same way, if the read needs memory that resident data have borrowed.
	Yields bool
	// Progress is to a read what State.OnProgress is to Apply; may be nil.
	Progress func(steps int)
	// Allocating is likewise for State.OnAllocation.
	Allocating func(bytes int)
	// Faulty is called if the read panics, which is a bug of trivet; may be nil.
	Faulty func(Panic)
	// Notices receives the read's keyspace notifications; may be nil.
	Notices *[]Message
	// Light limits the reply, in bytes. A larger one is not built, and Read returns
	// TooLarge. 0 means MaxReply.
	Light int
	// Modest has Read return TooLarge if the read needs much more time or memory than any request
	// may have. A node can then let such reads take turns.
	Modest bool
	// Peers is how many modest reads may run at once. They share the memory for cold data.
	Peers int
	// WorkLimit is that of the client's user, see Settings.WorkLimit.
	WorkLimit int
	// Upcoming are keys that the client is likely to read next. They only make those reads quicker.
	Upcoming [][]byte
	// Scratch saves allocations; may be nil.
	Scratch *Scratch
	// Interpreter saves a script most of the time that it takes to start; may be nil.
	Interpreter *Interpreter
	// Calls counts what a script calls; may be nil.
	Calls *Calls
	// Seen is called when the reply is built, before the state can change; may be nil.
	Seen func()
	// OnRead is called with each key that the command, or a call of its script, has read; may be nil.
	OnRead func(key []byte)
}

// A Scratch is memory that consecutive reads reuse. The zero Scratch is ready.
type Scratch struct{ tx Tx }

// An Interpreter runs the scripts of consecutive reads. The zero Interpreter is ready.
type Interpreter = lua.Machine

// Read answers a command of a Read row. It never changes the state. Like all methods that look at
// values, it panics with a value.StorageFault if cold data cannot be read.
func (s *State) Read(r Request) resp.Value {
	if s.store.Link.Loading && r.Command.Group != spec.Server && r.Command.Flags&spec.Internal == 0 {
		return link.ErrLoading
	}
	if len(r.Upcoming) > 0 {
		prefetchReads(s.store.Keys.DBs.At(r.DB), r.Upcoming)
	}
	var tx *Tx
	if r.Scratch != nil {
		tx = &r.Scratch.tx
		defer func() { *tx = Tx{} }() // do not keep the state alive
	} else {
		tx = new(Tx)
	}
	s.store.ReuseTx(tx, false)
	tx.DB, tx.Now, tx.Seed, tx.Reads = r.DB, s.readAt(r.Now), r.Seed, true
	tx.Stop, tx.Lookups, tx.Notices, tx.Calls = r.Stop, r.Lookups, r.Notices, r.Calls
	tx.MaxReply, tx.Concurrent, tx.Peers, tx.WorkLimit, tx.Progress = r.Light, r.Modest, r.Peers, r.WorkLimit, r.Progress
	tx.Allocating, tx.Interrupter, tx.Yields, tx.Machine = r.Allocating, r.Interrupter, r.Yields, r.Interpreter
	tx.BeginRequest()
	tx.Running(r.Command.Row)
	if r.User != "" {
		tx.RunAs(r.User)
	}
	tx.OnRead = r.OnRead
	v := runRead(tx, r.Command, r.Args, r.Faulty)
	if tx.WasInterrupted() || tx.WasCrowded() {
		reset(r.Lookups)
		reset(r.Calls)
		reset(r.Notices)
		if tx.WasCrowded() {
			return Crowded
		}
		return Interrupted
	}
	tx.NoteReads(r.Command, r.Args)
	return v
}

func reset[T any](p *T) {
	if p != nil {
		*p = *new(T)
	}
}

// runRead runs a read and recovers its panics.
func runRead(tx *Tx, c *Command, args [][]byte, faulty func(Panic)) (v resp.Value) {
	defer func() {
		p := recover()
		if p == nil {
			return
		}
		switch why := reasonOf(c, p).(type) {
		case limits.Exceeded:
			v = why.Reply
		case Panic:
			if faulty != nil {
				faulty(why)
			}
			v = errFault.at(tx.Store().Level)
		}
	}()
	v = c.Run(tx, args)
	tx.CheckRead(&v)
	return v
}
