package fsmtest

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/fsm/spec"
)

// Value64 is a value of 64 bytes.
var Value64 = strings.Repeat("v", 64)

// SetBatch is a body of n SETs of 64 bytes; the keys count on from first.
func SetBatch(first, n, keys int) []byte {
	g := &fsm.Group{}
	set := fsm.Lookup("SET")
	for i := range n {
		g.Add(set, Bulks("SET", fmt.Sprintf("key:%012d", (first+i)%keys), Value64), nil)
	}
	return g.Append(nil, 0)
}

// Filled returns a state of n keys.
func Filled(n int) *fsm.State {
	s := fsm.NewStateAt(fsm.NewestLevel)
	for i := 0; i < n; i += 1000 {
		b := fsm.Batch{Origin: Origin, Seq: uint64(i + 1), Body: SetBatch(i, min(1000, n-i), n)}
		if _, err := s.Apply(uint64(i+1), fsm.Entry{Time: 1, Batches: []fsm.Batch{b}}); err != nil {
			panic(err)
		}
	}
	return s
}

// Numbered returns n different words, with others after each.
func Numbered(n int, after ...string) (words []string) {
	for i := range n {
		words = append(append(words, fmt.Sprintf("word %d", i)), after...)
	}
	return words
}

// Join makes words of strings, which it splits at spaces, and of lists of words.
func Join(parts ...any) (words []string) {
	for _, p := range parts {
		switch p := p.(type) {
		case string:
			words = append(words, strings.Fields(p)...)
		case []string:
			words = append(words, p...)
		}
	}
	return words
}

// SampleDumps are what may follow the key of RESTORE.
func SampleDumps() [][]string {
	var many []string
	for i := range 300 {
		many = append(many, fmt.Sprint("m", i))
	}
	values := []rdb.Value{
		{Str: "text"},
		{Kind: rdb.List, Elems: []string{"a", "2", ""}},
		{Kind: rdb.Set, Elems: []string{"3", "1", "2"}},
		{Kind: rdb.Set, Elems: []string{"3", "1", "a"}},
		{Kind: rdb.Set, Elems: many},
		{Kind: rdb.Hash, Elems: many},
		{Kind: rdb.Hash, Elems: many[:8], Deadlines: []int64{0, 70, 4102444800000, 400}},
		{Kind: rdb.ZSet, Elems: []string{"a", "b"}, Scores: []float64{2, -1}},
		{Kind: rdb.Streams, Stream: &rdb.Stream{Last: rdb.ID{Ms: 7}, Added: 4, Entries: []rdb.Entry{
			{ID: rdb.ID{Ms: 5, Seq: 1}, Fields: []string{"f", "v"}}, {ID: rdb.ID{Ms: 7}, Fields: []string{"f", "w"}},
		}}},
	}
	var tails [][]string
	for i, v := range values {
		tail := []string{fmt.Sprint(i % 2 * 7), string(rdb.AppendDump(nil, &v)), "REPLACE", "IDLETIME", "3"}
		tails = append(tails, tail[:2+i%2], tail)
	}
	for _, option := range []string{"REPLACE", "MERGE"} {
		one, two := rdb.ID{Ms: 1}, rdb.ID{Ms: 2}
		tails = append(tails, []string{"0", StreamPayload(rdb.Stream{
			Groups: []rdb.Group{{
				Name: "g", Last: two, Read: 2, Consumers: []rdb.Consumer{{Name: "c", Seen: 5, Active: -1}},
				Pending: []rdb.Pending{{ID: one, Consumer: rdb.NoConsumer}, {ID: two, Delivered: 3, Count: 2}}, Released: []rdb.ID{one},
			}},
			IDMP: rdb.IDMP{Duration: 9, MaxSize: 2, Added: 3, Messages: []rdb.Message{{Producer: "p", ID: "a", Entry: two}, {Producer: "p", ID: "b", Entry: one}}},
		}), option})
	}
	return tails
}

// StreamPayload returns what DUMP makes of a stream.
func StreamPayload(s rdb.Stream) string {
	return string(rdb.AppendDump(nil, &rdb.Value{Kind: rdb.Streams, Stream: &s}))
}

// Sealed returns data with the checksum that fits it.
func Sealed(data []byte) []byte {
	if len(data) < 4 {
		return data
	}
	data = bytes.Clone(data)
	body := data[:len(data)-4]
	binary.LittleEndian.PutUint32(data[len(body):], crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)))
	return data
}

// ErrRestoreLevel is the reply to a restore of data that the cluster's level does not allow.
var ErrRestoreLevel = spec.ErrorID("restore-level").Reply()

// LevelMark is the byte before the level in an encoded state.
const LevelMark = 225
