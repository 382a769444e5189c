package node

import (
	"sync/atomic"

	"github.com/trivetdb/trivet/node/internal/replica"
)

// A standbyFlag tracks what has become of --standby-of. The leader makes a cluster a standby a moment after
// its creation, and only if it is empty, so clients must not write before that.
type standbyFlag struct {
	primary string // "" without the flag
	replica *replica.Replica
	settled atomic.Bool
}

// pending reports whether the cluster is about to become a standby.
func (f *standbyFlag) pending() bool {
	if f.primary == "" || f.settled.Load() {
		return false
	}
	if sum := f.replica.Summary(); sum.Link.Session == 0 && sum.KeyCount() == 0 {
		return true
	}
	f.settled.Store(true)
	return false
}

// ignored returns the primary if the cluster does not follow it because it had keys, or "".
func (f *standbyFlag) ignored() string {
	if f.primary == "" || f.pending() || !f.replica.Current() || f.replica.Link().Session != 0 {
		return ""
	}
	return f.primary
}
