package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/internal/keyspace"
)

// PausedKeys is the setting with the keys from which pops take nothing, from level 6 on. Its words are a database,
// a colon and a key in hexadecimal.
const PausedKeys = "paused-keys"

// MaxPaused is how many keys can be paused.
const MaxPaused = 1024

// paused has a set of keys for each database. It is nil if none is paused.
type paused map[int]map[string]bool

func readPaused(text string) (p paused) {
	for word := range strings.FieldsSeq(text) {
		var db int
		var key []byte
		if _, err := fmt.Sscanf(word, "%d:%x", &db, &key); err != nil || db < 0 || db >= keyspace.Databases {
			continue
		}
		if p == nil {
			p = paused{}
		}
		if p[db] == nil {
			p[db] = map[string]bool{}
		}
		p[db][string(key)] = true
	}
	return p
}

// Paused reports whether pops take nothing from a key.
func (s *Settings) Paused(db int, key []byte) bool {
	return s.paused != nil && s.paused[db][string(key)]
}

// PausedBytes returns the size of the setting PausedKeys.
func (s *Settings) PausedBytes() int { return len(s.values[PausedKeys]) }

// WithPaused returns settings in which some keys, none of them empty, are paused or not. It reports false if too many would be.
func WithPaused(s *Settings, db int, keys [][]byte, pause bool) (_ *Settings, ok bool) {
	words := map[string]bool{}
	for word := range strings.FieldsSeq(s.values[PausedKeys]) {
		words[word] = true
	}
	for _, key := range keys {
		if word := fmt.Sprintf("%d:%x", db, key); pause {
			words[word] = true
		} else {
			delete(words, word)
		}
	}
	if len(words) > MaxPaused {
		return s, false
	}
	text := cmp.Or(strings.Join(slices.Sorted(maps.Keys(words)), " "), Unset)
	return With(s, [][]byte{[]byte(PausedKeys), []byte(text)}), true
}
