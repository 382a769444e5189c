package settings

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
)

const maxMemory = "maxmemory"

// DiskFull is the setting that says that the cluster is out of disk space. The leader sets and
// removes it, from level 4 on.
const DiskFull = "disk-full"

// Settings of a cluster that takes the place of a Redis under Sentinel, from level 5 on.
const (
	SentinelName  = "sentinel-name"  // the group's name, under which Sentinel clients find the cluster
	SentinelSaved = "sentinel-saved" // what trivet cutover needs to give the group back to its Sentinels
)

// Archived is the setting with the newest moment that the cluster's archive can restore, in Unix seconds.
const Archived = "archived-until"

// ArchiveGap is the setting with the time when the archiver last found a gap, in Unix seconds.
const ArchiveGap = "archive-gap"

// Policy is the setting that says what happens at a limit on memory. From level 5 on it may be VolatileTTL.
const Policy, VolatileTTL = "maxmemory-policy", "volatile-ttl"

// Unset is the value that removes a setting, so that the node's flag or the default
// applies again.
const Unset = "default"

// ErrUnknown says that a setting does not exist or cannot be changed.
var ErrUnknown = errors.New("unknown setting")

// Settings are the values of CONFIG SET, the same on all nodes. They are immutable: a
// change makes new ones.
type Settings struct {
	values    map[string]string
	effective map[string]string // with those of the configuration where CONFIG SET has none
	memory    uint64            // maxmemory in bytes, 0 for no limit
	notify    notify.Events
	drops     dropped
	work      Work

	diskFull  bool             // see DiskFull
	evicts    bool             // Policy is VolatileTTL
	workers   map[string]int64 // see WorkerHosts
	queues    []QueueLimit
	layouts   layouts
	paused    paused
	databases databases
}

// None are the settings with nothing set.
var None = &Settings{work: workLimitsOf(nil), layouts: readLayouts("")}

// Limits of the lengths of logs that a node keeps in memory. Older versions accepted larger
// values, which count as these.
const (
	MaxSlow   = 10_000 // slowlog-max-len: an entry has up to 5 KB
	MaxDenied = 1_000  // acllog-max-len: the same
)

// Get returns a setting's value in canonical form, and whether CONFIG SET or the configuration gives one.
func (s *Settings) Get(name string) (value string, ok bool) {
	value, ok = s.effective[name]
	return value, ok
}

// Int returns the value of an integer setting, or otherwise if it is not set.
func (s *Settings) Int(name string, otherwise int64) int64 {
	if n, ok := num.Parse([]byte(s.effective[name])); ok {
		return n
	}
	return otherwise
}

// MaxMemory returns the limit of the data in bytes, 0 for none.
func (s *Settings) MaxMemory() uint64 { return s.memory }

// Misses reports whether missing keys are notified.
func (s *Settings) Misses() bool { return s.notify&notify.Miss != 0 }

// removes reports whether a value is Unset. In WorkerUsers that word names a user, so the empty list stands for it.
func removes(name, value string) bool {
	if name == WorkerUsers {
		return value == ""
	}
	return value == Unset
}

// With returns a copy with pairs of names and values added or replaced.
func With(s *Settings, pairs [][]byte) *Settings {
	values := map[string]string{}
	maps.Copy(values, s.values)
	for i := 0; i+1 < len(pairs); i += 2 {
		name, value := string(pairs[i]), string(pairs[i+1])
		value = amend(name, values[name], value)
		if name == Databases && furtherDatabases(value) <= furtherDatabases(values[name]) {
			continue
		}
		if removes(name, value) {
			delete(values, name)
		} else {
			values[name] = value
		}
	}
	return newSettings(values)
}

// newSettings parses the settings that the state itself uses. It ignores a value that this
// version cannot read, but keeps it for newer ones.
func newSettings(values map[string]string) *Settings {
	if len(values) == 0 {
		return None
	}
	s := &Settings{values: values, effective: layered(values)}
	values = s.effective
	s.queues = ReadQueueLimits(values[QueueLimits])
	s.work = workLimitsOf(values)
	s.databases = readDatabases(values)
	s.memory, _ = ParseBytes(values[maxMemory])
	_, s.diskFull = values[DiskFull]
	s.evicts = values[Policy] == VolatileTTL
	s.workers = readWorkers(values[WorkerHosts])
	s.layouts = readLayouts(values[KeyLayouts])
	s.paused = readPaused(values[PausedKeys])
	s.notify, _ = notify.Parse(values["notify-keyspace-events"])
	s.drops, _ = readDropped(values["undelivered-pops"])
	return s
}

// BufferLimits returns client-output-buffer-limit for the two limits that trivet has: the
// bytes that may be buffered for a normal client and for a subscriber. Replicas are not
// clients here.
func BufferLimits(normal, pubsub uint64) string {
	return fmt.Sprintf("normal %d 0 0 slave 0 0 0 pubsub %d 0 0", normal, pubsub)
}

// BufferLimits returns how many bytes may be buffered for a normal client and for a
// subscriber. The arguments are the defaults.
func (s *Settings) BufferLimits(normal, pubsub uint64) (uint64, uint64) {
	words := strings.Fields(s.effective["client-output-buffer-limit"])
	limit := func(class string, otherwise uint64) uint64 {
		if i := slices.Index(words, class); i >= 0 && i+1 < len(words) {
			if n, ok := ParseBytes(words[i+1]); ok {
				return n
			}
		}
		return otherwise
	}
	return limit("normal", normal), limit("pubsub", pubsub)
}

// Empty reports whether nothing is set.
func Empty(s *Settings) bool { return len(s.values) == 0 }

// Encode writes settings that are not empty.
func Encode(e *value.Encoder, s *Settings) {
	values := s.values
	e.Uvarint(uint64(len(values)))
	for _, name := range slices.Sorted(maps.Keys(values)) {
		e.String(name)
		e.String(values[name])
	}
}

// Decode reads what Encode wrote. Before are the settings so far, which must be empty.
func Decode(d *value.Decoder, before *Settings) *Settings {
	values, last := map[string]string{}, ""
	n := d.Uvarint()
	all := n
	if n == 0 || !Empty(before) {
		d.Fail("list of settings that is empty or comes twice")
	}
	for ; n > 0 && d.Err == nil; n-- {
		name := d.String()
		if value := d.String(); n < all && name <= last || removes(name, value) {
			d.Fail("list of settings that is out of order")
		} else {
			values[name] = value
		}
		last = name
	}
	return newSettings(values)
}

// MayBeCold reports whether so many bytes of data are too many for the smallest member's memory. Strings
// that are taken from the state may then be copies.
func (s *Settings) MayBeCold(data int64) bool {
	return s.work.NodeMemory > 0 && data > int64(s.work.NodeMemory/keyspace.ResidentShare)
}

// isShared reports whether a standby gets a setting from its primary.
func isShared(name string) bool {
	switch name {
	case maxMemory, "maxmemory-clients", "work-memory", "maxclients", "protected-mode", SentinelName, SentinelSaved:
		return false
	}
	return slices.ContainsFunc(knownSettings, func(s setting) bool { return s.name == name })
}

// Shared returns those pairs of names and values that are shared.
func Shared(pairs [][]byte) (shared [][]byte) {
	for ; len(pairs) > 1; pairs = pairs[2:] {
		if isShared(string(pairs[0])) {
			shared = append(shared, pairs[:2]...)
		}
	}
	return shared
}

// ForStandby returns the shared settings of a primary, with the standby's own for the rest.
func ForStandby(own, primary *Settings) *Settings {
	values := map[string]string{}
	maps.Copy(values, own.values)
	maps.DeleteFunc(values, func(name, _ string) bool { return isShared(name) })
	for name, text := range primary.values {
		if isShared(name) {
			values[name] = text
		}
	}
	return newSettings(values)
}

// ofCluster are the settings that no backup has and no restore changes, so that a restore silences no alert and starts no worker.
var ofCluster = []string{Archived, ArchiveGap, PausedKeys}

// ForBackup returns the settings without those that belong to the cluster.
func ForBackup(s *Settings) *Settings {
	for _, name := range ofCluster {
		s = With(s, [][]byte{[]byte(name), []byte(Unset)})
	}
	return s
}

// KeepOwn returns restored settings with those that belong to the cluster, and with no fewer databases.
func KeepOwn(own, restored *Settings) *Settings {
	for _, name := range append([]string{Databases}, ofCluster...) {
		if value, ok := own.Get(name); ok {
			restored = With(restored, [][]byte{[]byte(name), []byte(value)})
		}
	}
	return restored
}

// Changes lists the settings that differ, as name=value. It leaves out what the nodes record about their machines.
func Changes(before, after *Settings) (changes []string) {
	compare := func(name string) {
		was, wasSet := before.values[name]
		switch now, set := after.values[name]; {
		case now == was && set == wasSet:
		case set:
			changes = append(changes, name+"="+now)
		default:
			changes = append(changes, name+"="+Unset)
		}
	}
	for _, s := range knownSettings {
		compare(s.name)
	}
	for _, s := range knownSettings {
		compare(s.name + configuredSuffix)
	}
	return changes
}

// EventsOf returns the setting notify-keyspace-events.
func EventsOf(s *Settings) notify.Events { return s.notify }

// WorkOf returns the limits of a request.
func WorkOf(s *Settings) *Work { return &s.work }

// NodeMemoryOf returns the memory of the smallest member in bytes, or 0 if that is not known.
func NodeMemoryOf(s *Settings) int { return s.work.NodeMemory }

// IsDiskFull reports whether DiskFull is set.
func IsDiskFull(s *Settings) bool { return s.diskFull }

// Evicts reports whether Policy is VolatileTTL.
func Evicts(s *Settings) bool { return s.evicts }
