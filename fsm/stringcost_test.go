package fsm_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc64"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// repeated returns a command and n times the same argument.
func repeated(n int, arg string, words ...string) []string {
	return append(words, slices.Repeat([]string{arg}, n)...)
}

// costly returns commands that take more work than one may do, on what fillCostly
// makes.
func costly() map[string][]string {
	fields := []string{"BITFIELD", "big"}
	for i := range 20_000 {
		fields = append(fields, "SET", "u8", fmt.Sprint("#", i*3331), "1")
	}
	return map[string][]string{
		"BITOP":    repeated(20, "big", "BITOP", "OR", "to"),
		"PFCOUNT":  repeated(12_000, "hll", "PFCOUNT"),
		"PFMERGE":  repeated(12_000, "hll", "PFMERGE", "to"),
		"PFADD":    repeated(20_000, "a", "PFADD", "odd"),
		"BITFIELD": fields,
		"RESTORE LZF": {"RESTORE", "to", "0", sealedDump(append([]byte{1, 4}, // a list of four
			slices.Repeat([]byte(lzfString(60<<20)), 4)...)), "REPLACE"},
		"RESTORE integers": {"RESTORE", "to", "0", sealedDump(intset(1 << 20)), "REPLACE"},
	}
}

// replying are commands on it whose replies would be too large.
func replying() map[string][]string {
	return map[string][]string{
		"MGET":         repeated(3, "big", "MGET"),
		"CLASSIC|MGET": repeated(3, "big", "CLASSIC|MGET"),
	}
}

func fillCostly(m *fsmtest.Machine) {
	m.Checks = false
	m.Big("SETRANGE", "big", num.Format(int64(syntax.MaxString-1)), "x")
	m.Big("PFADD", "hll", "a")
	m.Big("SET", "odd", oddHLL())
}

// oddHLL is a hyperLogLog of the sparse encoding that is as long as one can be.
func oddHLL() string {
	b := []byte("HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80") // sparse, with no cached count
	for range 1 << 14 {
		b = append(b, 0x80) // one register of rank 1
	}
	return string(b)
}

// lzfString returns n bytes as RDB data that was compressed.
func lzfString(n int) string {
	packed := []byte{0, 'x'}
	for left := n - 1; left > 0; {
		run := min(left, 264)
		if run < 9 {
			for range run {
				packed = append(packed, 0, 'x')
			}
		} else {
			packed = append(packed, 7<<5, byte(run-9), 0)
		}
		left -= run
	}
	long := func(n int) []byte { return []byte{0x80, byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n)} }
	return "\xc3" + string(long(len(packed))) + string(long(n)) + string(packed)
}

// sealedDump returns what DUMP answers with a body.
func sealedDump(body []byte) string {
	b := append(bytes.Clone(body), 10, 0) // the version
	sum := ^crc64.Update(^uint64(0), crc64.MakeTable(0x95ac9329ac4bc9b5), b)
	return string(binary.LittleEndian.AppendUint64(b, sum))
}

// intset returns an intset as RDB data.
func intset(n int) []byte {
	b := []byte{11, 0x80, 0, 0, 0, 0, 4, 0, 0, 0, byte(n), byte(n >> 8), byte(n >> 16), byte(n >> 24)}
	for i := range n {
		b = append(b, byte(i), byte(i>>8), byte(i>>16), byte(i>>24))
	}
	size := len(b) - 6
	copy(b[2:], []byte{byte(size >> 24), byte(size >> 16), byte(size >> 8), byte(size)})
	return b
}

// What takes too much work ends without effect at the least work-limit, and is done, or
// refused as ever, at level 0.
func TestStringsCost(t *testing.T) {
	m := fsmtest.New(t).LeastWorkLimit()
	m.Set("work-memory", "4gb") // each source of BITOP counts, although they are the same
	fillCostly(m)
	odd := fsmtest.EncodedObject(fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("odd")))
	for what, words := range costly() {
		var v resp.Value
		if n := fsmtest.Allocated(func() { v = m.Big(words...) }); v.Str != spec.ErrorID("work-limit").Reply(cost.Limit).Str || n > 300<<20 { // what has written is run twice
			t.Errorf("%s: %d MB, %.80v", what, n>>20, v)
		}
	}
	bomb := sealedDump([]byte("\x00" + lzfString(syntax.MaxString+1)))
	if v := m.Big("RESTORE", "to", "0", bomb); v.Str != spec.ErrorID("dump-too-large").Reply().Str {
		t.Errorf("a string that is too long: %.80v", v)
	}
	for what, words := range replying() {
		if v := m.Big(words...); v.Str != spec.ErrorID("reply-over-data").Reply().Str {
			t.Errorf("%s: %.80v", what, v.Str)
		}
	}
	if fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("to")) != nil || fsmtest.EncodedObject(fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("odd"))) != odd {
		t.Error("a command that was ended had an effect")
	}
	if !random.Long {
		return
	}
	old := fsmtest.New(t)
	old.State = fsm.NewState()
	fillCostly(old)
	for what, words := range costly() {
		old.Big("DEL", "to")
		if v := old.Big(words...); v.IsError() {
			t.Errorf("%s, at level 0: %v", what, v)
		}
	}
}

// What a script does again and again is charged for as often.
func TestStringCommandsAddUp(t *testing.T) {
	t.Parallel()
	m := fsmtest.New(t)
	fillCostly(m)
	m.Big("RPUSH", "l", "g")
	a, b := strings.Repeat("ab", 2048), strings.Repeat("ba", 2048)
	m.Big("MSET", "a", a, "b", b, "f", strings.Repeat("1", 5000))
	for most, commands := range map[int][][]string{
		10: {
			{"BITCOUNT", "big"}, {"BITPOS", "big", "1"}, {"GET", "big"}, {"DUMP", "big"}, {"SORT", "l", "BY", "nosort", "GET", "bi*"},
			{"GETRANGE", "big", "1", "-2"}, {"BITOP", "NOT", "to", "big"},
			{"SET", "to", m.Big("GET", "big").Str}, {"SETBIT", "new", "500000000", "1"},
		},
		20:     {{"LCS", "a", "b"}, {"LCS", "a", "b", "IDX"}, {"LCS", "b", "a", "LEN"}},
		5000:   {{"INCRBYFLOAT", "f", "1"}, {"INCREX", "f", "BYFLOAT", "1"}, {"PFCOUNT", "hll", "hll"}, {"PFADD", "odd", "a"}},
		200000: {{"SETRANGE", "wide", "77777", "x"}, {"APPEND", "wide", "x"}},
	} {
		for _, words := range commands {
			c, args := fsm.Lookup(words[0]), fsmtest.Bulks(words...)
			tx := fsmtest.TxOn(m.State, cost.New(cost.Limit))
			tx.Now = 1
			n := 0
			for fsm.RunRead(tx, c, args, nil).Str != limits.ErrWork.Str && n <= most {
				if n++; words[1] == "new" {
					fsmtest.StoreOf(m.State).Keys.Drop(fsmtest.StoreOf(m.State).Keys.DBs.Open(0), "new", fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("new")))
				}
			}
			fsmtest.StoreOf(m.State).Measure()
			if n > most {
				t.Errorf("%.60q may run more than %d times", words, most)
			}
		}
	}
}
