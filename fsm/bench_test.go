package fsm_test

import (
	"bytes"
	"fmt"
	"io"
	"sync"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

// million is a state that benchmarks share; -short makes it small.
var million = sync.OnceValue(func() *fsm.State {
	n := 1_000_000
	if testing.Short() {
		n = 10_000
	}
	return fsmtest.Filled(n)
})

func BenchmarkApplySet(b *testing.B) {
	const size, keys = 64, 100_000
	s := fsmtest.Filled(keys)
	var bodies [][]byte
	for i := range 100 {
		bodies = append(bodies, fsmtest.SetBatch(i*7919, size, keys))
	}
	b.ReportAllocs()
	i := uint64(1 << 20)
	for b.Loop() {
		i++
		batch := fsm.Batch{Origin: fsmtest.Origin, Seq: i, Body: bodies[i%100]}
		if _, err := s.Apply(i, fsm.Entry{Time: int64(i), Batches: []fsm.Batch{batch}}); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/size, "ns/set")
}

func BenchmarkReadGet(b *testing.B) {
	const keys = 100_000
	s := fsmtest.Filled(keys)
	var names [][]byte
	for i := range 1000 {
		names = append(names, fmt.Appendf(nil, "key:%012d", i*97))
	}
	r := fsm.Request{Command: fsm.Lookup("GET"), Args: fsmtest.Bulks("GET", ""), Scratch: new(fsm.Scratch)}
	b.ReportAllocs()
	i := 0
	for b.Loop() {
		i++
		r.Args[1] = names[i%1000]
		if s.Read(r).Str != fsmtest.Value64 {
			b.Fatal("not found")
		}
	}
}

// BenchmarkFreeze measures the freeze itself, and the first write to each of
// 64 shards after it, which copies them.
func BenchmarkFreeze(b *testing.B) {
	s := million()
	b.Run("view", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			s.Freeze()
		}
	})
	b.Run("batch after", func(b *testing.B) {
		body := fsmtest.SetBatch(5, 64, 1_000_000)
		seq := fsmtest.StoreOf(s).Keys.Index + 1<<30
		for b.Loop() {
			s.Freeze()
			seq++
			if _, err := s.Apply(seq, fsm.Entry{Time: 1, Batches: []fsm.Batch{{Origin: fsmtest.Origin, Seq: seq, Body: body}}}); err != nil {
				b.Fatal(err)
			}
		}
	})
}

func BenchmarkEncode(b *testing.B) {
	f := million().Freeze()
	n := len(fsmtest.Encoded(b, million()))
	b.SetBytes(int64(n))
	b.ReportAllocs()
	for b.Loop() {
		if err := f.Encode(io.Discard); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkDecode(b *testing.B) {
	data := fsmtest.Encoded(b, million())
	b.SetBytes(int64(len(data)))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := fsm.Decode(bytes.NewReader(data)); err != nil {
			b.Fatal(err)
		}
	}
}
