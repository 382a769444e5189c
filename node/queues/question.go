package queues

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/resp"
)

// A question to an index has the options of QUEUE LIST. It asks for a page, or about a name.
type question struct {
	ListQuery
	about   bool
	db      int
	name    string // or the key of a list or stream
	similar bool   // also return queues whose names resemble it
}

func (q question) options() []any {
	switch {
	case q.similar:
		return []any{"DB", q.db, "LIKE", q.name}
	case q.about:
		return []any{"DB", q.db, "NAME", q.name}
	case q.DB != nil:
		return []any{"DB", *q.DB, "CURSOR", q.Cursor, "COUNT", q.Count, "SEARCH", q.Search}
	}
	return []any{"CURSOR", q.Cursor, "COUNT", q.Count, "SEARCH", q.Search}
}

func parseQuestion(options []string) (q question, ok bool) {
	var err error
	for ; len(options) >= 2 && err == nil; options = options[2:] {
		switch option, value := strings.ToUpper(options[0]), options[1]; option {
		case "DB":
			q.db, err = strconv.Atoi(value)
			q.DB = new(q.db)
		case "NAME", "LIKE":
			q.about, q.name, q.similar = true, value, option == "LIKE"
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
	return q, len(options) == 0 && err == nil && q.check() == nil
}

// An answer has the entries that a question has found.
type answer struct {
	found     []finding
	next, cut string
}

type finding struct {
	entry
	alone bool // no other queue shares its library's places
}

func (v *visit) answer(q question) (a answer) {
	var found []entry
	if q.about {
		found = v.about(q)
	} else {
		found, a.next = v.page(q.ListQuery)
		a.cut = v.cut()
	}
	for _, e := range found {
		a.found = append(a.found, finding{e, e.library.shared != nil && !e.isAll() && v.family(e) == 1})
	}
	return a
}

func (v *visit) page(q ListQuery) (found []entry, next string) {
	first, search := start, strings.ToLower(q.Search)
	if q.Cursor != "" {
		first, _ = parseID(q.Cursor)
	}
	for e := range v.from(first) {
		if q.DB != nil && e.db != *q.DB || search != "" && !strings.Contains(strings.ToLower(e.library.name+" "+e.name), search) || !v.listed(e) {
			continue
		}
		if len(found) == min(cmp.Or(q.Count, maxListed), maxListed) {
			return found, e.id()
		}
		found = append(found, e)
	}
	return found, ""
}

// about returns the queues that have a name, or own a key of that name. It reads their keys, whatever the index has.
func (v *visit) about(q question) (found []entry) {
	seen := map[string]bool{}
	consider := func(e entry) {
		if known, ok := v.entries.Get(e); ok {
			e = known
		}
		// Sidekiq can schedule jobs for queues that it has not listed yet, so even one queue needs All.
		if !seen[e.id()] && e.name != "" && (v.listed(e) || e.isAll() && e.library.queueOf != nil && v.family(e) == 1) {
			found, seen[e.id()] = append(found, e), true
		}
	}
	for _, l := range allLibraries {
		for _, e := range l.guess(q.name) {
			e.library, e.db = l, q.db
			if !e.plain() || !slices.ContainsFunc(found, func(k entry) bool { return k.owns(e) }) {
				consider(e)
			}
		}
	}
	if q.similar {
		for _, e := range v.similar(q.name) {
			consider(e)
		}
	}
	slices.SortStableFunc(found, func(a, b entry) int { return cmp.Compare(a.library.name, b.library.name) })
	return found
}

// similar returns some entries whose names resemble one, or whose namespaces it is in.
func (x *index) similar(name string) []entry {
	const mostSimilar = 10
	var byTypos [maxTypos + 2][]entry
	var neighbors []entry
	counts := map[queueID]int{}
	for e := range x.from(start) {
		if id := (queueID{e.db, e.library.name, e.namespace}); e.namespace != "" && strings.HasPrefix(name, e.namespace) && counts[id] < mostSimilar {
			neighbors, counts[id] = append(neighbors, e), counts[id]+1
		}
		if typos := min(nameDistance(name, e.name), maxTypos+1); len(byTypos[typos]) < mostSimilar {
			byTypos[typos] = append(byTypos[typos], e)
		}
	}
	return append(slices.Concat(byTypos[:maxTypos+1]...), neighbors...)
}

// queues returns what was found, without numbers.
func (a answer) queues() []Queue {
	all := make([]Queue, len(a.found))
	for i, f := range a.found {
		if all[i] = f.queue(); f.alone {
			maps.Copy(all[i].places, all[i].shared)
		}
		if base, dead := strings.CutSuffix(f.name, deadSuffix); dead && f.library == &plainList &&
			slices.ContainsFunc(a.found, func(k finding) bool { return k.library == leases && k.db == f.db && k.name == base }) {
			all[i].places = map[State]place{Waiting: deadLetters(f.name)}
		}
	}
	return all
}

func (a answer) encode() resp.Value {
	rows := make([]resp.Value, len(a.found))
	for i, f := range a.found {
		var alone int64
		if f.alone {
			alone = 1
		}
		rows[i] = resp.List(resp.Int(int64(f.db)), resp.Str(f.library.name), resp.Str(f.name), resp.Str(f.namespace), resp.Str(f.separator), resp.Int(alone),
			resp.Str(f.exchange), resp.Str(f.binding))
	}
	return resp.List(resp.Str(a.next), resp.Str(a.cut), resp.List(rows...))
}

// decodeAnswer reports false for a reply that this version cannot use, such as one with a newer library.
func decodeAnswer(reply []any) (a answer, ok bool) {
	if len(reply) < 3 {
		return a, false
	}
	a.next, a.cut = text(reply[0]), text(reply[1])
	rows, _ := reply[2].([]any)
	for _, row := range rows {
		f := texts(row)
		if len(f) < 8 || libraryCalled(f[1]) == nil || !strings.HasPrefix(f[2], f[3]) {
			return a, false
		}
		db, _ := strconv.Atoi(f[0])
		a.found = append(a.found, finding{entry{libraryCalled(f[1]), db, f[2], &layout{f[3], f[4], f[6], f[7]}}, f[5] == "1"})
	}
	return a, true
}

// bindingsIn returns the bindings of a Celery queue's siblings, from an encoded answer.
func bindingsIn(v any, q *Queue) []string {
	all := []string{}
	if reply, _ := v.([]any); len(reply) >= 3 {
		rows, _ := reply[2].([]any)
		for _, row := range rows {
			if f := texts(row); len(f) >= 8 && f[0] == strconv.Itoa(q.DB) && f[2] != q.Name && f[3] == q.namespace {
				all = append(all, f[7])
			}
		}
	}
	return all
}
