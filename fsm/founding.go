package fsm

import (
	"io"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/value"
)

// ErrTooMuchPinned is the error of DecodeWithin at its limit.
var ErrTooMuchPinned = keyspace.ErrTooMuchPinned

// RestorablePinned returns how many bytes a backup may pin on a node with so much memory.
func RestorablePinned(memory int) int { return limits.PinnedCeiling(cost.PinnedShare.Of(memory)) }

// DecodeWithin is Decode for what Frozen.Encode wrote. It fails as soon as more than a limit of bytes is pinned,
// unless the limit is 0.
func (e Eviction) DecodeWithin(r io.Reader, limit int) (_ *State, err error) {
	defer catchStorageFault(&err)
	return decodeState(value.NewDecoder(r, ErrDamaged), e, keyspace.Space{Limit: limit})
}

// Found makes the view of a backup the first state of a new cluster. Like a restore, it takes only the chosen users,
// and nothing that describes the old cluster's disks or log. Pops that were in transit stay, and the new leader
// returns them, since their nodes are no members.
func (f *Frozen) Found(users acl.Import) {
	f.Detach()
	s := &f.fields
	s.Users = acl.NewUsers().Imported(s.Users, users)
	s.Loading, s.Large, s.Skipped = nil, nil, nil
	s.Shortage, s.Transit, s.Allowance = limits.Shortage{}, limits.Transit{}, limits.Allowance{}
	s.FullDatabases = nil
	for _, name := range []string{protectedMode, settings.DiskFull} {
		s.Settings = settings.With(s.Settings, [][]byte{[]byte(name), []byte(settings.Unset)})
	}
}

// Access returns that of the view.
func (f *Frozen) Access() Access {
	mode, _ := f.fields.Settings.Get(protectedMode)
	return Access{f.fields.Users, mode}
}
