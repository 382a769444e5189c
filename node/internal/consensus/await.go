package consensus

import (
	"reflect"

	"github.com/hashicorp/raft"
)

// await returns the error of an entry's future, or raft.ErrRaftShutdown once the node stops. Raft alone may never
// answer: a leader that cannot read its log stays the leader, and a shutdown drops the entries that wait to be applied.
//
// Futures have a channel for that purpose, but the library neither sets it for entries nor exports their types.
// Waiting in another goroutine would cost each entry a wake-up.
func (g *Group) await(f raft.Future) error {
	if v := reflect.ValueOf(f); v.Kind() == reflect.Pointer { // otherwise it has failed already
		for v = v.Elem(); v.Field(0).Kind() == reflect.Struct; {
			v = v.Field(0)
		}
		v.FieldByName("ShutdownCh").Set(reflect.ValueOf(g.stopped))
	}
	return f.Error()
}
