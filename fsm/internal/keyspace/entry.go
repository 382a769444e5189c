package keyspace

// An entryEviction keeps one entry from loading or adding more than the memory can take, as a script that
// changes each of a million jobs would. No pass runs during an entry.
type entryEviction struct {
	// room is how many more bytes may become resident. What the entry deletes makes none, since the undo log keeps it.
	room int
	keys []warmKey // that have taken room

	compacts bool // what it changes; see value.Compact
	evicted  bool
}

type warmKey struct {
	in   *DB
	name string
}

const warmKeyBytes = 32

// BeginEntry gives an entry what the resident data leave of their share, and a generation at least. What a large
// write brings stays, since evicting it would take one more copy.
// Smallest is the memory of the cluster's smallest member if data may be cold there, and else 0.
func (s *Keyspace) BeginEntry(smallest int) {
	generation := (&Evictor{Memory: smallest}).generation()
	s.evictions = evictionModel{generation: generation, next: s.written + generation}
	z := s.sizes()
	s.entry.compacts, s.entry.evicted = s.Eviction.compacts(&z), false
	s.entry.reset(max(s.Eviction.Memory/ResidentShare-z.pinned-z.warm(), s.Eviction.generation()+s.Arriving))
}

func (e *entryEviction) reset(room int) {
	const keep = 1 << 13
	if clear(e.keys); cap(e.keys) > keep {
		e.keys = nil
	}
	e.room, e.keys = room, e.keys[:0]
}

// warmed notes that so many more bytes of a key are resident.
func (s *Keyspace) warmed(k *DB, name string, bytes int) {
	if bytes <= 0 || !s.Undo.on || s.Eviction.Store == nil { // no entry runs without an undo log
		return
	}
	e := &s.entry
	if n := len(e.keys); n == 0 || e.keys[n-1] != (warmKey{k, name}) {
		e.keys = append(e.keys, warmKey{k, name})
		bytes += warmKeyBytes
	}
	e.room -= bytes
}

// EvictLoaded is called between commands, when nothing is dirty. Once the entry has used up its room, it
// evicts all that the entry has written.
func (s *Keyspace) EvictLoaded() {
	if s.entry.room < 0 {
		s.evictWritten()
	}
}

// EntryEvicted reports whether the last entry has used up its room. Applying it again would write all that again.
func (s *Keyspace) EntryEvicted() bool { return s.entry.evicted }

func (s *Keyspace) evictWritten() {
	var keys []warmKey
	seen, warm := map[warmKey]bool{}, 0
	for _, w := range s.entry.keys {
		if o := w.in.Get([]byte(w.name)); o != nil && !o.packed() && !seen[w] {
			z := o.sizes()
			keys, seen[w], warm = append(keys, w), true, warm+z.warm()+warmKeyBytes
		}
	}
	s.entry.reset(s.Eviction.generation())
	if warm < s.entry.room/2 { // what was loaded has gone since, as when jobs are popped
		s.entry.room, s.entry.keys = s.entry.room-warm, keys
		return
	}
	p := s.Eviction.evictAll(true, true)
	s.entry.evicted = true
	for _, w := range keys {
		key := []byte(w.name)
		if o := w.in.Get(key); p.wants(o.sizes()) {
			p.evict(s, w.in, s.unshare(w.in, key, o), 0)
		}
	}
}
