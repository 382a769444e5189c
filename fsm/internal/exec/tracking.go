package exec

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

// ReadListener returns Tx.OnRead for the command in the log, or nil if its reads are not wanted.
func (tx *Tx) ReadListener() func(key []byte) {
	s, args := tx.st, tx.Args
	for len(args) > 2 && Wraps(args[0]) {
		args = args[2:]
	}
	c := Lookup(string(args[0]))
	if tx.Origin != s.Self || c == nil || c.Flags&spec.Read == 0 && !c.RunsScript() {
		return nil
	}
	reader := Fingerprint(args)
	if !s.ReadsWanted(reader) {
		return nil
	}
	return func(key []byte) { s.addTouched(Signal{DB: tx.DB, Key: string(key), Reader: reader}) }
}

// NoteReads reports the keys of a command that has run, if it only reads. For a script, the keys of
// its calls count, and not those that it declares.
func (tx *Tx) NoteReads(c *Command, args [][]byte) {
	if tx.OnRead != nil && c.Flags&spec.Read != 0 && !c.RunsScript() {
		for _, at := range c.KeysOf(args) {
			tx.OnRead(args[at])
		}
	}
}

// tracksEachKey reports whether changed keys are still collected one by one.
func (s *Store) tracksEachKey() bool { return s.Tracks && (len(s.Touched) == 0 || !s.Touched[0].All) }

func (s *Store) touch(db int, key string, writer int64) {
	if s.Recorder.Collects {
		s.Recorder.Collect(db, key)
	}
	s.addTouched(Signal{DB: db, Key: key, Writer: writer})
}

// addTouched adds a key unless it repeats the last one, as those of a script in a loop do.
func (s *Store) addTouched(sig Signal) {
	if n := len(s.Touched); !s.tracksEachKey() || n > 0 && s.Touched[n-1] == sig {
		return
	}
	if s.TouchedBytes += len(sig.Key); len(s.Touched) == maxTouched || s.TouchedBytes > maxTouchedBytes {
		s.TouchAll()
		return
	}
	s.Touched = append(s.Touched, sig)
}

// TouchAll records that any key may have changed.
func (s *Store) TouchAll() {
	if s.tracksEachKey() {
		s.Touched = []Signal{{All: true}}
	}
}

// touch records that a key changes, for client-side caching.
func (tx *Tx) touch(key []byte) {
	if tx.st.tracksEachKey() || tx.st.Recorder.Collects {
		tx.st.touch(tx.DB, string(key), writerOf(tx))
	}
}

// writerOf returns Signal.Writer for the keys that a command changes.
func writerOf(tx *Tx) int64 {
	if s := tx.st; s.tracksEachKey() && s.WriterOf != nil && tx.Origin == s.Self {
		return s.WriterOf(tx.Seq, tx.Group)
	}
	return 0
}
