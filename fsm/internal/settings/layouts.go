package settings

import (
	"cmp"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/layout"
)

// KeyLayouts is the setting with the leader's layout.Set. It is set together with level 6, and has no effect below.
const KeyLayouts = "key-layouts"

// layouts are what follows from KeyLayouts.
type layouts struct {
	queues  []layout.Queue
	jobKeys keyspace.JobKeys
}

func readLayouts(text string) layouts {
	set := layout.Parse(text)
	jobKeys := layout.Set{Jobs: set.Jobs, Locks: set.Locks} // another ID makes each node visit all keys
	return layouts{set.Queues, keyspace.JobKeys{ID: jobKeys.String(), HoldsJob: set.HoldsJob, IsLock: set.IsLock}}
}

// LayoutsOf returns the layouts of queues.
func LayoutsOf(s *Settings) []layout.Queue { return s.layouts.queues }

// JobKeysOf returns the keys that eviction spares.
func JobKeysOf(s *Settings) keyspace.JobKeys { return s.layouts.jobKeys }

// KeepLayouts returns restored settings with the cluster's own KeyLayouts. A backup may have older ones, or none.
func KeepLayouts(own, restored *Settings) *Settings {
	return With(restored, [][]byte{[]byte(KeyLayouts), []byte(cmp.Or(own.values[KeyLayouts], Unset))})
}
