package model

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/json/jsontext"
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
	found := inJSON(j.Data, has) || inJSON(j.Result, has) || inFormattedJSON(j.Data, search) || inFormattedJSON(j.Result, search)
	if found || j.Data != nil {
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

// inFormattedJSON reports whether a search is a piece of a JSON text as it may be displayed: with other white space,
// and without needless escapes.
func inFormattedJSON(text json.RawMessage, search string) bool {
	if !strings.ContainsAny(search, `":,[{`) {
		return false
	}
	value := jsontext.Value(slices.Clone(text))
	if value.Format(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)) != nil {
		return false
	}
	return strings.Contains(withoutSpace(strings.ToLower(string(value))), withoutSpace(search))
}

func withoutSpace(s string) string { return strings.Join(strings.Fields(s), "") }

// An ErrorGroup stands for the jobs whose errors differ only in IDs, and in numbers other than status codes.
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

func groupID(pattern string) string { return strconv.FormatUint(xxhash.Sum64String(pattern), 36) }
