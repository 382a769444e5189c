package fsmtest

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// FlattenStrings makes all strings of a state plain ones, as a restore does.
func FlattenStrings(s *fsm.State) {
	store := StoreOf(s)
	for _, k := range store.Keys.DBs.All {
		for o := range k.All() {
			if _, long := o.Value().(*value.LongString); long {
				store.Keys.Own(k, []byte(o.Key), o).SetText(o.Text().String())
				store.Measure()
			}
		}
	}
}

// Allocated returns the bytes of memory that f takes.
func Allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// WithoutOrigins is Encoded without what even an ended request changes: the index, what origins were answered, and
// the disk space that was spent.
func WithoutOrigins(t *testing.T, s *fsm.State) []byte {
	store := StoreOf(s)
	origins, index, deliveries := store.Origins, store.Keys.Index, store.Deliveries.List
	store.Origins, store.Keys.Index, store.Deliveries.List = map[uint64]exec.LastBatch{}, 0, slices.Clone(deliveries)
	for i := range store.Deliveries.List {
		store.Deliveries.List[i].Seq, store.Deliveries.List[i].Place = 0, 0 // which follow from the batches
	}
	spent := store.Allowance.Spent
	store.Allowance.Spent = 0
	defer func() {
		store.Allowance.Spent = spent
		store.Origins, store.Keys.Index, store.Deliveries.List = origins, index, deliveries
	}()
	b := Encoded(t, s)
	return b[:len(b)-4] // the checksum
}

// Texts returns the channel and text of each message.
func Texts(messages []fsm.Message) []string {
	var all []string
	for _, m := range messages {
		all = append(all, m.Channel+" "+m.Text)
	}
	return all
}

// Expect checks a result: its outcome, and its one reply where it has any.
func Expect(t *testing.T, r fsm.Result, outcome fsm.Outcome, replies ...resp.Value) {
	t.Helper()
	if r.Outcome != outcome || fmt.Sprint(r.Replies) != fmt.Sprint(replies) {
		t.Errorf("got %v %v, want %v %v", r.Outcome, r.Replies, outcome, replies)
	}
}

// EncodedView returns the encoding of a frozen view.
func EncodedView(t *testing.T, f *fsm.Frozen) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := f.Encode(&b); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// EncodedObject returns the encoding of a value.
func EncodedObject(o *keyspace.Object) string {
	var b strings.Builder
	e := value.NewEncoder(&b)
	keyspace.EncodeObject(e, o)
	e.Flush()
	return b.String()
}

// StoreOf returns what a state replicates. It takes it from the context of a read, so the product has no
// door for tests.
func StoreOf(st *fsm.State) (store *exec.Store) {
	st.Read(fsm.Request{Command: &fsm.Command{Row: inspection, Run: func(tx *fsm.Tx, _ [][]byte) resp.Value {
		store = tx.Store()
		return resp.OK
	}}})
	return store
}

var inspection = &spec.Row{Name: "TEST|STORE", Arity: -1, Flags: spec.Read | spec.Internal}
