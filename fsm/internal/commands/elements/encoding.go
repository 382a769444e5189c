package elements

import (
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// The limits of Redis's compact encodings.
const (
	maxEmbedded = 44      // bytes of a string
	MaxFields   = 512     // of a hash
	MaxPacked   = 64      // bytes of an element of a hash, set or sorted set
	maxListPack = 8 << 10 // bytes of a list's listpack
)

// Encoding returns the encoding that Redis would use. HSCAN and its kin depend on
// it (see ScansWhole), also in scripts that write, so it can only change with the level.
func Encoding(o *keyspace.Object) string {
	if o.Kind == keyspace.String && o.Bytes() > maxEmbedded {
		return "raw" // without loading it
	}
	if name := encodingOf(o.Value()); name != "" {
		return name
	}
	if _, ok := o.Integer(); ok {
		return "int"
	}
	if o.Bytes() <= maxEmbedded {
		return "embstr"
	}
	return "raw"
}

// encodingOf returns "" for a short string.
func encodingOf(held any) string {
	switch v := held.(type) {
	case *value.List:
		if v.FitsListpack(maxListPack) {
			return "listpack"
		}
		return "quicklist"
	case *value.Hash:
		return packed(v.Size(), v.Size() <= MaxFields, "hashtable", v.Sizes)
	case *value.ExpiringHash:
		if name := packed(v.Size(), v.Size() <= MaxFields, "hashtable", v.Sizes); name != "listpack" {
			return name
		}
		return "listpackex"
	case *value.Set:
		if v.Integers() {
			return "intset"
		}
		return packed(v.Size(), v.InOrder(), "hashtable", v.Sizes)
	case *value.SortedSet:
		return packed(v.Size(), v.Size() <= value.MaxSmall, "skiplist", v.Sizes)
	case *value.Stream:
		return "stream"
	case resp.Value, *value.LongString:
		return "raw"
	}
	return ""
}

// packed returns "listpack" if the container is small and none of its elements is too
// long, else large.
func packed(n int, small bool, large string, sizes func(n int, f func(key, val int))) string {
	if !small {
		return large
	}
	name := "listpack"
	sizes(n, func(key, val int) {
		if key > MaxPacked || val > MaxPacked {
			name = large
		}
	})
	return name
}
