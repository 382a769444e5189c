package catalog

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/libraries"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
	"github.com/trivetdb/trivet/resp"
)

// A Question to an index has the options of QUEUE LIST. It asks for a page, or about a name.
type Question struct {
	ListQuery
	about    bool
	InDB     int
	name     string // or the key of a list or stream
	similar  bool   // also return queues whose names resemble it
	anywhere bool   // in all databases, instead of InDB
}

func (q Question) options() []any {
	switch {
	case q.anywhere:
		return []any{"FIND", q.name}
	case q.similar:
		return []any{"DB", q.InDB, "LIKE", q.name}
	case q.about:
		return []any{"DB", q.InDB, "NAME", q.name}
	case q.DB != nil:
		return []any{"DB", *q.DB, "CURSOR", q.Cursor, "COUNT", q.Count, "SEARCH", q.Search}
	}
	return []any{"CURSOR", q.Cursor, "COUNT", q.Count, "SEARCH", q.Search}
}

func parseQuestion(options []string) (q Question, ok bool) {
	var err error
	for ; len(options) >= 2 && err == nil; options = options[2:] {
		switch option, value := strings.ToUpper(options[0]), options[1]; option {
		case "DB":
			q.InDB, err = strconv.Atoi(value)
			q.DB = new(q.InDB)
		case "NAME", "LIKE":
			q.about, q.name, q.similar = true, value, option == "LIKE"
		case "FIND":
			q.about, q.name, q.anywhere = true, value, true
		case "CURSOR":
			q.Cursor = value
		case "COUNT":
			q.Count, err = strconv.Atoi(value)
		case "SEARCH":
			q.Search = value
		default:
			return q, false
		}
	}
	return q, len(options) == 0 && err == nil && q.Check() == nil
}

// An answer has the entries that a question has found.
type answer struct {
	Found     []model.Finding
	Next, Cut string
}

func (v *visit) answer(q Question) (a answer) {
	var found []model.Entry
	switch {
	case q.anywhere:
		for _, db := range slices.Sorted(maps.Keys(v.used)) {
			found = append(found, v.about(About(db, q.name))...)
		}
	case q.about:
		found = v.about(q)
	default:
		found, a.Next = v.page(q.ListQuery)
		a.Cut = v.cut()
	}
	for _, e := range found {
		a.Found = append(a.Found, model.Finding{Entry: e, Alone: e.Lib.Shared != nil && !e.IsAll() && v.family(e) == 1})
	}
	return a
}

func (v *visit) page(q ListQuery) (found []model.Entry, next string) {
	first, search := start, strings.Fields(strings.ToLower(q.Search))
	if q.Cursor != "" {
		first, _ = libraries.ParseID(q.Cursor)
	}
	for e := range v.from(first) {
		if q.DB != nil && e.DB != *q.DB || !hasWords(e, search) || !v.listed(e) {
			continue
		}
		if len(found) == min(cmp.Or(q.Count, MaxListed), MaxListed) {
			return found, e.ID()
		}
		found = append(found, e)
	}
	return found, ""
}

// hasWords reports whether each of some words in lower case is part of an entry's library or name.
func hasWords(e model.Entry, words []string) bool {
	return !slices.ContainsFunc(words, func(word string) bool {
		return !strings.Contains(e.Lib.Name, word) && !strings.Contains(strings.ToLower(e.Name), word)
	})
}

// about returns the queues that have a name, or own a key of that name. It reads their keys, whatever the index has.
func (v *visit) about(q Question) (found []model.Entry) {
	seen := map[string]bool{}
	consider := func(e model.Entry) {
		if known, ok := v.entries.Get(e); ok {
			e = known
		}
		// Sidekiq can schedule jobs for queues that it has not listed yet, so even one queue needs All.
		if !seen[e.ID()] && e.Name != "" && (v.listed(e) || e.IsAll() && e.Lib.QueueOf != nil && v.family(e) == 1) {
			found, seen[e.ID()] = append(found, e), true
		}
	}
	for _, l := range libraries.All {
		for _, e := range l.Guess(q.name) {
			e.Lib, e.DB = l, q.InDB
			if !e.Plain() || !slices.ContainsFunc(found, func(k model.Entry) bool { return libraries.Owns(k, e) }) {
				consider(e)
			}
		}
	}
	if q.similar {
		for _, e := range v.similar(q.name) {
			consider(e)
		}
	}
	slices.SortStableFunc(found, func(a, b model.Entry) int { return cmp.Compare(a.Lib.Name, b.Lib.Name) })
	return found
}

// similar returns some entries whose names resemble one, or whose namespaces it is in.
func (v *visit) similar(name string) []model.Entry {
	const mostSimilar = 10
	var byTypos [maxTypos + 2][]model.Entry
	var neighbors []model.Entry
	counts := map[model.QueueID]int{}
	for e := range v.from(start) {
		if v.hides(e.DB) {
			continue
		}
		if id := (model.QueueID{DB: e.DB, Library: e.Lib.Name, Name: e.Namespace}); e.Namespace != "" && strings.HasPrefix(name, e.Namespace) && counts[id] < mostSimilar {
			neighbors, counts[id] = append(neighbors, e), counts[id]+1
		}
		if typos := min(nameDistance(name, e.Name), maxTypos+1); len(byTypos[typos]) < mostSimilar {
			byTypos[typos] = append(byTypos[typos], e)
		}
	}
	return append(slices.Concat(byTypos[:maxTypos+1]...), neighbors...)
}

// Queues returns what was found, without numbers.
func (a answer) Queues() []model.Queue {
	all := make([]model.Queue, len(a.Found))
	for i, f := range a.Found {
		if all[i] = f.Queue(); f.Alone {
			maps.Copy(all[i].Places, all[i].Shared)
		}
		if base, dead := strings.CutSuffix(f.Name, plain.DeadSuffix); dead && f.Lib == plain.List &&
			slices.ContainsFunc(a.Found, func(k model.Finding) bool { return k.Lib == plain.Leased && k.DB == f.DB && k.Name == base }) {
			all[i].Places = map[model.State]place.Place{model.Waiting: plain.DeadLetters(f.Name)}
		}
	}
	return all
}

func (a answer) encode() resp.Value {
	rows := make([]resp.Value, len(a.Found))
	for i, f := range a.Found {
		rows[i] = f.Row()
	}
	return resp.List(resp.Str(a.Next), resp.Str(a.Cut), resp.List(rows...))
}

// decodeAnswer reports false for a reply that this version cannot use, such as one with a newer library.
func decodeAnswer(reply []any) (a answer, ok bool) {
	if len(reply) < 3 {
		return a, false
	}
	a.Next, a.Cut = wire.Text(reply[0]), wire.Text(reply[1])
	rows, _ := reply[2].([]any)
	for _, row := range rows {
		f, library := model.ParseRow(row)
		f.Lib = libraries.Called(library)
		if f.Lib == nil {
			return a, false
		}
		a.Found = append(a.Found, f)
	}
	return a, true
}

// MaxListed is the most queues in one Listing.
const MaxListed = 2500

// A ListQuery asks for a page of queues.
type ListQuery struct {
	Search string // words that are part of the library or the name, in any case and order
	Cursor string // the previous page's Next, or "" for the first page
	Count  int    // 2500 by default, and at most
	DB     *int   // nil for all
}

func (q ListQuery) Check() error {
	if _, ok := libraries.ParseID(q.Cursor); !ok && q.Cursor != "" {
		return message.Errorf(message.ErrInvalid, "invalid cursor: use the one that the previous page returned")
	}
	if q.DB != nil && (*q.DB < 0 || *q.DB >= wire.MaxDatabases) {
		return message.Errorf(message.ErrInvalid, "there is no database %d", *q.DB)
	}
	if q.Count < 0 {
		return message.Errorf(message.ErrInvalid, "the count cannot be negative")
	}
	return nil
}

func About(db int, name string) Question { return Question{about: true, InDB: db, name: name} }

// Anywhere is About for all databases.
func Anywhere(name string) Question { return Question{about: true, name: name, anywhere: true} }

func Like(db int, name string) Question {
	return Question{about: true, InDB: db, name: name, similar: true}
}
