package fsm_test

import (
	"bytes"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"
	"unsafe"
	"weak"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/resp"
)

func writerTo(m *fsmtest.Machine) func(words ...string) resp.Value {
	return func(words ...string) resp.Value {
		return m.Write(1, 0, fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
	}
}

// allocatedBy returns how many bytes f allocates. No other test may run meanwhile.
func allocatedBy(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

// A snapshot makes no copy of a kept reply or a long string, and a restart makes about one.
func TestSnapshotOfLargeReply(t *testing.T) {
	const size = 16_000_000
	for _, words := range [][]string{
		{"EVAL", "local all = {} for i = 1, 320 do all[i] = ('x'):rep(50000) end return all", "0"},
		{"RPUSH", "l", strings.Repeat("x", size)},
	} {
		m := fsmtest.New(t)
		writerTo(m)(words...)
		frozen := m.State.Freeze()
		if n := allocatedBy(func() { frozen.Encode(io.Discard) }); n > size/8 {
			t.Errorf("%s: encoding allocates %d bytes", words[0], n)
		}
		var encoded, again bytes.Buffer
		frozen.Encode(&encoded)
		var s *fsm.State
		var err error
		if n := allocatedBy(func() { s, err = fsm.Decode(bytes.NewReader(encoded.Bytes())) }); err != nil || n > size*3/2 {
			t.Fatalf("%s: decoding allocates %d bytes: %v", words[0], n, err)
		}
		if s.Freeze().Encode(&again); encoded.Len() < size || !bytes.Equal(again.Bytes(), encoded.Bytes()) {
			t.Errorf("%s: the decoded state differs", words[0])
		}
		if _, err := fsm.Decode(bytes.NewReader(encoded.Bytes()[:size/2])); err == nil {
			t.Errorf("%s: half of it is decoded", words[0])
		}
	}
}

// The undo window does not keep a large reply once its origin has gone on, nor a delivered pop.
func TestLargeReplyLetGo(t *testing.T) {
	for name, steps := range map[string][][]string{
		"reply": {{"LPOP", "l"}, {"TX|ADMIT"}},
		"pop":   {{"TX|POP", "1", "LPOP", "l"}, {"TX|ADMIT"}, {"TX|DELIVERED", "1"}},
	} {
		m := fsmtest.New(t)
		do := writerTo(m)
		do("RPUSH", "l", strings.Repeat("x", 2<<20))
		job := weak.Make(unsafe.StringData(do(steps[0]...).Str))
		for _, words := range steps[1:] {
			do(words...)
		}
		if runtime.GC(); job.Value() != nil {
			t.Errorf("the %s is still in memory", name)
		}
		runtime.KeepAlive(m)
	}
}

// Large writes keep to the shares of the smallest node, alone and together.
func TestLargeWithinShares(t *testing.T) {
	const memory = 512 << 20
	s := fsmtest.NewSender(t)
	s.Do("SETTINGS|SET", "node-memory", fmt.Sprint(memory))
	begin := func(origin uint64, size int) resp.Value {
		s.Origin.ID = origin
		return s.Do("LARGE|BEGIN", "1", fmt.Sprint(size))
	}
	if v := begin(1, 140<<20); !strings.Contains(v.Str, "space for one of 133 MB") {
		t.Errorf("too large for the node: got %v", v)
	}
	if v := begin(1, 128<<20); v.Int != 1 {
		t.Errorf("the largest request: got %v", v)
	}
	half := cost.RequestShare.Of(memory) / 2
	if a, b, c := begin(1, half), begin(2, half), begin(3, 1); a.Int != 1 || b.Int != 1 || c.Int != 0 {
		t.Errorf("three at once: got %v, %v and %v", a, b, c)
	}
}

// Larger nodes let more pops be on their way, and keep them all.
func TestPopsWithinShares(t *testing.T) {
	m := fsmtest.New(t)
	do := writerTo(m)
	do("SETTINGS|SET", "node-memory", fmt.Sprint(1<<30))
	for range 2 {
		do("EVAL", "local s = ('x'):rep(8e6) for i = 1, 13 do redis.call('RPUSH', 'l', s) end", "0")
	}
	for i := range 26 {
		do("TX|POP", fmt.Sprint(i+1), "LPOP", "l")
	}
	if n := len(fsmtest.StoreOf(m.State).Deliveries.List); n != 25 {
		t.Errorf("%d pops of 8 MB are kept", n)
	}
}

// A read whose reply grows name by name stops at Request.Light, too.
func TestLightKeys(t *testing.T) {
	m := fsmtest.New(t)
	writerTo(m)("EVAL", "for i = 1, 2000 do redis.call('SET', i, '') end", "0")
	for light, want := range map[int]int{64 << 10: 0, 1 << 20: 2000} {
		v := m.State.Read(fsm.Request{Command: fsm.Lookup("KEYS"), Args: fsmtest.Bulks("KEYS", "*"), Light: light})
		if len(v.Elems) != want || want == 0 && v.Str != fsm.TooLarge.Str {
			t.Errorf("within %d bytes: %d names, %q", light, len(v.Elems), v.Str)
		}
	}
}
