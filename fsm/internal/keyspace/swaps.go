package keyspace

import "github.com/trivetdb/trivet/fsm/value"

// Swapped reports whether any of the first databases was ever swapped.
func (f *View) Swapped() bool {
	for db := range FirstDatabases {
		if f.DBs.At(db).Rev != 0 {
			return true
		}
	}
	return false
}

// EncodeSwaps writes the index of the last swap of each of the first databases.
func (f *View) EncodeSwaps(e *value.Encoder) {
	for db := range FirstDatabases {
		e.Uvarint(f.DBs.At(db).Rev)
	}
}

// DecodeSwaps reads what EncodeSwaps wrote.
func (s *Keyspace) DecodeSwaps(d *value.Decoder) {
	newest := uint64(0)
	for db := range FirstDatabases {
		if k := s.DBs.At(db); k.Rev != 0 || k.Size != 0 {
			d.Fail("second list of swaps, or one too late")
		}
		if rev := d.Uvarint(); rev != 0 {
			s.DBs.Open(db).Rev = rev
			newest = max(newest, rev)
		}
	}
	if newest == 0 || newest > s.Index {
		d.Fail("swap of another time")
	}
}

// SwappedFurther returns the databases beyond the first ones that were ever swapped.
func (f *View) SwappedFurther() (dbs []int) {
	for db, k := range f.DBs.Visible {
		if db >= FirstDatabases && k.Rev != 0 {
			dbs = append(dbs, db)
		}
	}
	return dbs
}

// EncodeFurtherSwaps is EncodeSwaps for those.
func (f *View) EncodeFurtherSwaps(e *value.Encoder) {
	dbs := f.SwappedFurther()
	e.Uvarint(uint64(len(dbs)))
	for _, db := range dbs {
		e.Byte(byte(db))
		e.Uvarint(f.DBs.At(db).Rev)
	}
}

// DecodeFurtherSwaps reads what EncodeFurtherSwaps wrote.
func (s *Keyspace) DecodeFurtherSwaps(d *value.Decoder) {
	n, last := d.Uvarint(), FirstDatabases-1
	if n == 0 {
		d.Fail("empty list of swaps")
	}
	for ; n > 0 && d.Err == nil; n-- {
		db, rev := int(d.Byte()), d.Uvarint()
		if db <= last || rev == 0 || rev > s.Index || s.DBs.At(db).Rev != 0 {
			d.Fail("swap of another time, or out of order")
			return
		}
		s.DBs.Open(db).Rev = rev
		last = db
	}
}
