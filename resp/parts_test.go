package resp

import (
	"bytes"
	"testing"
)

func TestAppendParts(t *testing.T) {
	leaves := []Value{Str("some text"), Int(7), Nil, Float(1.5), List(), Status("OK")}
	var values []Value
	for _, kind := range []Kind{Array, Set, Push, Map, Pairs, Keyed} {
		for n := range len(leaves) + 1 {
			inner := Value{Kind: kind, Elems: leaves[:n]}
			values = append(values, inner, Value{Kind: kind, Elems: []Value{Str("key"), inner, Str("other"), List(inner)}})
		}
	}
	for _, d := range []Dialect{RESP2, RESP3, Classic, Canonical, SimpleDB} {
		for _, v := range append(values, leaves...) {
			want := v.Append(nil, d)
			if got := v.AppendParts(nil, d, 0, AppendLong[string]); !bytes.Equal(got, want) {
				t.Fatalf("dialect %d, in parts: %q, want %q", d, got, want)
			}
		}
	}
}
