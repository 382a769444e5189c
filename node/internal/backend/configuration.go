package backend

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// A Configuration stands for those of a node's configured settings that must be the same on all nodes. It has a name and a
// hash of the value for each. Versions that do not say have "".
type Configuration string

// ConfigurationOf returns the Configuration for values by their names.
func ConfigurationOf(settings map[string]string) Configuration {
	words := []string{"configured"}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		words = append(words, fmt.Sprintf("%s=%x", name, xxhash.Sum64String(settings[name])))
	}
	return Configuration(strings.Join(words, " "))
}

func (c Configuration) hashes() map[string]string {
	hashes := map[string]string{}
	for word := range strings.FieldsSeq(string(c)) {
		if name, hash, found := strings.Cut(word, "="); found {
			hashes[name] = hash
		}
	}
	return hashes
}

// Agrees reports whether another node has the same value for a setting, or none like this one. A version that does not say agrees.
func (c Configuration) Agrees(other Configuration, setting string) bool {
	return other == "" || c.hashes()[setting] == other.hashes()[setting]
}

// differingSettings returns a problem for each setting that the members are configured differently for.
func differingSettings(members []Member) (found []Problem) {
	names := map[string]string{}
	for _, m := range members {
		maps.Copy(names, m.Configuration.hashes())
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		camps := map[string][]string{}
		for _, m := range members {
			if m.Alive && m.Configuration != "" {
				hash := m.Configuration.hashes()[name]
				camps[hash] = append(camps[hash], m.Name)
			}
		}
		var lists []string
		for _, camp := range camps {
			lists = append(lists, "("+strings.Join(camp, ", ")+")")
		}
		if slices.Sort(lists); len(lists) > 1 {
			found = append(found, Problem{CheckSettings, false, fmt.Sprintf("the configuration of %s differs between %s", name, strings.Join(lists, " and ")),
				"give all nodes the same, and restart those that have changed; a new value applies once the leader and a majority have it, and CONFIG GET " + name + " shows the present one"})
		}
	}
	return found
}
