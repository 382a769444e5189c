package fsm_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// Transactions that share a group act like atomic groups of their own, also if they are skipped or rolled back.
func TestJoinedTransactions(t *testing.T) {
	r := random.New(t)
	commands := []string{
		"INCR n", "RPUSH q a", "LPOP q", "GET n", "TX|SELECT 1", "TX|ADMIT", "TX|WATCH 0 n 1", "LPUSH n wrong", "TEST|HALF INCR n",
	}
	joined, apart := fsmtest.New(t), fsmtest.New(t)
	rolledBack := 0
	for range 100 {
		var pipeline fsm.Group
		var body []byte
		var sizes []int
		for range 3 {
			var lines []string
			for range 1 + r.IntN(3) {
				lines = append(lines, commands[r.IntN(len(commands))])
			}
			tx := groupOf(lines...)
			pipeline.AddTransaction(tx)
			tx.Atomic = true
			body, sizes = tx.Append(body, 0), append(sizes, len(lines))
		}
		joined.Seq++
		got := joined.Entry(1, fsm.Batch{Origin: fsmtest.Origin, Seq: joined.Seq, Body: pipeline.Append(nil, 0)})[0].Replies
		want := apart.Entry(1, fsm.Batch{Origin: fsmtest.Origin, Seq: joined.Seq, Body: body})[0].Replies
		for ; len(got) > 0; sizes = sizes[1:] {
			n := sizes[0]
			aborted := strings.HasPrefix(want[0].Str, fsm.ExecAbort)
			if aborted {
				rolledBack++
			}
			if got[0].IsError() != aborted || !slices.EqualFunc(got[1:1+n], want[:n], func(a, b resp.Value) bool { return flatText(a) == flatText(b) }) {
				t.Fatalf("got %v, want %v", got, want)
			}
			got, want = got[1+n:], want[n:]
		}
		if len(want) > 0 || !bytes.Equal(fsmtest.WithoutOrigins(t, joined.State), fsmtest.WithoutOrigins(t, apart.State)) {
			t.Fatal("the states differ")
		}
	}
	if rolledBack == 0 {
		t.Error("no transaction was rolled back")
	}
}
