package fsm

import (
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// toRDB converts an object for package rdb, which encodes it.
func toRDB(tx *exec.Tx, o *keyspace.Object) (v rdb.Value, fail resp.Value) {
	switch c := o.Value().(type) {
	case nil, *value.LongString:
		v.Str = o.Text().String()
	case *value.List:
		v.Kind, v.Elems = rdb.List, make([]string, 0, c.Size())
		c.Each(0, func(_ int, s string) bool {
			v.Elems = append(v.Elems, s)
			return true
		})
	case *value.Set:
		v.Kind, v.Elems = rdb.Set, make([]string, 0, c.Size())
		c.All(func(member string) bool {
			v.Elems = append(v.Elems, member)
			return true
		})
	case *value.Hash:
		v.Kind, v.Elems = rdb.Hash, make([]string, 0, 2*c.Size())
		c.Each(func(e *value.Entry[string]) bool {
			v.Elems = append(v.Elems, e.Key, e.Val)
			return true
		})
	case *value.ExpiringHash:
		v, _ = toRDB(tx, keyspace.New(keyspace.Hash, &c.Hash))
		if c.Due.Size() > 0 {
			c.Each(func(e *value.Entry[string]) bool {
				at, _ := c.Due.Score(e.Key)
				v.Deadlines = append(v.Deadlines, int64(at))
				return true
			})
		}
	case *value.SortedSet:
		v.Kind = rdb.ZSet
		c.Each(0, c.Size(), false, func(it value.Item) {
			v.Elems = append(v.Elems, it.Member)
			v.Scores = append(v.Scores, it.Score)
		})
	case *value.Stream:
		v.Kind, v.Stream = rdb.Streams, describeStream(tx, c)
	default:
		return v, errDumpClassic
	}
	return v, resp.Nil
}

// fromRDB converts a value of package rdb to an object, which may share v's memory. The
// payload comes from a client, and package rdb checks only its format: members that come
// twice are refused here.
func fromRDB(tx *exec.Tx, v *rdb.Value) (*keyspace.Object, resp.Value) {
	epoch := tx.Epoch()
	switch v.Kind {
	case rdb.String:
		return &keyspace.Object{Str: v.Str}, resp.Nil
	case rdb.List:
		d := value.NewList(epoch)
		for _, s := range v.Elems {
			d.PushBack(s)
		}
		return keyspace.New(keyspace.List, d), resp.Nil
	case rdb.Set:
		return buildSet(v, epoch)
	case rdb.Hash:
		h := value.NewHash(epoch)
		for i := 0; i < len(v.Elems); i += 2 {
			if !h.Put(v.Elems[i], v.Elems[i+1]) {
				return nil, errDumpFormat
			}
		}
		if v.Deadlines != nil {
			return keyspace.New(keyspace.Hash, buildExpiring(h, v)), resp.Nil
		}
		return keyspace.New(keyspace.Hash, h), resp.Nil
	case rdb.ZSet:
		z := value.NewSortedSet(epoch)
		for i, member := range v.Elems {
			if _, twice := z.Score(member); twice {
				return nil, errDumpFormat
			}
			z.Put(member, v.Scores[i])
		}
		return keyspace.New(keyspace.ZSet, z), resp.Nil
	}
	return buildStream(tx, v.Stream)
}

func buildExpiring(h *value.Hash, v *rdb.Value) *value.ExpiringHash {
	e := value.NewExpiringHash(h)
	for i, at := range v.Deadlines {
		if at != 0 {
			e.Due.Put(v.Elems[2*i], float64(at))
		}
	}
	return e
}

// buildSet keeps the order of a small set unless all members are integers, as Redis does.
func buildSet(v *rdb.Value, epoch uint64) (*keyspace.Object, resp.Value) {
	m := value.NewSet(epoch)
	for _, member := range v.Elems {
		if _, ok := num.Parse([]byte(member)); !ok || len(v.Elems) > value.MaxInts {
			m = value.NewMixedSet(epoch)
			break
		}
	}
	for _, member := range v.Elems {
		if !m.Add(member) {
			return nil, errDumpFormat
		}
	}
	return keyspace.New(keyspace.Set, m), resp.Nil
}
