package stream_test

import (
	"bytes"
	"fmt"
	"math"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/value"
)

// The encoding tells nothing of how a stream came to be.
func TestStreamEncoding(t *testing.T) {
	run := func(commands ...string) []byte {
		st := fsm.NewState()
		for i := range 1000 {
			fsmtest.Applied(t, st, 1000, fmt.Sprintf("XADD s %d f v", i+1))
		}
		fsmtest.Applied(t, st, 1000, commands...)
		var b bytes.Buffer
		e := value.NewEncoder(&b)
		fsmtest.StoreOf(st).Keys.DBs.At(2).Get([]byte("s")).Value().(*value.Stream).Encode(e)
		if err := e.Flush(); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	if !bytes.Equal(run("XTRIM s MAXLEN 300"), run("XTRIM s MINID 200", "XTRIM s MAXLEN ~ 500", "XTRIM s MINID 701")) {
		t.Error("two ways to the same stream give two encodings")
	}
}

func TestXReadKeys(t *testing.T) {
	for words, want := range map[string]string{
		"XREAD STREAMS a 0":                         "[2]",
		"XREAD COUNT 2 BLOCK 0 streams a b c 0 0 $": "[6 7 8]",
		"XREAD STREAMS a b 0":                       "[]",
		"XREAD COUNT 1 2":                           "[]",
	} {
		args := bytes.Fields([]byte(words))
		if got := fmt.Sprint(fsm.Lookup("XREAD").KeysOf(args)); got != want {
			t.Errorf("%s: got %s, want %s", words, got, want)
		}
	}
}

func TestStreamIDs(t *testing.T) {
	low, high := value.StreamID{Ms: 7, Seq: 0}, value.StreamID{Ms: 6, Seq: math.MaxUint64}
	if id, ok := high.Next(); id != low || !ok {
		t.Errorf("after %v comes %v", high, id)
	}
	if id, ok := low.Before(); id != high || !ok {
		t.Errorf("ahead of %v is %v", low, id)
	}
	if _, ok := value.MaxStreamID.Next(); ok {
		t.Error("an ID past the last")
	}
	if _, ok := (value.StreamID{}).Before(); ok {
		t.Error("an ID ahead of the first")
	}
}
