package model

import (
	"cmp"
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/pickle"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Filter selects jobs. The zero value selects all.
type Filter struct {
	// Search is part of the ID, name or error, in any case. A job that has no name is also found
	// by its stored text.
	Search string `json:"search,omitempty"`
	Data   bool   `json:"in_data,omitempty"` // Search may also be part of the data or the result
	Group  string `json:"group,omitempty"`   // an [ErrorGroup]'s ID
	Due    bool   `json:"due,omitempty"`     // only jobs whose time has come, by this machine's clock
}

func (f Filter) Matches(e place.Element, j *Job) bool {
	if f.Due && (j.At == 0 || j.At-j.Slack > float64(time.Now().UnixMilli())/1000) {
		return false
	}
	if f.Group != "" && f.Group != groupID(errorPattern(j.Error)) {
		return false
	}
	search := strings.ToLower(f.Search)
	has := func(s string) bool { return strings.Contains(strings.ToLower(s), search) }
	return has(j.ID) || has(j.Name) || has(j.Error) || j.Name == "" && has(e.Text) || f.Data && inData(e, j, search)
}

// uuidStart matches a search that Celery would store without its hyphens.
var uuidStart = regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}[0-9a-f-]*$`)

// inData looks for a text in lower case in a job's data and result.
func inData(e place.Element, j *Job, search string) bool {
	isUUID := uuidStart.MatchString(search)
	has := func(s string) bool {
		s = strings.ToLower(s)
		return strings.Contains(s, search) || isUUID && strings.Contains(s, strings.ReplaceAll(search, "-", ""))
	}
	if found := inJSON(j.Data, has) || inJSON(j.Result, has); found || j.Data != nil {
		return found
	}
	stored := payload.Unpack(cmp.Or(j.Stored, e.Text), payload.MaxSearched)
	return has(j.Raw) || has(stored) || pickle.HasNumber(stored, has)
}

// inJSON reports whether a JSON text has something, as it is written or in one of its strings.
func inJSON(text json.RawMessage, has func(string) bool) bool {
	if found := has(string(text)); found || !slices.Contains(text, '\\') {
		return found
	}
	d := json.NewDecoder(strings.NewReader(string(text)))
	for d.UseNumber(); ; {
		token, err := d.Token()
		if s, _ := token.(string); err != nil || has(s) {
			return err == nil
		}
	}
}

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
func (q *Queue) Errors(ctx context.Context, conn wire.Conn, s State, cursor string) (ErrorGroups, error) {
	c := q.Open(ctx, conn)
	defer c.Leave()
	w, total, err := q.walk(c, s, cursor)
	if err != nil {
		return ErrorGroups{}, err
	}
	result, indexes := ErrorGroups{Groups: []ErrorGroup{}, Total: total}, map[string]int{}
	result.Next, result.Scanned, err = q.scan(w, s, place.MaxBatch, func(_ place.Element, j *Job) bool {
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
