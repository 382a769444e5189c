package str_test

import (
	"fmt"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/test/random"
)

// No bytes may make a command panic.
func TestDamagedHyperLogLogs(t *testing.T) {
	t.Parallel()
	g := fsmtest.NewGenerator(t)
	m := fsmtest.New(t)
	for range random.Size(500, 3000) {
		b := append([]byte("HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80"), random.Bytes(g.Rand, g.IntN(300))...)
		m.Write(1, 0, fsm.Lookup("SET"), fsmtest.Bulks("SET", "h", string(b)), nil)
		for _, words := range [][]string{{"PFADD", "h", "a", "b", "c", g.Key()}, {"PFCOUNT", "h"}, {"PFMERGE", "h"}} {
			m.Write(1, 0, fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
		}
	}
}

var (
	pfadd   = fsm.Lookup("PFADD").Run
	pfcount = fsm.Lookup("PFCOUNT").Run
	pfmerge = fsm.Lookup("PFMERGE").Run
)

func BenchmarkPFAdd(b *testing.B) {
	for _, n := range []int{100, 1000, 100_000} {
		b.Run(num.Format(int64(n)), func(b *testing.B) {
			tx := fsmtest.TxOn(fsm.NewState(), cost.Unlimited())
			for i := range n {
				pfadd(tx, [][]byte{nil, []byte("h"), fmt.Append(nil, i)})
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				pfadd(tx, [][]byte{nil, []byte("h"), fmt.Append(nil, i%n)})
			}
		})
	}
}

func BenchmarkPFMerge(b *testing.B) {
	tx := fsmtest.TxOn(fsm.NewState(), cost.Unlimited())
	for i := range 2000 {
		pfadd(tx, [][]byte{nil, fmt.Append(nil, "h", i%2), fmt.Append(nil, i)})
	}
	for b.Loop() {
		tx.Remove([]byte("to"))
		pfmerge(tx, fsmtest.Bulks("PFMERGE", "to", "h0", "h1"))
	}
}

func BenchmarkPFCount(b *testing.B) {
	tx := fsmtest.TxOn(fsm.NewState(), cost.Unlimited())
	for i := range 100_000 {
		pfadd(tx, [][]byte{nil, []byte("h"), fmt.Append(nil, i)})
	}
	for b.Loop() {
		pfcount(tx, fsmtest.Bulks("PFCOUNT", "h"))
	}
}
