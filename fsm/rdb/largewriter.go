package rdb

import (
	"bufio"
	"io"
	"iter"
	"math"
)

// This file has the Writer's methods for values that do not fit into memory. They do not return errors. Those
// that write an element report whether to go on, and Err says why not.

// A Format is named after the oldest server that reads it.
type Format uint8

// The formats. Later versions of Redis read all of Redis's, and Valkey reads Redis72 too.
const (
	Redis72 Format = iota
	Redis74        // adds hash fields that expire
	Redis88        // adds the IDMP state and released entries of streams
	Valkey9        // Redis72 with hash fields that expire
)

var headers = [...]string{Redis72: "REDIS0011", Redis74: "REDIS0012", Redis88: "REDIS0014", Valkey9: "VALKEY080"}

// NewFormatWriter is NewWriter for a format. The caller must leave out what that cannot hold.
func NewFormatWriter(w io.Writer, format Format) *Writer {
	f := &Writer{w: bufio.NewWriterSize(w, 256<<10), db: -1, format: format}
	f.e.b = []byte(headers[format])
	f.send()
	return f
}

// Err returns the first error of the underlying writer.
func (f *Writer) Err() error { return f.err }

// Begin starts a list, set, hash or sorted set of n elements. It ignores k's value.
func (f *Writer) Begin(k *Key, kind Kind, n int) {
	f.head(k, types[kind])
	f.e.length(uint64(n))
}

// Element writes an element of a list or set, or in turn a field and its value.
func (f *Writer) Element(s string) bool {
	f.e.string(s)
	return f.send() == nil
}

// Member writes an element of a sorted set.
func (f *Writer) Member(member string, score float64) bool {
	f.e.string(member)
	f.e.fixed64(math.Float64bits(score))
	return f.send() == nil
}

// BeginExpiring starts a hash of n fields, the first of which expires at that time.
func (f *Writer) BeginExpiring(k *Key, n int, first int64) {
	if f.earliest = first; f.format == Valkey9 {
		f.head(k, valkeyHashExpiring)
	} else {
		f.head(k, typeHashExpiring)
		f.e.fixed64(uint64(first))
	}
	f.e.length(uint64(n))
}

// Field writes a field of such a hash, with its deadline or 0.
func (f *Writer) Field(name, value string, at int64) bool {
	switch {
	case f.format == Valkey9:
	case at == 0:
		f.e.length(0)
	default:
		f.e.length(uint64(at - f.earliest + 1))
	}
	f.e.string(name)
	f.e.string(value)
	if f.format == Valkey9 {
		if at == 0 {
			at = -1
		}
		f.e.fixed64(uint64(at))
	}
	return f.send() == nil
}

// Stream writes a stream of n entries and about so many bytes. The stream in k has everything but the entries.
func (f *Writer) Stream(k *Key, n, bytes int, entries iter.Seq[Entry]) {
	s := k.Value.Stream
	typ, _ := s.form()
	f.head(k, typ)
	// The number of nodes comes first, so all get the same number of entries.
	perNode := min(max(maxNodeBytes/(bytes/max(n, 1)+1), 1), maxNodeEntries)
	f.e.length(uint64((n + perNode - 1) / perNode))
	var node []Entry
	var first ID
	seen := 0
	for e := range entries {
		if seen++; seen == 1 {
			first = e.ID
		}
		if node = append(node, e); len(node) == perNode || seen == n {
			f.e.streamNode(node)
			if node = node[:0]; f.send() != nil {
				return
			}
		}
	}
	f.e.streamState(s, n, first)
	f.send()
}
