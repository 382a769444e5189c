package rdb

import (
	"fmt"
	"math"
)

// value reads a value of a type.
func (d *decoder) value(typ byte) (v Value) {
	if d.allTypes && d.newer(&v, typ) {
		return v
	}
	switch typ {
	case typeString:
		v.Str = d.string()
	case typeList, typeListZiplist, typeQuicklist, typeQuicklist2:
		v.Kind = List
		d.list(&v, typ)
	case typeSet, typeSetIntset, typeSetListpack:
		v.Kind = Set
		d.set(&v, typ)
	case typeHash, typeHashZipmap, typeHashZiplist, typeHashListpack:
		v.Kind = Hash
		d.hash(&v, typ)
	case typeHashExpiringEarly, typeListpackExpiringEarly, typeHashExpiring, typeListpackExpiring:
		d.newerHash(&v, typ)
	case typeZSet, typeZSet2, typeZSetZiplist, typeZSetListpack:
		v.Kind = ZSet
		d.zset(&v, typ)
	case typeStreams, typeStreams2, typeStreams3:
		v.Kind = Streams
		v.Stream = d.stream(typ)
	default:
		if d.err == nil {
			d.err = unknownType(typ)
		}
	}
	return v
}

func unknownType(typ byte) error {
	if typ == typeModule {
		return fmt.Errorf("value of a module of Redis 4.0's beta versions: %w", ErrNewer)
	}
	return fmt.Errorf("value of type %d: %w", typ, ErrNewer)
}

// unpack reads a string that holds a compact encoding and appends its elements.
func (d *decoder) unpack(read unpacker, elems []string) []string {
	b := d.blob()
	if d.err != nil {
		return elems
	}
	more, err := read(b, d.take)
	d.flawed(err)
	if elems == nil {
		return more
	}
	return append(elems, more...)
}

// The forms of a quicklist's nodes.
const (
	nodePlain  = 1 // an element
	nodePacked = 2
)

func (d *decoder) list(v *Value, typ byte) {
	switch typ {
	case typeList:
		d.elements(v, func() { v.Elems = append(v.Elems, d.string()) })
	case typeListZiplist:
		v.Elems = d.unpack(ziplist.unpack, nil)
	case typeQuicklist:
		d.elements(v, func() { v.Elems = d.unpack(ziplist.unpack, v.Elems) })
	case typeQuicklist2:
		d.elements(v, func() {
			switch form := d.length(); form {
			case nodePlain:
				v.Elems = append(v.Elems, d.string())
			case nodePacked:
				v.Elems = d.unpack(listpack.unpack, v.Elems)
			default:
				d.fail("node of form %d in a list", form)
			}
		})
	}
}

func (d *decoder) set(v *Value, typ byte) {
	switch typ {
	case typeSet:
		d.elements(v, func() { v.Elems = append(v.Elems, d.string()) })
	case typeSetListpack:
		v.Elems = d.unpack(listpack.unpack, nil)
	case typeSetIntset:
		v.Elems = d.unpack(unpackInts, nil)
	}
}

func (d *decoder) hash(v *Value, typ byte) {
	switch typ {
	case typeHash:
		d.elements(v, func() { v.Elems = append(v.Elems, d.string(), d.string()) })
	case typeHashZiplist:
		v.Elems = d.unpack(ziplist.unpack, nil)
	case typeHashListpack:
		v.Elems = d.unpack(listpack.unpack, nil)
	case typeHashZipmap:
		v.Elems = d.unpack(unpackZipmap, nil)
	}
	if len(v.Elems)%2 != 0 {
		d.flawed(bad("hash of %d fields and values", len(v.Elems)))
	}
}

func (d *decoder) zset(v *Value, typ byte) {
	switch typ {
	case typeZSet:
		d.elements(v, func() {
			v.Elems = append(v.Elems, d.string())
			v.Scores = append(v.Scores, d.scoreText())
		})
	case typeZSet2:
		d.elements(v, func() {
			v.Elems = append(v.Elems, d.string())
			v.Scores = append(v.Scores, math.Float64frombits(d.fixed64()))
		})
	case typeZSetZiplist:
		d.splitScores(v, d.unpack(ziplist.unpack, nil))
	case typeZSetListpack:
		d.splitScores(v, d.unpack(listpack.unpack, nil))
	}
	for _, score := range v.Scores {
		d.checkScore(score)
	}
}

func (d *decoder) checkScore(score float64) {
	if math.IsNaN(score) {
		d.flawed(bad("score that is not a number"))
	}
}

// splitScores takes members and scores in turn.
func (d *decoder) splitScores(v *Value, elems []string) {
	if len(elems)%2 != 0 {
		d.flawed(bad("sorted set of %d members and scores", len(elems)))
		return
	}
	for i := 0; i < len(elems) && d.err == nil; i += 2 {
		v.Elems = append(v.Elems, elems[i])
		v.Scores = append(v.Scores, d.parseScore(elems[i+1]))
	}
}
