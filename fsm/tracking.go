package fsm

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm/spec"
)

// Changed keys are collected for client-side caching, see the node's tracking. They are
// not replicated.

// Limits of the changed keys and their bytes. Beyond them all keys count as changed.
const (
	maxTouched      = 10_000
	maxTouchedBytes = 1 << 20
)

// Track says whether to collect changed keys. Only a node with tracking clients needs
// them.
func (s *State) Track(on bool) { s.tracks = on }

// TrackReads says which commands of the origin of Count list the keys that they read, among the
// changed ones. Wanted gets a command's Fingerprint; nil wants none. The log does not say which
// client sent a command, so the node recognizes it by its arguments.
func (s *State) TrackReads(wanted func(fingerprint uint64) bool) { s.readsWanted = wanted }

// Fingerprint returns a hash of a command's arguments after its name. It is never 0.
func Fingerprint(args [][]byte) uint64 {
	var d xxhash.Digest
	var size [8]byte
	d.Reset()
	for _, arg := range args[1:] {
		binary.LittleEndian.PutUint64(size[:], uint64(len(arg)))
		d.Write(size[:])
		d.Write(arg)
	}
	return d.Sum64() | 1
}

// readListener returns Tx.onRead for the logged command in argv, or nil if its reads are not wanted.
func (s *State) readListener(tx *Tx) func(key []byte) {
	args := s.argv
	for len(args) > 2 && wraps(args[0]) {
		args = args[2:]
	}
	c := findRow(string(args[0]))
	if tx.batch.Origin != s.own || c == nil || c.Flags&spec.Read == 0 && !RunsScript(c) {
		return nil
	}
	reader := Fingerprint(args)
	if !s.readsWanted(reader) {
		return nil
	}
	return func(key []byte) { s.addTouched(Signal{DB: tx.db, Key: string(key), Reader: reader}) }
}

// noteReads reports the keys of a command that has run, if it only reads. For a script, the keys of
// its calls count, and not those that it declares.
func (tx *Tx) noteReads(c *Command, args [][]byte) {
	if tx.onRead != nil && c.Flags&spec.Read != 0 && !RunsScript(c) {
		for _, at := range c.KeysOf(args) {
			tx.onRead(args[at])
		}
	}
}

// TakeTouched returns the keys that were changed, deleted or read (see TrackReads) since the last call, in order.
// A key may be listed twice, or not have changed after all. If there are too many, or a
// database was flushed or swapped, the result is one Signal with All, which here means all
// databases.
func (s *State) TakeTouched() []Signal {
	touched := s.touched
	s.touched, s.touchedBytes = nil, 0
	return touched
}

// tracksEachKey reports whether changed keys are still collected one by one.
func (s *State) tracksEachKey() bool { return s.tracks && (len(s.touched) == 0 || !s.touched[0].All) }

func (s *State) touch(db int, key string) {
	if s.effects.Collects {
		s.effects.Collect(db, key)
	}
	s.addTouched(Signal{DB: db, Key: key})
}

// addTouched adds a key unless it repeats the last one, as those of a script in a loop do.
func (s *State) addTouched(sig Signal) {
	if n := len(s.touched); !s.tracksEachKey() || n > 0 && s.touched[n-1] == sig {
		return
	}
	if s.touchedBytes += len(sig.Key); len(s.touched) == maxTouched || s.touchedBytes > maxTouchedBytes {
		s.touchAll()
		return
	}
	s.touched = append(s.touched, sig)
}

// touchAll records that any key may have changed.
func (s *State) touchAll() {
	if s.tracksEachKey() {
		s.touched = []Signal{{All: true}}
	}
}

// touch records that a key changes, for client-side caching.
func (tx *Tx) touch(key []byte) {
	if tx.st.tracksEachKey() || tx.st.effects.Collects {
		tx.st.touch(tx.db, string(key))
	}
}
