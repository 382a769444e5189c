package settings

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
)

// DefaultWorkLimit is the default of the setting work-limit, in steps. It is enough for what Redis
// does in ten seconds.
const DefaultWorkLimit = 10_000_000_000

// MaxWorkLimit bounds work-limit and work-memory, so that sums of them cannot overflow.
const MaxWorkLimit = 1_000_000_000_000_000

// NodeMemory is the setting with the memory of the cluster's smallest member, in bytes. The leader
// keeps it up to date. What a request may hold follows from it, unless work-memory is set.
const NodeMemory = "node-memory"

// Work are the settings that limit a request, from level 4 on.
type Work struct {
	Steps      int            // of everybody
	users      map[string]int // steps of those with another limit
	Memory     int            // bytes; 0 derives them from NodeMemory
	NodeMemory int            // bytes; 0 if not known
}

// workLimitsOf reads the settings. A value that it cannot read counts as not set.
func workLimitsOf(values map[string]string) Work {
	w, err := readWorkLimit(values["work-limit"])
	if err != nil {
		w = Work{Steps: DefaultWorkLimit}
	}
	memory, _ := ParseBytes(values["work-memory"])
	nodeMemory, _ := ParseBytes(values[NodeMemory])
	w.Memory, w.NodeMemory = int(min(memory, MaxWorkLimit)), int(min(nodeMemory, MaxWorkLimit))
	return w
}

// WorkLimit returns a user's own limit of steps, or 0 if the user has that of everybody.
func (s *Settings) WorkLimit(user string) int { return s.work.users[user] }

var errWorkLimitSyntax = errors.New("argument must be a number of steps, and then user:NAME=STEPS for each user with another limit")

// readWorkLimit reads the setting work-limit. The limit for everybody may be left out.
func readWorkLimit(text string) (w Work, err error) {
	w.Steps = DefaultWorkLimit
	words := strings.Fields(text)
	if len(words) == 0 {
		return w, errWorkLimitSyntax
	}
	if !strings.HasPrefix(words[0], "user:") {
		if w.Steps, err = stepsOf(words[0]); err != nil {
			return w, err
		}
		words = words[1:]
	}
	w.users = map[string]int{}
	for _, word := range words {
		rest, ok := strings.CutPrefix(word, "user:")
		at := strings.LastIndexByte(rest, '=')
		if !ok || at <= 0 {
			return w, errWorkLimitSyntax
		}
		if w.users[rest[:at]], err = stepsOf(rest[at+1:]); err != nil {
			return w, err
		}
	}
	return w, nil
}

// stepsOf reads a number of steps, which may end in k, m or g.
func stepsOf(text string) (int, error) {
	switch n, ok := ParseBytes(text); {
	case !ok || strings.HasSuffix(strings.ToLower(text), "b"):
		return 0, errWorkLimitSyntax
	case n < cost.Limit || n > MaxWorkLimit:
		return 0, fmt.Errorf("a number of steps must be between %d and %d inclusive", cost.Limit, MaxWorkLimit)
	default:
		return int(n), nil
	}
}

func parseWorkLimit(text string) (string, error) {
	w, err := readWorkLimit(text)
	if err != nil {
		return "", err
	}
	words := []string{strconv.Itoa(w.Steps)}
	for _, name := range slices.Sorted(maps.Keys(w.users)) {
		words = append(words, "user:"+name+"="+strconv.Itoa(w.users[name]))
	}
	return strings.Join(words, " "), nil
}
