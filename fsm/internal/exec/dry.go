package exec

import (
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/spec"
)

// AboutToChange ends a dry run. Each method of Tx through which a command on data can change the state calls it first.
func (tx *Tx) AboutToChange() {
	if tx.Dry {
		panic(limits.Exceeded{Reply: limits.TooLarge})
	}
}

// RunsDry reports whether a command may be tried in a dry run: it reads, or it changes nothing but its keys.
func (c *Command) RunsDry() bool {
	return c.Flags&spec.Read != 0 || c.Flags&(spec.Write|spec.Internal|spec.ClassicOnly) == spec.Write && len(c.Uses) > 0
}
