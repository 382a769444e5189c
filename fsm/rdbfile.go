package fsm

import (
	"io"

	"github.com/trivetdb/trivet/fsm/internal/commands/payload"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/jobs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/fsm/value"
)

// An RDBFormat is the oldest server that has to read an RDB file.
type RDBFormat = rdb.Format

// The formats of RDB files.
const (
	Redis72 = rdb.Redis72
	Redis74 = rdb.Redis74
	Redis88 = rdb.Redis88
	Valkey9 = rdb.Valkey9
)

// Losses count what an RDB file could not hold.
type Losses struct {
	Jobs           int // leased or delayed, and entries of simpledb's schedule
	ClassicValues  int // arrays, dictionaries, nulls and empty containers of the classic protocol
	FieldDeadlines int // hashes whose fields no longer expire
	StreamState    int // streams without their IDMP state, or whose released entries have a consumer
}

// WriteRDB writes the keys and function libraries as a file of Redis, in bounded memory. Expired keys that
// are not removed yet are included, because the feed deletes them later.
func (f *Frozen) WriteRDB(w io.Writer, format RDBFormat) (lost Losses, err error) {
	defer catchStorageFault(&err)
	file := rdbFile{Writer: rdb.NewFormatWriter(w, format), format: format}
	empty := exec.NewStore(f.fields.Level)
	empty.Settings, empty.Now = f.fields.Settings, f.fields.Now
	file.tx = empty.NewTx(false)
	for l := range f.fields.Functions.All {
		file.Library(l.Code) // Err has the error
	}
	for db, k := range f.keys.DBs.All {
		for o := range k.All() {
			switch {
			case db < Databases:
				file.key(db, o)
			case db == keyspace.ScheduleDB || jobs.Table(o.Key[0]) == jobs.Taken || jobs.Table(o.Key[0]) == jobs.Delayed:
				file.lost.Jobs += o.Length()
			}
			if err := file.Err(); err != nil {
				return file.lost, err
			}
		}
	}
	return file.lost, file.Close()
}

type rdbFile struct {
	*rdb.Writer
	format RDBFormat
	tx     *Tx // for describing streams
	lost   Losses
}

func (f *rdbFile) key(db int, o *keyspace.Object) {
	k := &rdb.Key{DB: db, Name: o.Key, ExpireAt: o.ExpireAt()}
	o = o.Uncached() // the cache is for clients
	switch c := o.Value().(type) {
	case nil, *value.LongString:
		k.Value.Str = o.Text().String()
		f.Write(k) // Err has the error
	case *value.List:
		f.Begin(k, rdb.List, c.Size())
		c.Each(0, func(_ int, s string) bool { return f.Element(s) })
	case *value.Set:
		f.Begin(k, rdb.Set, c.Size())
		c.All(f.Element)
	case *value.SortedSet:
		f.Begin(k, rdb.ZSet, c.Size())
		c.ByHash(func(it value.Item) bool { return f.Member(it.Member, it.Score) })
	case *value.Hash:
		f.hash(k, c)
	case *value.ExpiringHash:
		f.expiringHash(k, c)
	case *value.Stream:
		f.stream(k, c)
	default:
		f.lost.ClassicValues++
	}
}

func (f *rdbFile) hash(k *rdb.Key, h *value.Hash) {
	f.Begin(k, rdb.Hash, h.Size())
	h.Each(func(e *value.Entry[string]) bool { return f.Element(e.Key) && f.Element(e.Val) })
}

func (f *rdbFile) expiringHash(k *rdb.Key, h *value.ExpiringHash) {
	if f.format == Redis72 {
		f.lost.FieldDeadlines++
		f.hash(k, &h.Hash)
		return
	}
	f.BeginExpiring(k, h.Size(), h.First())
	h.Each(func(e *value.Entry[string]) bool {
		at, _ := h.Due.Score(e.Key)
		return f.Field(e.Key, e.Val, int64(at))
	})
}

func (f *rdbFile) stream(k *rdb.Key, s *value.Stream) {
	k.Value.Stream = payload.DescribeStreamState(f.tx, s)
	if f.format != Redis88 && k.Value.Stream.Downgrade() {
		f.lost.StreamState++
	}
	f.Stream(k, s.Size(), s.Bytes(), func(yield func(rdb.Entry) bool) {
		s.Each(value.StreamID{}, value.MaxStreamID, false, func(e *value.StreamEntry) bool {
			return yield(rdb.Entry{ID: payload.RDBID(e.ID), Fields: e.Fields})
		})
	})
}
