package exec

import "github.com/trivetdb/trivet/fsm/internal/keyspace"

// A Watcher is told of writes that may make a queue appear, while they run. It must be quick, and must not keep the
// keys. The writes may yet be undone.
type Watcher interface {
	// Wrote reports a key that has a new value, or a set or hash that changes. Kind is as in the reply to TYPE.
	Wrote(db int, key []byte, kind string)
	// Leased reports a list that may have begun to use leases.
	Leased(db int, key []byte)
	// Replaced reports that any key may be new.
	Replaced()
}

func (tx *Tx) tellWatcher(key []byte, kind keyspace.Kind) {
	if w := tx.st.Watcher; w != nil && tx.DB < keyspace.Databases {
		w.Wrote(tx.DB, key, kind.RedisType())
	}
}

// NoteLeased is Watcher.Leased.
func (tx *Tx) NoteLeased(list []byte) {
	if w := tx.st.Watcher; w != nil {
		w.Leased(tx.DB, list)
	}
}

// ReplaceAll is TouchAll for databases whose keys are others now.
func (s *Store) ReplaceAll() {
	if s.TouchAll(); s.Watcher != nil {
		s.Watcher.Replaced()
	}
}
