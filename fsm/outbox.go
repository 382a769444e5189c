package fsm

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/exec"
)

// take returns a part of the outbox, and leaves it empty.
func take[T any](part *T) T {
	var empty T
	taken := *part
	*part = empty
	return taken
}

// TakeActions returns the actions that have taken effect since the last call.
func (s *State) TakeActions() []Action { return take(&s.store.Actions) }

// TakeMessages returns the messages since the last call.
func (s *State) TakeMessages() []Message { return take(&s.store.Messages) }

// Listen says whether to collect signals. Only a node with blocked clients needs them.
func (s *State) Listen(on bool) { s.store.Listens = on }

// TakeSignals returns the signals since the last call.
func (s *State) TakeSignals() []Signal { return take(&s.store.Signals) }

// TakeNotices returns those for the waiters of the origin of Count since the last call.
func (s *State) TakeNotices() []Notice { return take(&s.store.Notices) }

// Track says whether to collect changed keys. Only a node with tracking clients needs
// them.
func (s *State) Track(on bool) { s.store.Tracks = on }

// TrackReads says which commands of the origin of Count list the keys that they read, among the
// changed ones. Wanted gets a command's Fingerprint; nil wants none. The log does not say which
// client sent a command, so the node recognizes it by its arguments.
func (s *State) TrackReads(wanted func(fingerprint uint64) bool) { s.store.ReadsWanted = wanted }

// TrackWriters has changed keys name their Signal.Writer. The log does not say which client sent a group, so
// writer is asked about those in the batches of the origin of Count.
func (s *State) TrackWriters(writer func(seq uint64, group int) int64) { s.store.WriterOf = writer }

// TakeTouched returns the keys that were changed, deleted or read (see TrackReads) since the last call, in order.
// A key may be listed twice, or not have changed after all. If there are too many, or a
// database was flushed or swapped, the result is one Signal with All, which here means all
// databases.
func (s *State) TakeTouched() []Signal {
	touched := s.store.Touched
	s.store.Touched, s.store.TouchedBytes = nil, 0
	return touched
}

// A Watcher is told of writes that may make a queue appear.
type Watcher = exec.Watcher

// Watch sets the Watcher, which may be nil.
func (s *State) Watch(w Watcher) { s.store.Watcher = w }

// Flow says whether to collect flows.
func (s *State) Flow(on bool) { s.store.Flowing = on }

// TakeFlows returns the flows since the last call. They are valid until the next entry.
func (s *State) TakeFlows() []Flow {
	flows := s.store.Flows
	s.store.Flows = flows[:0]
	if cap(flows) > max(2000, 8*len(flows)) {
		s.store.Flows = nil
	}
	return flows
}

// TakePanics returns the panics of commands since the last call.
func (s *State) TakePanics() []Panic { return take(&s.store.Panics) }

// TakeDeleted returns the users that were deleted since the last call. They may have been
// created again since.
func (s *State) TakeDeleted() []string { return take(&s.store.Deleted) }

// TakeRefusals returns the denied calls since the last call.
func (s *State) TakeRefusals() []exec.Refused { return take(&s.store.Refused) }

// Count sets the origin whose scripts' calls are counted.
func (s *State) Count(own Origin) { s.store.Self = own }

// TakeCalls returns the calls since it was last called.
func (s *State) TakeCalls() Calls { return take(&s.store.Calls) }

// Effects returns those of the last entry.
func (s *State) Effects() Effects { return s.store.Recorder.Effects() }

// LimitEffects has Apply ask whether there is memory for so many more bytes of large effects. If not, the
// entry's Effects are empty and Last. The state is the same either way. A decoded state has no limit.
func (s *State) LimitEffects(hasRoom func(bytes int) bool) { s.store.Recorder.HasRoom = hasRoom }

// PopsInTransit returns the number of pops that may not have been delivered.
func (s *State) PopsInTransit() int { return len(s.store.Deliveries.List) }

// Undelivered returns the origins that have popped elements which may not have been delivered.
func (s *State) Undelivered() (found []Origin) {
	for i := range s.store.Deliveries.List {
		if o := s.store.Deliveries.List[i].Origin; !slices.Contains(found, o) {
			found = append(found, o)
		}
	}
	return found
}
