package queues

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// An ErrorGroup stands for the jobs whose errors differ only in numbers and IDs.
type ErrorGroup struct {
	ID      string `json:"id"`    // for [Filter]
	Error   string `json:"error"` // the first line, with # for numbers and IDs; "" for no error
	Count   int64  `json:"count"`
	Example Job    `json:"example"` // the first in the order of [Page]
}

// ErrorGroups summarizes some of the jobs of a state. To get the totals, call again with Next
// until it is empty, and add up the groups by ID.
type ErrorGroups struct {
	Groups  []ErrorGroup `json:"groups"` // largest first
	Next    string       `json:"next"`
	Total   int64        `json:"total"`
	Scanned int64        `json:"scanned"`
}

// maxGroups limits the size of one call's result.
const maxGroups = 200

// Errors groups jobs by their error. It starts at a cursor, or at the first job if that is "".
func (q *Queue) Errors(ctx context.Context, conn Conn, s State, cursor string) (ErrorGroups, error) {
	c := q.open(ctx, conn)
	defer c.leave()
	w, total, err := q.walk(c, s, cursor)
	if err != nil {
		return ErrorGroups{}, err
	}
	result, indexes := ErrorGroups{Groups: []ErrorGroup{}, Total: total}, map[string]int{}
	result.Next, result.Scanned, err = q.scan(w, s, maxBatch, func(_ element, j *Job) bool {
		pattern := errorPattern(j.Error)
		i, seen := indexes[pattern]
		if !seen {
			if i = len(result.Groups); i == maxGroups {
				return false
			}
			indexes[pattern] = i
			example := *j
			if len(example.Data) > MaxRaw {
				example.Data = nil
			}
			result.Groups = append(result.Groups, ErrorGroup{ID: groupID(pattern), Error: pattern, Example: example})
		}
		result.Groups[i].Count++
		return true
	})
	slices.SortStableFunc(result.Groups, func(a, b ErrorGroup) int { return cmp.Compare(b.Count, a.Count) })
	return result, err
}

// variable matches what differs between errors of the same cause: UUIDs, hexadecimal IDs and
// numbers. The first alternative is a status code, which stays, because 404 and 503 are not the
// same cause.
var variable = regexp.MustCompile(`(?i)((?:http|status|code)[ :=]*\d{3}\b)|[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|\b0x[0-9a-f]+|\b[0-9a-f]{8,}\b|\d+`)

// maxPattern is how many bytes of an error decide its group.
const maxPattern = 300

func errorPattern(message string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(message), "\n")
	line = variable.ReplaceAllStringFunc(line[:min(len(line), 4*maxPattern)], func(match string) string {
		if start := strings.ToLower(match); strings.HasPrefix(start, "http") || strings.HasPrefix(start, "status") || strings.HasPrefix(start, "code") {
			return match
		}
		return "#"
	})
	return strings.ToValidUTF8(strings.TrimSpace(line[:min(len(line), maxPattern)]), "\ufffd")
}

func groupID(pattern string) string { return strconv.FormatUint(xxhash.Sum64String(pattern), 36) }
