package settings

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/layout"
)

// QueueLimits is the setting with the limits of queues, from level 5 on. CONFIG SET overrides the configuration
// rule by rule. A value has words such as mail=1000 or bull:*=0/64mb. If the first word is a plus sign,
// the others change the present value, and mail= removes a rule.
const QueueLimits = "queue-limits"

const (
	// MaxQueueLimits is how many rules each layer of that setting may have.
	MaxQueueLimits = 256
	// MaxQueueName is the bytes of the longest pattern, and of the longest key that has a limit.
	MaxQueueName = 512

	amends   = "+"
	maxLimit = 1 << 50
)

// A QueueLimit bounds each of the queues that match a pattern. 0 means any number.
type QueueLimit struct {
	Pattern     string
	Jobs, Bytes int
	Wild        bool // the pattern has a star
	Single      bool // the pattern is a layout.LimitName, which has that meaning from level 6 on
}

func (l QueueLimit) String() string {
	if l.Bytes == 0 {
		return fmt.Sprintf("%s=%d", l.Pattern, l.Jobs)
	}
	return fmt.Sprintf("%s=%d/%d", l.Pattern, l.Jobs, l.Bytes)
}

func parseQueueLimit(word string) (l QueueLimit, removes bool, _ error) {
	at := strings.LastIndexByte(word, '=')
	if at < 1 || at > MaxQueueName {
		return l, false, fmt.Errorf("%.80q is not QUEUE=JOBS or QUEUE=JOBS/SIZE, with a name of up to %d bytes", word, MaxQueueName)
	}
	l = QueueLimit{Pattern: word[:at], Wild: strings.Contains(word[:at], "*"), Single: layout.IsLimitName(word[:at])}
	if at == len(word)-1 {
		return l, true, nil
	}
	count, size, sized := strings.Cut(word[at+1:], "/")
	jobs, err := strconv.ParseUint(count, 10, 64)
	bytes, ok := ParseBytes(size)
	if err != nil || sized && !ok || max(jobs, bytes) > maxLimit || strings.Contains(l.Pattern, ",") && strings.Contains(l.Pattern, "=") {
		return l, false, fmt.Errorf("%.80q needs a whole number of jobs, and may have a size, as in mail=1000/64mb; spaces separate limits", word)
	}
	l.Jobs, l.Bytes = int(jobs), int(bytes)
	return l, false, nil
}

func parseQueueLimits(text string) (string, error) {
	words := strings.Fields(text)
	if len(words) > MaxQueueLimits {
		return "", fmt.Errorf("there can be at most %d limits; use patterns", MaxQueueLimits)
	}
	if len(words) > 0 && words[0] != amends && strings.HasPrefix(words[0], amends) { // it would replace all limits
		return "", errors.New(`put a space after the plus sign, as in "+ mail=1000"`)
	}
	for i, word := range words {
		if _, _, err := parseQueueLimit(word); err != nil && (i > 0 || word != amends) {
			return "", err
		}
	}
	if len(words) > 0 && words[0] == amends {
		return strings.Join(words, " "), nil
	}
	return FormatQueueLimits(ReadQueueLimits(text)), nil
}

// ReadQueueLimits returns the rules of a value in the order of their precedence: names first, then the longest pattern.
func ReadQueueLimits(text string) []QueueLimit {
	rules := map[string]QueueLimit{}
	for word := range strings.FieldsSeq(text) {
		if l, removes, err := parseQueueLimit(word); removes {
			delete(rules, l.Pattern)
		} else if err == nil {
			rules[l.Pattern] = l
		}
	}
	rank := func(l QueueLimit) int {
		if l.Wild {
			return len(l.Pattern)
		}
		return MaxQueueName + 1
	}
	return slices.SortedFunc(maps.Values(rules), func(a, b QueueLimit) int { return cmp.Or(rank(b)-rank(a), cmp.Compare(a.Pattern, b.Pattern)) })
}

// FormatQueueLimits is the inverse of ReadQueueLimits.
func FormatQueueLimits(rules []QueueLimit) string {
	words := make([]string, len(rules))
	for i, l := range rules {
		words[i] = l.String()
	}
	return strings.Join(words, " ")
}

// QueueLimits returns the rules of both layers, in the order of their precedence. They must not be changed.
func (s *Settings) QueueLimits() []QueueLimit { return s.queues }

// HasTooManyQueueLimits reports whether changes have added up to more than MaxQueueLimits.
func HasTooManyQueueLimits(s *Settings) bool {
	return strings.Count(s.values[QueueLimits], " ") >= MaxQueueLimits
}
