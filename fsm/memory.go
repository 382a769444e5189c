package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// The size of the data is an estimate that depends on the data alone, so that all nodes
// refuse the same commands when it exceeds maxmemory. Containers keep the sum of their
// elements. An object that a command changes is dirty: its keyspace counts the old size
// until accountDirty measures it again after the command.

var errOOM = resp.Err("OOM command not allowed when used memory > 'maxmemory'.")

// keyOverhead is roughly what a key takes besides its name and value, in bytes. Like
// value.Overhead it decides what maxmemory refuses, so another number needs a new level.
const keyOverhead = 160

// bytes estimates the size of the object without its key.
func (o *object) bytes() int {
	if c := o.cold(); c != nil {
		return int(c.bytes)
	}
	switch o.kind {
	case kindString, kindInteger:
		return o.text().Len()
	case kindClassic:
		return len(o.val().(resp.Value).Append(nil, resp.Canonical))
	}
	return o.val().(value.Container).Bytes()
}

// length returns the number of elements of a container, else 0.
func (o *object) length() int {
	if o.kind < kindList {
		return 0
	}
	if c := o.cold(); c != nil {
		return int(c.length)
	}
	return o.val().(value.Container).Size()
}

// A dirtyItem is an object that the running command has changed. Its keyspace still counts
// it with its old size.
type dirtyItem struct {
	in     *keyspace
	o      *object
	before sizes
	length int // before: the elements of any container
}

// markDirty has o measured after the command; k counts it with the size before. The command
// may still delete o: drop then subtracts its size at that time, and that does not change
// any more.
func (s *State) markDirty(k *keyspace, o *object, before sizes) {
	o.dirty = true
	length := 0
	if before.bytes > 0 {
		length = o.length()
	}
	s.dirty = append(s.dirty, dirtyItem{k, o, before, length})
}

// accountDirty measures the changed objects and updates the deadlines of their fields.
func (s *State) accountDirty() {
	if len(s.dirty) == 0 {
		return
	}
	for _, u := range s.dirty {
		u.in.retime(u.o)
		change := u.o.sizes()
		change.subtract(u.before)
		u.in.add(change)
		s.valve.warmed += change.warmOther + change.warmQueues
		if grown := change.bytes; grown > 0 {
			s.allocated += grown + structureBytes(u.o, u.o.length()-u.length, grown)
		}
		u.o.dirty = false
		if s.flowing {
			s.flow(&u)
		}
	}
	clear(s.dirty)
	s.dirty = s.dirty[:0]
}

// Bytes estimates the size of the data: keys, values and, from level 1 on, scripts and
// libraries. The process needs more.
func (s *State) Bytes() int64 {
	n := 0
	for db := range s.dbs {
		n += s.dbs[db].bytes
	}
	if level.CodeSize.On(s.level) {
		n += s.scripts.bytes + s.functions.bytes
	}
	return int64(n)
}

// full reports whether the data exceeds maxmemory. For the automatic limit see shortage.go.
func (s *State) full() bool { return s.settings.memory > 0 && uint64(s.Bytes()) > s.settings.memory }

// full is State.full, but false in a transaction that has passed the OOM check as a whole.
func (tx *Tx) full() bool { return !tx.admitted && tx.st.full() }

// refuses reports whether a command fails for lack of memory.
func (tx *Tx) refuses(c *Command) bool {
	return c.Flags&spec.DenyOOM != 0 && tx.full()
}

func settingsFull(tx *Tx, _ [][]byte) resp.Value { return truth(tx.st.full()) }

// txAdmit is the OOM check of a transaction with commands that may grow the data: all of
// its commands run, or none.
func txAdmit(tx *Tx, _ [][]byte) resp.Value {
	if tx.st.full() {
		tx.skip = true
		return errOOM
	}
	tx.admitted = true
	return resp.OK
}
