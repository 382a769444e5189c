package settings

import (
	"errors"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/glob"
)

// A dropped is the setting undelivered-pops: "return" or "drop", then exceptions, to which the
// opposite applies: key:PATTERN or user:NAME.
type dropped struct {
	all   bool
	keys  []string
	users []string
}

func readDropped(text string) (d dropped, err error) {
	words := strings.Fields(text)
	if len(words) == 0 {
		return d, nil
	}
	switch d.all = strings.EqualFold(words[0], "drop"); {
	case !d.all && !strings.EqualFold(words[0], "return"):
		return d, errDropped
	}
	for _, word := range words[1:] {
		switch kind, name, _ := strings.Cut(word, ":"); {
		case kind == "key" && name != "":
			d.keys = append(d.keys, name)
		case kind == "user" && name != "":
			d.users = append(d.users, name)
		default:
			return d, errDropped
		}
	}
	return d, nil
}

var errDropped = errors.New("argument must be 'return' or 'drop', and then key:PATTERN or user:NAME for each exception")

func parseDropped(text string) (string, error) {
	d, err := readDropped(text)
	if err != nil || strings.TrimSpace(text) == "" {
		return "", errDropped
	}
	words := []string{"return"}
	if d.all {
		words[0] = "drop"
	}
	return strings.Join(append(words, strings.Fields(text)[1:]...), " "), nil
}

// maxDropWork bounds the steps of comparing a key with a pattern of undelivered-pops.
const maxDropWork = 10_000

// ReturnsAll reports whether undelivered elements return to any key, whoever popped them.
func (s *Settings) ReturnsAll() bool {
	return !s.drops.all && len(s.drops.keys)+len(s.drops.users) == 0
}

// Returns reports whether what a user pops from one of these keys returns if it was not
// delivered.
func (s *Settings) Returns(user string, keys [][]byte) bool {
	d := &s.drops
	if slices.Contains(d.users, user) {
		return d.all
	}
	for _, pattern := range d.keys {
		for _, key := range keys {
			if ok, _ := glob.Count(pattern, string(key), maxDropWork); ok {
				return d.all
			}
		}
	}
	return !d.all
}
