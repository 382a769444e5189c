package queues

// maxDatabases is how many databases a server has, unless it was configured to have more.
const maxDatabases = 16

// passes are the kinds of keys that a scan looks for in each database. Libraries come first, since they own lists.
var passes = [...]string{"", Leases, "list", "stream"}

// A scan fills an index from all keys, a page at a time. The zero value is at the start.
type scan struct {
	db, pass int
	cursor   string // "" at the start of a pass
	halved   int    // how often the size of a page was, because its keys were too long
}

func (s *scan) done() bool { return s.db == maxDatabases }

// step reads a page. It can be repeated after an error.
func (s *scan) step(v *visit) error {
	kind, count := passes[s.pass], 1000>>s.halved
	args := []any{"SCAN", "0", "COUNT", count}
	if s.cursor != "" {
		args[1] = s.cursor
	}
	if kind == Leases {
		args = append([]any{"QUEUE"}, args...)
	} else if kind != "" {
		args = append(args, "TYPE", kind)
	}
	v.c.db = s.db
	reply, err := v.c.call(args...)
	switch v.check(err); {
	case err == nil, v.err != nil, kind == Leases: // other servers than trivet have none
	case v.c.selected != s.db: // the server has fewer databases, or the user may not use them
		s.db = maxDatabases
		return nil
	case tooLarge(err) && count > 1:
		s.halved++
		return nil
	default:
		return err
	}
	next, keys := page(reply)
	for _, key := range keys {
		switch {
		case len(key) > maxCatalogKey:
		case kind == "":
			v.addShown(s.db, key)
		case kind == Leases:
			v.insert(entry{leases, s.db, key, usualLayout})
		default:
			v.addPlain(notice{s.db, key, kind})
		}
	}
	if v.err != nil {
		return v.err
	}
	if s.cursor = next; next == "0" || next == "" {
		*s = scan{db: s.db + (s.pass+1)/len(passes), pass: (s.pass + 1) % len(passes)}
	}
	return nil
}
