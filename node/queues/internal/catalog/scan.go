package catalog

import (
	"cmp"
	"strconv"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A Search is a node's quicker way than SCAN to the keys for which [Wants] is true. It calls found with those in a part of
// a database, and with their types. The first cursor is 0, and so is next after the last part.
type Search func(db, cursor int, found func(key, kind string)) (next int, err error)

// passes are the kinds of keys that a scan looks for in each database. Libraries come first, since they own lists.
var passes = [...]string{"", plain.Leases, "list", "stream"}

// A scan fills an index from all keys, a page at a time. The zero value is at the start.
type scan struct {
	begun  bool
	left   []int // the databases that had keys at the start, from the one at hand on
	pass   int
	cursor string // "" at the start of a pass
	halved int    // how often the size of a page was, because its keys were too long
}

func (s *scan) done() bool { return s.begun && len(s.left) == 0 }

func (s *scan) db() int { return s.left[0] }

func (s *scan) nextDatabase() { *s = scan{begun: true, left: s.left[1:]} }

// step reads a page. It can be repeated after an error. Search is nil for a client.
func (s *scan) step(v *visit, search Search) error {
	if !s.begun {
		used, err := v.c.Databases()
		s.left, s.begun = used, err == nil
		return err
	}
	kind := passes[s.pass]
	if search != nil && kind != plain.Leases {
		return s.searchPage(v, search)
	}
	count := 1000 >> s.halved
	args := []any{"SCAN", cmp.Or(s.cursor, "0"), "COUNT", count}
	if kind == plain.Leases {
		args = append([]any{"QUEUE"}, args...)
	} else if kind != "" {
		args = append(args, "TYPE", kind)
	}
	v.c.DB = s.db()
	reply, err := v.c.Call(args...)
	switch v.check(err); {
	case err == nil, v.err != nil, kind == plain.Leases: // other servers than trivet have none
	case v.c.Selected != s.db(), wire.DeniedDatabase(err): // the user may not use it
		s.nextDatabase()
		return nil
	case wire.IsReply(err, spec.ErrorID("heavy-read")) && count > 1:
		s.halved++
		return nil
	default:
		return err
	}
	next, keys := wire.Page(reply)
	return s.finishPage(v, keys, next)
}

func (s *scan) searchPage(v *visit, search Search) error {
	var keys []string
	cursor, _ := strconv.Atoi(s.cursor) // 0 for ""
	next, err := search(s.db(), cursor, func(key, kind string) {
		if passes[s.pass] == "" || passes[s.pass] == kind {
			keys = append(keys, key)
		}
	})
	if err != nil {
		return err
	}
	return s.finishPage(v, keys, strconv.Itoa(next))
}

// finishPage adds the queues that the keys of a page stand for, and moves on to a cursor.
func (s *scan) finishPage(v *visit, keys []string, next string) error {
	kind := passes[s.pass]
	for _, key := range keys {
		switch {
		case len(key) > maxCatalogKey:
		case kind == "":
			v.addShown(s.db(), key)
		case kind == plain.Leases:
			v.insert(model.Entry{Lib: plain.Leased, DB: s.db(), Name: key, Layout: model.UsualLayout})
		default:
			v.addPlain(notice{s.db(), key, kind})
		}
	}
	if v.err != nil {
		return v.err
	}
	switch {
	case next != "0" && next != "":
		s.cursor = next
	case s.pass+1 < len(passes):
		s.pass, s.cursor, s.halved = s.pass+1, "", 0
	default:
		s.nextDatabase()
	}
	return nil
}
