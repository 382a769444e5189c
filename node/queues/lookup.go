package queues

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/spec"
)

func encodeID(db int, library, name string) string {
	return base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, "%d,%s,%s", db, library, name))
}

// parseID returns the entry with an ID, in the usual layout.
func parseID(id string) (entry, bool) {
	raw, err := base64.RawURLEncoding.DecodeString(id)
	fields := strings.SplitN(string(raw), ",", 3)
	db, dbErr := strconv.ParseUint(fields[0], 10, 16)
	if err != nil || dbErr != nil || len(fields) != 3 || libraryCalled(fields[1]) == nil {
		return entry{}, false
	}
	return entry{libraryCalled(fields[1]), int(db), fields[2], usualLayout}, true
}

func about(db int, name string) question { return question{about: true, db: db, name: name} }

func like(db int, name string) question {
	return question{about: true, db: db, name: name, similar: true}
}

// one runs find on the queues that a question finds, and measures the queue that it returns.
func (f *Finder) one(ctx context.Context, do Do, ask question, find func(c *client, known []Queue) (Queue, error)) (Queue, error) {
	c := &client{ctx: ctx, Conn: Conn{Do: do}, db: ask.db}
	defer c.leave()
	if err := c.selectDB(); err != nil {
		return Queue{}, err
	}
	found, err := f.ask(c, ask)
	if err != nil {
		return Queue{}, err
	}
	q, err := find(c, found.queues())
	if err != nil {
		return Queue{}, err
	}
	known := f.census()
	defer f.remember(known)
	err = q.measure(c, known)
	return q, err
}

// Of returns the queue whose jobs wait at a key, with its numbers. A key that is no known
// queue's is a plain list or stream, which may be empty. The key may also be a queue's name.
func (f *Finder) Of(ctx context.Context, do Do, db int, key string) (Queue, error) {
	return f.one(ctx, do, about(db, key), func(c *client, known []Queue) (Queue, error) {
		if i := slices.IndexFunc(known, func(q Queue) bool { return q.DB == db && q.Key == key }); i >= 0 {
			return known[i], nil
		}
		if found := matching(known, db, "", key); len(found) > 0 {
			return only(found, key)
		}
		q, _, err := c.unlisted(known, db, key)
		q.Missing = q.absent
		return q, err
	})
}

// ByID returns the queue with an ID. A list or stream that has been emptied is still found.
func (f *Finder) ByID(ctx context.Context, do Do, id string) (Queue, error) {
	e, ok := parseID(id)
	if !ok {
		return Queue{}, errorf(ErrNotFound, "there is no such queue")
	}
	db, library, name := e.db, e.library.name, e.name
	return f.one(ctx, do, about(db, name), func(c *client, known []Queue) (Queue, error) {
		if i := slices.IndexFunc(known, func(q Queue) bool { return q.ID == id }); i >= 0 {
			return known[i], nil
		}
		if library != plainList.name && library != plainStream.name && library != Leases {
			return Queue{}, errorf(ErrNotFound, "%s has no queue called %s", printable(library), printable(name))
		}
		if i := slices.IndexFunc(known, func(q Queue) bool { return q.DB == db && q.Key == name && !q.unknown() }); i >= 0 {
			return known[i], nil
		}
		q, _, err := c.unlisted(known, db, name)
		if library == Leases && q.ReadOnly == "" {
			q = leases.make(db, name)
		}
		return q, err
	})
}

// Lookup returns the queue with a name or key. Library may be empty unless several libraries
// use the name. If there is no such queue, the error suggests similar names.
func (f *Finder) Lookup(ctx context.Context, do Do, db int, library, name string) (Queue, error) {
	if library != "" && !slices.Contains(libraryNames(), library) {
		return Queue{}, errorf(ErrInvalid, "no library is called %s; use one of %s", printable(library), strings.Join(libraryNames(), ", "))
	}
	return f.one(ctx, do, like(db, name), func(c *client, known []Queue) (Queue, error) {
		if found := matching(known, db, library, name); len(found) > 0 {
			return only(found, name)
		}
		q, kind, err := c.unlisted(known, db, name)
		if err != nil {
			return q, err
		}
		// The node forgets that a list is used with leases, but its dead jobs stay.
		if dead, _ := c.text("TYPE", name+deadSuffix); library == Leases && q.ReadOnly == "" && (kind == "list" || dead == "list") ||
			library == "" && kind == "none" && dead == "list" && q.ReadOnly == "" {
			return leases.make(db, name), nil
		}
		if local, full := strings.CutPrefix(name, "huey.redis."); q.absent && cmp.Or(library, huey.name) == huey.name && c.hasHueyResults(local, full || library != "") {
			return huey.make(db, local), nil
		}
		switch {
		case q.absent || library != "" && library != q.Library:
			return q, errorf(ErrNotFound, "no queue is called %s%s", printable(name), suggest(known, db, name))
		case kind != "none" && kind != "list" && kind != "stream":
			return q, errorf(ErrInvalid, "%s is a %s, not a queue", printable(name), typeName(kind))
		}
		return q, nil
	})
}

func libraryNames() []string {
	var names []string
	for _, l := range allLibraries {
		names = append(names, l.name)
	}
	slices.Sort(names)
	return names
}

func matching(known []Queue, db int, library, name string) (found []Queue) {
	for _, q := range known {
		if q.DB == db && (library == "" || q.Library == library) && (q.Name == name || q.Key == name && name != "") {
			found = append(found, q)
		}
	}
	return found
}

func only(found []Queue, name string) (Queue, error) {
	if len(found) == 1 {
		return found[0], nil
	}
	var owners []string
	for _, q := range found {
		owners = append(owners, q.Library)
	}
	return Queue{}, errorf(ErrInvalid, "%s is ambiguous: %s each have a queue of that name; %s", printable(name), strings.Join(owners, " and "), spec.ErrorID("name-library").Text())
}

// unlisted returns a key as a plain list or stream, and the key's type.
func (c *client) unlisted(known []Queue, db int, key string) (Queue, string, error) {
	c.db = db
	kind, err := c.text("TYPE", key)
	if err != nil && !denied(err) {
		return Queue{}, "", err
	}
	if err != nil { // whatever is done with it next reports that
		return plainList.make(db, key), "list", nil
	}
	owners := ownersOf(db, known)
	q := owners.plain(kind, db, key)
	if owner := owners.of(key); owner != nil && owner.ids {
		q.ReadOnly = fmt.Sprintf("%s is read-only: it is part of a queue of %s", printable(key), owner.name)
	}
	if kind == "none" && !q.places[Waiting][0].newest {
		flow, _ := c.call("QUEUE", "INFO", key) // the node remembers a list that was emptied
		q.absent = flow == nil
	}
	return q, kind, nil
}

// suggest returns "; did you mean ...?" with the queues whose names resemble one, or "".
func suggest(known []Queue, db int, name string) string {
	const most = 3
	best, similar := maxTypos+1, []string(nil)
	for _, q := range known {
		distance := min(nameDistance(name, q.Name), nameDistance(name, q.Key))
		if q.Key == "" || distance > maxTypos || distance > best {
			continue
		}
		if distance < best {
			best, similar = distance, nil
		}
		text := printable(q.Name)
		if q.DB != db {
			text += fmt.Sprint(spec.ErrorID("in-database").Text(), q.DB)
		} else if q.Name == name {
			text += " of " + q.Library
		}
		if len(similar) < most && !slices.Contains(similar, text) {
			similar = append(similar, text)
		}
	}
	if len(similar) == 0 {
		return ""
	}
	return "; did you mean " + strings.Join(similar, " or ") + "?"
}

const maxTypos = 2

// nameDistance counts the typing mistakes in a name. Case and a missing prefix such as "bull:"
// count as none.
func nameDistance(typed, name string) int {
	typed, name = strings.ToLower(typed), strings.ToLower(name)
	distance := min(editDistance(typed, name), editDistance(typed, name[strings.LastIndexByte(name, ':')+1:]))
	if 2*distance > len(typed) { // any two short names are alike
		return maxTypos + 1
	}
	return distance
}

// editDistance is the Levenshtein distance, or more than maxTypos for names that are too long or
// too different in length.
func editDistance(a, b string) int {
	const maxLength = 200
	if len(a) > maxLength || max(len(a)-len(b), len(b)-len(a)) > maxTypos {
		return maxTypos + 1
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			if a[i] != b[j] {
				diagonal++
			}
			diagonal, row[j+1] = row[j+1], min(diagonal, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
