package str_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// What reads nothing new must not change the state, so that it costs no copy.
func TestBitmapsUnchanged(t *testing.T) {
	m := fsmtest.New(t)
	run := func(words ...string) resp.Value {
		return m.Write(1, 0, fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
	}
	run("SETBIT", "b", "9", "1")
	o := fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("b"))
	rev := o.Rev
	run("SETBIT", "b", "9", "1")
	run("BITFIELD", "b", "GET", "u8", "0", "GET", "u8", "99")
	run("BITFIELD", "b", "SET", "u8", "8", "64")
	run("BITFIELD", "none", "GET", "u8", "0")
	if now := fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("b")); now.Rev != rev {
		t.Error("a command that changed nothing changed the object")
	}
	if m.State.Len(0) != 1 {
		t.Error("a key was made")
	}
}

func TestFrozenBitmap(t *testing.T) {
	m := fsmtest.New(t)
	m.Write(1, 0, fsm.Lookup("SETBIT"), fsmtest.Bulks("SETBIT", "b", "9", "1"), nil)
	want := fsmtest.Encoded(t, m.State)
	frozen := m.State.Freeze()
	m.Write(1, 0, fsm.Lookup("SETBIT"), fsmtest.Bulks("SETBIT", "b", "2", "1"), nil)
	m.Write(1, 0, fsm.Lookup("BITFIELD"), fsmtest.Bulks("BITFIELD", "b", "SET", "u8", "0", "7"), nil)
	var b bytes.Buffer
	if err := frozen.Encode(&b); err != nil || !bytes.Equal(b.Bytes(), want) {
		t.Errorf("the frozen view changed: %v", err)
	}
}

var setbit = fsm.Lookup("SETBIT").Run

func BenchmarkSetBit(b *testing.B) {
	for _, size := range []int{1 << 10, 1 << 20} {
		b.Run(num.Format(int64(size)), func(b *testing.B) {
			s := fsm.NewState()
			tx := fsmtest.TxOn(s, cost.Unlimited())
			tx.Put([]byte("b"), &keyspace.Object{Str: strings.Repeat("\x00", size)})
			bits := [][][]byte{fsmtest.Bulks("SETBIT", "b", "4000", "1"), fsmtest.Bulks("SETBIT", "b", "4000", "0")}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				setbit(tx, bits[i%2])
			}
		})
	}
}
