package fsm_test

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

// benchTx returns a transaction on a state of its own.
func benchTx() *fsm.Tx {
	tx := fsmtest.TxOn(fsm.NewState(), cost.Unlimited())
	tx.Now = 1
	return tx
}

func run(tx *fsm.Tx, words ...string) { fsm.Lookup(words[0]).Run(tx, fsmtest.Bulks(words...)) }

// listOfSize makes the list l of n elements.
func listOfSize(n int) *fsm.Tx {
	tx := benchTx()
	for i := range n {
		run(tx, "RPUSH", "l", "element "+strconv.Itoa(i))
	}
	return tx
}

// hashOfSize makes the hash h of n fields.
func hashOfSize(n int) *fsm.Tx {
	tx := benchTx()
	for i := range n {
		run(tx, "HSET", "h", "field"+strconv.Itoa(i), "value")
	}
	return tx
}

var benchSizes = []int{10, 1_000, 1_000_000}

func BenchmarkList(b *testing.B) {
	for _, n := range benchSizes {
		tx := listOfSize(n)
		push, pop := fsmtest.Bulks("LPUSH", "l", "element"), fsmtest.Bulks("RPOP", "l")
		b.Run(fmt.Sprintf("LPUSH+RPOP/%d", n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				fsm.Lookup("LPUSH").Run(tx, push)
				fsm.Lookup("RPOP").Run(tx, pop)
			}
		})
		middle := fsmtest.Bulks("LINDEX", "l", strconv.Itoa(n/2))
		b.Run(fmt.Sprintf("LINDEX/%d", n), func(b *testing.B) {
			for b.Loop() {
				fsm.Lookup("LINDEX").Run(tx, middle)
			}
		})
		remove := fsmtest.Bulks("LREM", "l", "1", "none")
		b.Run(fmt.Sprintf("LREM of none/%d", n), func(b *testing.B) {
			for b.Loop() {
				fsm.Lookup("LREM").Run(tx, remove)
			}
		})
	}
}

func BenchmarkHash(b *testing.B) {
	for _, n := range benchSizes {
		tx := hashOfSize(n)
		i := 0
		set, get := fsmtest.Bulks("HSET", "h", "", "value"), fsmtest.Bulks("HGET", "h", "")
		b.Run(fmt.Sprintf("HSET/%d", n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				i = (i + 7919) % n
				set[2] = strconv.AppendInt(append(set[2][:0], "field"...), int64(i), 10)
				fsm.Lookup("HSET").Run(tx, set)
			}
		})
		b.Run(fmt.Sprintf("HGET/%d", n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				i = (i + 7919) % n
				get[2] = strconv.AppendInt(append(get[2][:0], "field"...), int64(i), 10)
				fsm.Lookup("HGET").Run(tx, get)
			}
		})
	}
}

// BenchmarkWriteAfterFreeze measures the first write to a container of a
// million elements after a freeze: the clone, and the copies of the parts on
// the way to the change.
func BenchmarkWriteAfterFreeze(b *testing.B) {
	const n = 1_000_000
	for _, tt := range []struct {
		name string
		tx   *fsm.Tx
		args []string
	}{
		{"LPUSH", listOfSize(n), []string{"LPUSH", "l", "element"}},
		{"LSET", listOfSize(n), []string{"LSET", "l", "500000", "element"}},
		{"HSET", hashOfSize(n), []string{"HSET", "h", "field5", "value"}},
	} {
		args := fsmtest.Bulks(tt.args...)
		b.Run(tt.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				tt.tx.Store().Keys.Share()
				fsm.Lookup(tt.args[0]).Run(tt.tx, args)
				tt.tx.Store().Measure() // as at the end of an entry
			}
		})
	}
}
