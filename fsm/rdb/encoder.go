package rdb

import (
	"encoding/binary"
	"math"
	"strconv"
)

// An encoder appends fields.
type encoder struct{ b []byte }

func (e *encoder) byte(b byte)      { e.b = append(e.b, b) }
func (e *encoder) fixed64(n uint64) { e.b = binary.LittleEndian.AppendUint64(e.b, n) }

func (e *encoder) length(n uint64) {
	switch {
	case n < 1<<6:
		e.byte(byte(n))
	case n < 1<<14:
		e.b = append(e.b, length14|byte(n>>8), byte(n))
	case n <= math.MaxUint32:
		e.b = binary.BigEndian.AppendUint32(append(e.b, lengthLong), uint32(n))
	default:
		e.b = binary.BigEndian.AppendUint64(append(e.b, lengthLong+1), n)
	}
}

// string writes a string. One that is a small integer becomes binary, as in Redis.
func (e *encoder) string(s string) {
	if n, ok := integer(s); ok && n == int64(int32(n)) {
		switch {
		case n == int64(int8(n)):
			e.b = append(e.b, lengthString+stringInt8, byte(n))
		case n == int64(int16(n)):
			e.b = binary.LittleEndian.AppendUint16(append(e.b, lengthString+stringInt16), uint16(n))
		default:
			e.b = binary.LittleEndian.AppendUint32(append(e.b, lengthString+stringInt32), uint32(n))
		}
		return
	}
	e.text(s)
}

func (e *encoder) text(s string) {
	e.length(uint64(len(s)))
	e.b = append(e.b, s...)
}

// integer returns the integer that s is the decimal form of, if there is one.
func integer(s string) (int64, bool) {
	if len(s) == 0 || len(s) > 20 || s[0] > '9' || s[0] == '+' {
		return 0, false
	}
	n, err := strconv.ParseInt(s, 10, 64)
	return n, err == nil && decimal(n) == s
}

// types has the type that each kind of value is written as, the simplest one. Redis chooses its own
// encoding when it loads them.
var types = map[Kind]byte{
	String: typeString, List: typeList, Set: typeSet, Hash: typeHash, ZSet: typeZSet2,
}

func (e *encoder) value(v *Value) {
	switch v.Kind {
	case String:
		e.string(v.Str)
	case Hash:
		if v.Deadlines != nil {
			e.expiringHash(v)
			return
		}
		e.length(uint64(len(v.Elems) / 2))
		e.strings(v.Elems)
	case ZSet:
		e.length(uint64(len(v.Elems)))
		for i, s := range v.Elems {
			e.string(s)
			e.fixed64(math.Float64bits(v.Scores[i]))
		}
	case Streams:
		e.stream(v.Stream)
	default:
		e.length(uint64(len(v.Elems)))
		e.strings(v.Elems)
	}
}

func (e *encoder) strings(list []string) {
	for _, s := range list {
		e.string(s)
	}
}

// The size of a stream's nodes, as in Redis by default.
const (
	maxNodeEntries = 100
	maxNodeBytes   = 4096
)

func (e *encoder) stream(s *Stream) {
	var nodes [][]Entry
	rest := s.Entries
	for len(rest) > 0 {
		n := nodeSize(rest)
		nodes = append(nodes, rest[:n])
		rest = rest[n:]
	}
	e.length(uint64(len(nodes)))
	for _, entries := range nodes {
		e.streamNode(entries)
	}
	first := ID{}
	if len(s.Entries) > 0 {
		first = s.Entries[0].ID
	}
	e.streamState(s, len(s.Entries), first)
}

func (e *encoder) streamNode(entries []Entry) {
	e.length(16)
	e.rawID(entries[0].ID)
	e.text(string(packEntries(entries)))
}

// streamState writes what follows the n entries of a stream.
func (e *encoder) streamState(s *Stream, n int, first ID) {
	e.length(uint64(n))
	e.streamID(s.Last)
	e.streamID(first)
	e.streamID(s.MaxDeleted)
	e.length(s.Added)
	e.length(uint64(len(s.Groups)))
	typ, _ := s.form()
	for i := range s.Groups {
		e.group(&s.Groups[i], typ)
	}
	if typ >= typeStreams4 {
		e.idmp(s.IDMP)
	}
}

// nodeSize returns how many entries go into the next node, at least one.
func nodeSize(entries []Entry) int {
	bytes := 0
	for i, entry := range entries {
		for _, f := range entry.Fields {
			bytes += len(f) + 2
		}
		if i > 0 && (i == maxNodeEntries || bytes > maxNodeBytes) {
			return i
		}
	}
	return len(entries)
}

func (e *encoder) streamID(id ID) {
	e.length(id.Ms)
	e.length(id.Seq)
}

func (e *encoder) rawID(id ID) {
	e.b = binary.BigEndian.AppendUint64(e.b, id.Ms)
	e.b = binary.BigEndian.AppendUint64(e.b, id.Seq)
}

func (e *encoder) group(g *Group, typ byte) {
	e.text(g.Name)
	e.streamID(g.Last)
	e.length(uint64(g.Read))
	e.length(uint64(len(g.Pending)))
	of := make([][]ID, len(g.Consumers))
	for _, p := range g.Pending {
		e.rawID(p.ID)
		e.fixed64(uint64(p.Delivered))
		e.length(p.Count)
		if p.Consumer != NoConsumer {
			of[p.Consumer] = append(of[p.Consumer], p.ID)
		}
	}
	e.length(uint64(len(g.Consumers)))
	for i, c := range g.Consumers {
		e.text(c.Name)
		e.fixed64(uint64(c.Seen))
		if typ >= typeStreams3 {
			e.fixed64(uint64(c.Active))
		}
		e.rawIDs(of[i])
	}
	if typ >= typeStreams5 {
		e.rawIDs(g.Released)
	}
}

func (e *encoder) rawIDs(ids []ID) {
	e.length(uint64(len(ids)))
	for _, id := range ids {
		e.rawID(id)
	}
}
