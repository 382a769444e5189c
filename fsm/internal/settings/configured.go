package settings

import (
	"maps"
	"slices"

	"github.com/trivetdb/trivet/fsm/internal/level"
)

// A setting has two layers: the value of CONFIG SET, and below it the value of the nodes' configuration. That is
// stored under the setting's name with this suffix.
const configuredSuffix = "-flag"

// Configured are the settings that a node's configuration gives, by name and in canonical form.
//
// Those that the state reads must be equal on all nodes, so the leader puts its own into the log: see Updates. The
// others apply to each node alone: see Apply.
type Configured map[string]string

// Updates returns the pairs of names and values that bring a cluster's settings up to date at a level.
func (c Configured) Updates(s *Settings, at uint64) (pairs [][]byte) {
	add := func(name, value string) { pairs = append(pairs, []byte(name), []byte(value)) }
	for _, known := range knownSettings {
		wanted, given := c[known.name]
		present, stored := s.values[known.name+configuredSuffix]
		switch {
		case known.reader != theState || given && at < configuredLevel(known.name, wanted):
		case known.name == Databases:
			if furtherDatabases(wanted) > s.databases.further {
				add(Databases, wanted)
			}
		case given && (!stored || present != wanted):
			add(known.name+configuredSuffix, wanted)
		case !given && stored:
			add(known.name+configuredSuffix, Unset)
		}
	}
	return pairs
}

// configuredLevel returns the level from which on the state reads a configured value.
func configuredLevel(name, value string) uint64 {
	if name == maxMemory || name == QueueLimits {
		return LevelOf(name, "")
	}
	return max(level.ConfiguredSettings.Level(), LevelOf(name, value))
}

// Apply returns a cluster's settings as this node is to use them.
func (c Configured) Apply(s *Settings) *Settings {
	own := *s
	own.effective = map[string]string{}
	for _, known := range knownSettings {
		if value, given := c[known.name]; given && known.reader == eachNode {
			own.effective[known.name] = value
		}
	}
	maps.Copy(own.effective, s.effective)
	return &own
}

// Overridden returns the settings whose configured value CONFIG SET has replaced by another.
func (c Configured) Overridden(s *Settings) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(c)) {
		value, set := s.values[name]
		switch {
		case !set || name == Databases:
		case name == QueueLimits: // rule by rule
			applied := ReadQueueLimits(c[name] + " " + value)
			if slices.ContainsFunc(ReadQueueLimits(c[name]), func(l QueueLimit) bool { return !slices.Contains(applied, l) }) {
				names = append(names, name)
			}
		case value != c[name]:
			names = append(names, name)
		}
	}
	return names
}

// layered returns the value that applies for each name.
func layered(values map[string]string) map[string]string {
	effective := maps.Clone(values)
	for _, known := range knownSettings {
		_, set := values[known.name]
		if value, configured := values[known.name+configuredSuffix]; configured && !set && known.reader == theState {
			effective[known.name] = value
		}
	}
	return effective
}

// KeepConfigured returns restored settings with the configuration of the cluster that they come into.
func KeepConfigured(own, restored *Settings) *Settings {
	var pairs [][]byte
	for _, known := range knownSettings {
		name := known.name + configuredSuffix
		value, stored := own.values[name]
		if !stored {
			value = Unset
		}
		pairs = append(pairs, []byte(name), []byte(value))
	}
	return With(restored, pairs)
}
