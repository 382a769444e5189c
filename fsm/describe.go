package fsm

import (
	"math"

	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// describe converts an object for package rdb, which encodes it.
func describe(o *object) (v rdb.Value, fail resp.Value) {
	switch c := o.val().(type) {
	case nil, *value.LongString:
		v.Str = o.text().String()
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
		v, _ = describe(&object{kind: kindHash, box: boxed(&c.Hash)})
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
		v.Kind, v.Stream = rdb.Streams, describeStream(c)
	default:
		return v, errDumpClassic
	}
	return v, resp.Nil
}

// build converts a value of package rdb to an object, which may share v's memory. The
// payload comes from a client, and package rdb checks only its format: members that come
// twice are refused here.
func build(v *rdb.Value, epoch uint64) (*object, resp.Value) {
	switch v.Kind {
	case rdb.String:
		return &object{str: v.Str}, resp.Nil
	case rdb.List:
		d := value.NewList(epoch)
		for _, s := range v.Elems {
			d.PushBack(s)
		}
		return &object{kind: kindList, box: boxed(d)}, resp.Nil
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
			return &object{kind: kindHash, box: boxed(buildExpiring(h, v))}, resp.Nil
		}
		return &object{kind: kindHash, box: boxed(h)}, resp.Nil
	case rdb.ZSet:
		z := value.NewSortedSet(epoch)
		for i, member := range v.Elems {
			if _, twice := z.Score(member); twice {
				return nil, errDumpFormat
			}
			z.Put(member, v.Scores[i])
		}
		return &object{kind: kindZSet, box: boxed(z)}, resp.Nil
	}
	return buildStream(v.Stream, epoch)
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
func buildSet(v *rdb.Value, epoch uint64) (*object, resp.Value) {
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
	return &object{kind: kindSet, box: boxed(m)}, resp.Nil
}

func rdbID(id value.StreamID) rdb.ID { return rdb.ID{Ms: id.Ms, Seq: id.Seq} }

func idOf(id rdb.ID) value.StreamID { return value.StreamID{Ms: id.Ms, Seq: id.Seq} }

func describeStream(s *value.Stream) *rdb.Stream {
	d := &rdb.Stream{Last: rdbID(s.Last), MaxDeleted: rdbID(s.Deleted), Added: s.Added}
	s.Each(value.StreamID{}, value.MaxStreamID, false, func(e *value.StreamEntry) bool {
		d.Entries = append(d.Entries, rdb.Entry{ID: rdbID(e.ID), Fields: e.Fields})
		return true
	})
	s.Groups.Each("", func(name value.Name, g *value.Group) bool {
		d.Groups = append(d.Groups, describeGroup(name, g))
		return true
	})
	return d
}

func describeGroup(name value.Name, g *value.Group) rdb.Group {
	d := rdb.Group{Name: string(name), Last: rdbID(g.Last), Read: g.Read}
	places := make(map[value.Name]int, g.Consumers.Len())
	g.Consumers.Each("", func(name value.Name, c *value.Consumer) bool {
		places[name] = len(places)
		d.Consumers = append(d.Consumers, rdb.Consumer{Name: string(name), Seen: c.Seen, Active: c.Active})
		return true
	})
	g.Pending.Each(value.StreamID{}, func(id value.StreamID, p *value.Delivery) bool {
		pending := rdb.Pending{ID: rdbID(id), Delivered: p.At, Count: uint64(p.Count), Consumer: places[p.To]}
		if p.Turn > 0 {
			d.Adopt(&pending)
		}
		d.Pending = append(d.Pending, pending)
		return true
	})
	return d
}

func buildStream(d *rdb.Stream, epoch uint64) (*object, resp.Value) {
	s := value.NewStream(epoch)
	for _, e := range d.Entries {
		s.Put(value.StreamEntry{ID: idOf(e.ID), Fields: e.Fields})
	}
	s.Last, s.Deleted, s.Added = idOf(d.Last), idOf(d.MaxDeleted), d.Added
	for i := range d.Groups {
		if !buildGroup(s, &d.Groups[i]) {
			return nil, errDumpFormat
		}
	}
	return &object{kind: kindStream, box: boxed(s)}, resp.Nil
}

// buildGroup adds a consumer group and reports whether its description is valid.
func buildGroup(s *value.Stream, d *rdb.Group) bool {
	name := value.Name(d.Name)
	if s.Groups.Get(name) != nil || d.Read < value.UnknownRead {
		return false
	}
	s.AddGroup(name, value.Group{Last: idOf(d.Last), Read: d.Read})
	g := s.EditGroup(name)
	for _, c := range d.Consumers {
		made, isNew := g.EditConsumer(s, value.Name(c.Name), c.Seen)
		if !isNew {
			return false
		}
		made.Active = c.Active
	}
	for _, p := range d.Pending {
		if p.Consumer < 0 || p.Consumer >= len(d.Consumers) || g.Pending.Get(idOf(p.ID)) != nil {
			return false
		}
		count := int64(min(p.Count, math.MaxInt64))
		g.Assign(s, idOf(p.ID), value.Delivery{To: value.Name(d.Consumers[p.Consumer].Name), At: p.Delivered, Count: count})
	}
	return true
}
