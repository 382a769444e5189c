package exec

import (
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/value"
)

// A Wait is what a blocking command waits for: an element in one of the keys.
type Wait struct {
	Keys    [][]byte // parts of the command's arguments
	Kind    WaitKind
	Timeout int64  // milliseconds, 0 for ever
	Group   string // of WaitGroup
	Count   int64  // the most entries to read, 0 for all; of WaitGroup
	Claims  bool   // also entries that have been pending for MinIdle milliseconds; of WaitGroup
	MinIdle int64
	// Destination is the list that the element is moved to, or nil. It is a part of the arguments.
	Destination []byte
	After       []value.StreamID // of WaitStream, one for each key
}

// A WaitKind is a kind of value that can be waited for.
type WaitKind uint8

// The kinds that can be waited for.
const (
	WaitNone WaitKind = iota
	WaitList
	WaitZSet
	WaitStream // entries after an ID, one ID for each key
	WaitGroup  // entries that were not delivered to a consumer group yet
	WaitOther  // a value that nobody waits for
)

// WaitKindOf returns the kind of a value as far as clients wait for it. O may be nil.
func WaitKindOf(o *keyspace.Object) WaitKind {
	switch {
	case o == nil:
		return WaitNone
	case o.Kind == keyspace.List:
		return WaitList
	case o.Kind == keyspace.ZSet:
		return WaitZSet
	}
	return WaitOther
}

// Waits reports whether a command may block with these arguments. Some commands with the
// Blocking flag only do so on request, others never do here.
func (c *Command) Waits(args [][]byte) bool {
	return c != nil && c.Handler.Wait != nil && (c.Handler.Blocks == nil || c.Handler.Blocks(args))
}
