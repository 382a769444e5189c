package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/resp"
)

// A Fork is a frozen view that answers reads, while Apply goes on.
type Fork struct {
	state State
	keys  keyspace.View
}

// Fork is Freeze for reads. Like Apply it needs exclusive access to the state.
func (s *State) Fork() *Fork {
	f := s.Freeze()
	store := exec.Store{Replicated: f.fields, Keys: f.keys.Keyspace(), Origins: f.origins, Scripts: f.scripts, Entry: s.store.Entry}
	return &Fork{State{store: store}, f.keys}
}

// Read is State.Read at the time of the fork.
func (f *Fork) Read(r Request) resp.Value { return f.state.Read(r) }

// Release is Frozen.Release.
func (f *Fork) Release() {
	f.keys.Release()
	f.state = State{}
}
