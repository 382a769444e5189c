package rdb

import (
	"bytes"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

// join appends a later part of a value to the earlier ones.
func join(v, part Value) Value {
	if v.Deadlines != nil || part.Deadlines != nil {
		pad := func(v Value) []int64 { return append(v.Deadlines, make([]int64, len(v.Elems)/2-len(v.Deadlines))...) }
		part.Deadlines = append(pad(v), pad(part)...)
	}
	part.Elems, part.Scores = append(v.Elems, part.Elems...), append(v.Scores, part.Scores...)
	if v.Stream != nil {
		part.Stream.Entries = append(v.Stream.Entries, part.Stream.Entries...)
	}
	return part
}

// TestNextInParts takes every part that is offered, and gets the same keys as Next.
func TestNextInParts(t *testing.T) {
	sample, _ := sampleFile(t)
	files := map[string][]byte{"sample": sample}
	paths, _ := filepath.Glob("testdata/*.rdb")
	for _, path := range paths {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		files[path] = data
	}
	split := map[Kind]bool{}
	for name, data := range files {
		whole, parts := NewReader(bytes.NewReader(data)), NewReader(bytes.NewReader(data))
		for {
			var taken Value
			want, wantErr := whole.Next()
			got, err := parts.NextInParts(func(part Key, _ int) bool {
				taken, split[part.Value.Kind] = join(taken, part.Value), true
				return true
			})
			if err == nil {
				got.Value = join(taken, got.Value)
			}
			if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(err, wantErr) {
				t.Fatalf("%s: got %+v, %v; want %+v, %v", name, got, err, want, wantErr)
			}
			if err != nil && !errors.As(err, new(*KeyError)) {
				break
			}
		}
	}
	if len(split) != 5 {
		t.Errorf("only these kinds were split: %v", split)
	}
}

// TestDamageBetweenParts reports damage that only shows against an earlier part, or within one.
func TestDamageBetweenParts(t *testing.T) {
	stream := &Stream{Last: ID{Ms: 500}}
	for i := range 2 * maxNodeEntries {
		stream.Entries = append(stream.Entries, Entry{ID{Ms: uint64(1 + i%maxNodeEntries)}, []string{"f", "v"}})
	}
	var b bytes.Buffer
	w := NewWriter(&b)
	w.Write(&Key{Name: "out of order", Value: Value{Kind: Streams, Stream: stream}})
	w.Write(&Key{Name: "NaN", Value: Value{Kind: ZSet, Elems: []string{"a", "b", "c"}, Scores: []float64{1, math.NaN(), 3}}})
	w.Close()
	r := NewReader(&b)
	for range 2 {
		parts := 0
		_, err := r.NextInParts(func(Key, int) bool { parts++; return true })
		if !errors.As(err, new(*KeyError)) || parts != 1 {
			t.Errorf("%d parts, %v", parts, err)
		}
	}
	if _, err := r.Next(); err != io.EOF {
		t.Error(err)
	}
}
