package settings

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/level"
)

// A setting has two layers: the value of CONFIG SET, and below it the value of the nodes' configuration. That is
// stored under the setting's name with this suffix.
const configuredSuffix = "-flag"

// Configured are the settings that a node's configuration gives, by name and in canonical form.
//
// Those that the state reads must be equal on all nodes, so the leader puts its own into the log if a majority has them: see
// Updates. The others apply to each node alone: see Apply.
type Configured map[string]string

// Replicated returns those that the state reads.
func (c Configured) Replicated() Configured {
	replicated := Configured{}
	for _, known := range knownSettings {
		if value, given := c[known.name]; given && known.reader == theState {
			replicated[known.name] = value
		}
	}
	return replicated
}

// Updates returns the pairs of names and values that bring a cluster's settings up to date at a level. It leaves a
// setting as it is unless agreed reports true for its name.
func (c Configured) Updates(s *Settings, at uint64, agreed func(name string) bool) (pairs [][]byte) {
	for _, known := range knownSettings {
		add := func(name, value string) {
			if agreed(known.name) {
				pairs = append(pairs, []byte(name), []byte(value))
			}
		}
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
		case overlay(name, c[name], value) != overlay(name, value, c[name]):
			names = append(names, name)
		}
	}
	return names
}

// layered returns the value that applies for each name.
func layered(values map[string]string) map[string]string {
	effective := maps.Clone(values)
	for _, known := range knownSettings {
		above, set := values[known.name]
		switch below, configured := values[known.name+configuredSuffix]; {
		case !configured || known.reader != theState:
		case set:
			effective[known.name] = overlay(known.name, below, above)
		default:
			effective[known.name] = below
		}
	}
	return effective
}

// overlay returns what a value makes of one below it. Settings for several queues or databases are replaced rule by rule.
func overlay(name, below, above string) string {
	switch name {
	case QueueLimits:
		return FormatQueueLimits(ReadQueueLimits(below + " " + above))
	case DatabaseMemory, DatabasePolicy:
		return formatByDatabase(readByDatabase(below + " " + above))
	}
	return above
}

// amend returns what a value makes of the present one in its layer. Only one that begins with a plus sign keeps any of that.
func amend(name, present, value string) string {
	hasRules := name == QueueLimits || name == DatabaseMemory || name == DatabasePolicy
	if !hasRules || value != amends && !strings.HasPrefix(value, amends+" ") {
		return value
	}
	return cmp.Or(overlay(name, present, value[len(amends):]), Unset)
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
