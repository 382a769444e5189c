package fsm

import "github.com/trivetdb/trivet/fsm/internal/keyspace"

const (
	prefetchFrom  = 1 << 12 // keys of a database; fewer are in the cache anyway
	prefetchBytes = 1 << 19 // of a group; the keys of more would push one another out
)

// prefetch looks up the keys of the first groups in a body, and returns for how many bytes it need not
// be called again. It takes the first argument of each command for a key, as it mostly is.
func (s *State) prefetch(body []byte) int {
	var p keyspace.Prefetcher
	body = body[:min(len(body), prefetchBytes)]
	d := decoder{b: body}
	for commands := uint64(0); len(d.b) > 0 && commands < keyspace.PrefetchWidth; {
		head, n := d.group(s.store.Level)
		db := head.db
		if d.err != nil || s.store.Keys.DBs.At(db).Len() < prefetchFrom {
			return len(body)
		}
		for commands += n; n > 0 && d.err == nil; n-- {
			p.Add(s.store.Keys.DBs.At(db), d.firstArgument())
		}
	}
	p.Flush()
	return len(body) - len(d.b)
}

// PrefetchWidth is how many keys of Request.Upcoming are looked up side by side.
const PrefetchWidth = keyspace.PrefetchWidth

// prefetchReads is prefetch for a client's next reads.
func prefetchReads(db *keyspace.DB, keys [][]byte) {
	if db.Len() < prefetchFrom {
		return
	}
	p := keyspace.Prefetcher{Strings: true}
	for _, key := range keys {
		p.Add(db, key)
	}
	p.Flush()
}

// firstArgument reads a command and returns its first argument, or that of the pop which it wraps.
func (d *decoder) firstArgument() (first []byte) {
	for i, at, argc := uint64(0), uint64(1), d.uvarint(); i < argc && d.err == nil; i++ {
		switch arg, _ := d.argument(); {
		case i == 0 && string(arg) == "TX|POP":
			at += PopArgs
		case i == at:
			first = arg
		}
	}
	return first
}
