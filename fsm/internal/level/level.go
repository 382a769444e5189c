package level

import "errors"

const (
	// Released is the highest level of any release. New features get a higher one.
	Released = 5
	// Newest is the highest level that this version knows.
	Newest = 6
)

// A Feature is behaviour that is off below some level. A nil Feature is always on.
type Feature struct {
	level uint64
	scope scope
	about string
}

// A scope says who asks for a feature.
type scope uint8

const (
	writes scope = iota // the state machine; a read concerns one node only, and always has it
	all                 // the state machine, for reads too
	nodes               // only the nodes around the state machine, so a log does not show it
)

var features []*Feature

func since(level uint64, s scope, about string) *Feature {
	f := &Feature{level, s, about}
	features = append(features, f)
	return f
}

// On reports whether a cluster at that level has the feature.
func (f *Feature) On(level uint64) bool { return f == nil || level >= f.level }

// Level returns the lowest level that has the feature.
func (f *Feature) Level() uint64 {
	if f == nil {
		return 0
	}
	return f.level
}

// String describes the feature in one sentence.
func (f *Feature) String() string { return f.about }

// Features returns all features, by level.
func Features() []*Feature { return features }

// ReadsIgnore reports whether a command that changes nothing has the feature at every level.
func ReadsIgnore(f *Feature) bool { return f == nil || f.scope == writes }

// Replicated reports whether the state machine asks for the feature.
func Replicated(f *Feature) bool { return f.scope != nodes }

// SwitchOnEarly moves a feature one level down, for all states of the process, until restore is
// called. It is for tests, which must not run beside others meanwhile.
func SwitchOnEarly(f *Feature) (restore func()) {
	f.level--
	return func() { f.level++ }
}

// ErrNewer is wrapped by the errors of what only a newer version of trivet can read.
var ErrNewer = errors.New("written by a newer version of trivet")
