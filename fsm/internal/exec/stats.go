package exec

import (
	"strings"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// Lookups count the keys that a read found and missed.
type Lookups struct{ Hits, Misses uint64 }

func (l *Lookups) count(found bool) {
	switch {
	case l == nil:
	case found:
		l.Hits++
	default:
		l.Misses++
	}
}

// Calls count the commands that scripts have called, for the statistics of the node whose
// clients ran them. They are not replicated. The zero Calls is empty.
type Calls struct {
	Lookups  Lookups // of the reads among the node's writes
	Commands map[*Command]*CallCount
	Errors   map[string]uint64 // by first word, without those that a script returned to its client
}

// A CallCount has the calls of one command.
type CallCount struct {
	Run      uint64
	Failed   uint64 // how many of Run returned an error
	Rejected uint64 // not run, for example for lack of permission
}

// CountCall counts a call and its reply. Command is nil if there is none of that name.
func CountCall(c *Calls, command *Command, ran bool, v *resp.Value) {
	if c == nil {
		return
	}
	if c.Commands == nil {
		c.Commands, c.Errors = map[*Command]*CallCount{}, map[string]uint64{}
	}
	failed := v.Kind == resp.Error
	if failed {
		c.Errors[codeOf(*v)]++
	}
	if command == nil {
		return
	}
	n := c.Commands[command]
	if n == nil {
		n = &CallCount{}
		c.Commands[command] = n
	}
	switch {
	case !ran:
		n.Rejected++
	case failed:
		n.Failed++
		fallthrough
	default:
		n.Run++
	}
}

// UncountError uncounts an error that a script returns to its client, since the node counts that
// reply itself.
func UncountError(c *Calls, v resp.Value) {
	if code := codeOf(v); c != nil && c.Errors[code] > 0 {
		c.Errors[code]--
	}
}

// codeOf returns the first word of an error, such as WRONGTYPE.
func codeOf(v resp.Value) string {
	code, _, _ := strings.Cut(v.Str, " ")
	return code
}

// Any reports whether anything was counted.
func (c *Calls) Any() bool { return c.Commands != nil || c.Lookups != Lookups{} }

// BeginCommand is called for each command of a group.
func (tx *Tx) BeginCommand(c *Command, args [][]byte, typed []bool) {
	tx.Args, tx.Typed, tx.Reads, tx.Lookups = args, typed, c.Flags&spec.Read != 0, nil
	if tx.Reads && tx.Calls != nil {
		tx.Lookups = &tx.Calls.Lookups
	}
}
