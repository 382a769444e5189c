package notify

import (
	"errors"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/level"
)

// Events are the classes of notifications and the channels for them.
type Events uint32

const (
	Generic Events = 1 << iota
	String
	List
	Set
	Hash
	ZSet
	Expired
	Evicted
	Stream
	module // never sent: there are no modules
	array  // never sent: there are no arrays
	New
	Overwritten
	TypeChanged
	Miss
	toKeyspace
	toKeyevent
	toSubkeyspace
	toSubkeyevent
	ToSubkeyspaceItem
	toSubkeyspaceEvent

	all       = array<<1 - 1
	toSubkeys = toSubkeyspace | toSubkeyevent | ToSubkeyspaceItem | toSubkeyspaceEvent

	// newer are unknown below level 4. An A is valid at all levels.
	newer = array | Overwritten | TypeChanged | toSubkeys
)

// eventFlags are the letters of notify-keyspace-events, in the order in which Redis shows
// them.
var eventFlags = []struct {
	flag   Events
	letter byte
}{
	{Generic, 'g'}, {String, '$'}, {List, 'l'}, {Set, 's'},
	{Hash, 'h'}, {ZSet, 'z'}, {Expired, 'x'}, {Evicted, 'e'},
	{Stream, 't'}, {module, 'd'}, {array, 'a'},
	{New, 'n'}, {Overwritten, 'o'}, {TypeChanged, 'c'},
	{toKeyspace, 'K'}, {toKeyevent, 'E'}, {Miss, 'm'},
	{toSubkeyspace, 'S'}, {toSubkeyevent, 'T'}, {ToSubkeyspaceItem, 'I'}, {toSubkeyspaceEvent, 'V'},
}

// Parse reads letters. Without a channel the result is 0.
func Parse(text string) (Events, bool) {
	flags, ok := eventsOf(text)
	if flags&(toKeyspace|toKeyevent|toSubkeys) == 0 {
		flags = 0
	}
	return flags, ok
}

// eventsOf reads letters. An A stands for all classes but n, o, c and m, as in Redis.
func eventsOf(text string) (flags Events, ok bool) {
next:
	for i := range len(text) {
		if text[i] == 'A' {
			flags |= all
			continue
		}
		for _, f := range eventFlags {
			if f.letter == text[i] {
				flags |= f.flag
				continue next
			}
		}
		return 0, false
	}
	return flags, true
}

// Canonical returns letters in the canonical form that Redis shows.
func Canonical(text string) (string, error) {
	flags, ok := eventsOf(text)
	if !ok {
		return "", errLetter
	}
	var shown strings.Builder
	if flags&all == all {
		shown.WriteByte('A')
		flags &^= all
	}
	for _, f := range eventFlags {
		if flags&f.flag != 0 {
			shown.WriteByte(f.letter)
		}
	}
	return shown.String(), nil
}

// Needs returns the feature without which some of the letters are unknown, or nil.
func Needs(text string) *level.Feature {
	if flags, _ := eventsOf(strings.ReplaceAll(text, "A", "")); flags&newer != 0 {
		return level.NewerEvents
	}
	return nil
}

//lint:ignore ST1005 the text is Redis's
var errLetter = errors.New("Invalid event class character. Use 'Ag$lshzxeKEtmdnocaSTIV'.")

// NamesFields reports whether events of hashes name their fields.
func (e Events) NamesFields() bool { return e&toSubkeys != 0 && e&Hash != 0 }

// Pushed returns the event of a push to one end of a list.
func Pushed(front bool) string {
	if front {
		return "lpush"
	}
	return "rpush"
}

// Popped returns the event of a pop from one end of a list.
func Popped(front bool) string {
	if front {
		return "lpop"
	}
	return "rpop"
}
