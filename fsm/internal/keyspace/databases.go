package keyspace

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/value"
)

// The numbers of the databases.
const (
	FirstDatabases = 16                 // that every cluster has
	Databases      = 256                // the most that SELECT can reach
	ScheduleDB     = Databases          // holds simpledb's schedule, out of reach of the commands for keys
	JobsDB         = ScheduleDB + 1     // holds the jobs that are out of the lists of database 0; the next ones, of the others
	AllDBs         = JobsDB + Databases // the number of databases with the hidden ones
)

// A Table has the databases. One is opened by its first write, so that unused ones cost nothing. Which are open differs
// between nodes, and must not show: a database that is not open counts as an empty one. The zero value is empty.
type Table struct {
	byNumber [AllDBs]*openDB
	open     []*openDB // in the order of their numbers
}

// An openDB has what stays with a number when databases are cleared or swapped.
type openDB struct {
	DB
	number  int
	evicted uint64 // see Keyspace.CountEviction
}

// unopened stands for all databases that are not open. Nothing may change it.
var unopened DB

// At returns a database for reading, or for changing a key that it has.
func (t *Table) At(db int) *DB {
	if k := t.byNumber[db]; k != nil {
		return &k.DB
	}
	return &unopened
}

// Open returns a database for any write.
func (t *Table) Open(db int) *DB {
	if t.byNumber[db] == nil {
		t.add(db)
	}
	return &t.byNumber[db].DB
}

func (t *Table) add(db int) {
	if db >= JobsDB {
		t.Open(db - JobsDB) // so that Visible has all that take space
	}
	k := &openDB{DB: emptyDB(db), number: db}
	at, _ := slices.BinarySearchFunc(t.open, db, func(other *openDB, db int) int { return other.number - db })
	t.byNumber[db] = k
	t.open = slices.Insert(slices.Clip(t.open), at, k) // a copy, since a loop may be going through the old one
}

func emptyDB(db int) DB {
	if db >= JobsDB {
		return newJobDB()
	}
	return DB{}
}

// All yields the open databases in the order of their numbers.
func (t *Table) All(yield func(int, *DB) bool) {
	for _, k := range t.open {
		if !yield(k.number, &k.DB) {
			return
		}
	}
}

// Visible is All without the hidden databases.
func (t *Table) Visible(yield func(int, *DB) bool) {
	for _, k := range t.open {
		if k.number >= Databases || !yield(k.number, &k.DB) {
			return
		}
	}
}

// BytesOf estimates the size of a database, with the jobs that are out of its lists.
func (t *Table) BytesOf(db int) int { return t.At(db).Bytes + t.At(JobsDB+db).Bytes }

// bytes estimates the size of all keys and values.
func (t *Table) bytes() (n int) {
	for _, k := range t.open {
		n += k.Bytes
	}
	return n
}

// take replaces the contents of all databases by those of another table. Their revisions stay.
func (t *Table) take(from *Table) {
	for db, k := range t.All {
		rev := k.Rev
		*k = emptyDB(db)
		k.Rev = rev
	}
	for db, source := range from.All {
		k := t.Open(db)
		rev := k.Rev
		*k = *source
		k.Rev = rev
	}
}

// In an encoding, a byte stands for a database. Those that all levels have are numbered without gaps: the first
// ones, the schedule, and their jobs. For any other, the byte is wideCode, and the number follows.
const wideCode = 2*FirstDatabases + 1

func codeOf(db int) byte {
	switch {
	case db < FirstDatabases:
		return byte(db)
	case db >= ScheduleDB && db < JobsDB+FirstDatabases:
		return byte(db - ScheduleDB + FirstDatabases)
	}
	return wideCode
}

// encodeNumber writes the number of a database, with its code added to a mark.
func encodeNumber(e *value.Encoder, mark byte, db int) {
	code := codeOf(db)
	e.Byte(mark + code)
	if code == wideCode {
		e.Uvarint(uint64(db))
	}
}

// decodeNumber returns the number that begins with a code. After a failure it is 0.
func decodeNumber(d *value.Decoder, code byte) int {
	switch {
	case code < FirstDatabases:
		return int(code)
	case code < wideCode:
		return int(code) - FirstDatabases + ScheduleDB
	case code == wideCode:
		if db := d.Uvarint(); db < AllDBs && codeOf(int(db)) == wideCode {
			return int(db)
		}
	}
	d.Fail("database %d", code)
	return 0
}
