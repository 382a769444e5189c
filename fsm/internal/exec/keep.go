package exec

import (
	"slices"

	"github.com/trivetdb/trivet/resp"
)

// MinShared is the size from which a value may share the memory of its large write, in bytes.
const MinShared = 256 << 10

// maxWaste limits the other bytes of that memory to 1/maxWaste of the value. They stay
// allocated with the value, but maxmemory does not count them.
const maxWaste = 8

// Keep returns a command's argument as a string for the state. A value that makes up
// nearly all of a large write shares its memory: copying 64 MB takes as long as a
// heartbeat.
func (tx *Tx) Keep(value []byte) string {
	if len(value) < MinShared {
		return string(value)
	}
	if cap(tx.Large)-len(value) <= len(value)/maxWaste && tx.InLarge(value) {
		return resp.Shared(value)
	}
	return resp.StringOf(value)
}

// InLarge reports whether an argument is a part of the large write that runs, which is never written to again.
// Those that a script has made are not.
func (tx *Tx) InLarge(value []byte) bool {
	came := func(arg []byte) bool { return len(arg) > 0 && &arg[0] == &value[0] }
	return tx.Large != nil && len(value) > 0 && slices.ContainsFunc(tx.Args, came)
}
