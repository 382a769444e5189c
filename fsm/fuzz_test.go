package fsm_test

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/commands/elements"
	"github.com/trivetdb/trivet/fsm/internal/commands/keys"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/spec"
)

func FuzzDecodeEntry(f *testing.F) {
	e := sampleEntry()
	f.Add(e.Append(nil))
	f.Add((&fsm.Entry{}).Append(nil))
	f.Fuzz(func(t *testing.T, data []byte) {
		fsm.DecodeEntry(data)
		if len(data) < fsm.EntryHeader {
			return
		}
		// With the right checksum, the rest comes to its turn.
		data = bytes.Clone(data)
		data[0] = fsm.EntryFormat
		binary.LittleEndian.PutUint32(data[1:], crc32.Checksum(data[fsm.EntryHeader:], fsm.Castagnoli))
		e, err := fsm.DecodeEntry(data)
		if err != nil {
			return
		}
		again, err := fsm.DecodeEntry(e.Append(nil))
		if err != nil || len(e.Batches) != len(again.Batches) {
			t.Fatalf("got %+v, %v; want %+v", again, err, e)
		}
		for i := range e.Batches {
			a, b := e.Batches[i], again.Batches[i]
			if a.Origin != b.Origin || a.Seq != b.Seq || !bytes.Equal(a.Body, b.Body) {
				t.Fatalf("got %+v, want %+v", b, a)
			}
		}
	})
}

// FuzzApply applies any bytes as a batch: an error or results, and a state that
// is sound and the same on two nodes.
func FuzzApply(f *testing.F) {
	for _, b := range sampleEntry().Batches {
		f.Add(b.Body)
	}
	g := fsmtest.NewGenerator(f)
	for range 200 {
		c := g.Row(spec.Read | spec.Write)
		args, typed := g.Args(c)
		f.Add(fsmtest.GroupOf(c, args, typed).Append(nil, g.IntN(3)))
	}
	for range 50 { // strings that are long
		long := &fsm.Group{}
		for range 8 {
			words := stringCommand(g)
			long.Add(fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
		}
		f.Add(long.Append(nil, 0))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		a, b := fsmtest.New(t), fsmtest.New(t)
		var replies []fsm.Result
		for _, m := range []*fsmtest.Machine{a, b} {
			m.Do(1000, "MSET", "key:1", "1", "key:2", "text")
			m.Do(1000, "SET", "key:3", "v", "PX", "5")
			e := fsm.Entry{Time: 1004, Seed: 5, Batches: []fsm.Batch{{Origin: fsmtest.Origin, Seq: 100, Body: body}}}
			results, err := m.State.Apply(50, e)
			if err != nil {
				results = nil
			}
			m.Verify()
			if m == a {
				replies = results
			} else if !reflect.DeepEqual(replies, results) {
				t.Fatalf("one state answers %v, the other %v", replies, results)
			}
		}
		fsmtest.Restored(t, a.State)
		if !bytes.Equal(fsmtest.Encoded(t, a.State), fsmtest.Encoded(t, b.State)) {
			t.Fatal("the states differ")
		}
	})
}

func FuzzDecodeState(f *testing.F) {
	f.Add(sampleState(f))
	f.Add(fsmtest.Encoded(f, fsm.NewState()))
	g := fsmtest.NewGenerator(f)
	m := fsmtest.New(f)
	g.Fill(m, 300)
	f.Add(fsmtest.Encoded(f, m.State))
	f.Fuzz(func(t *testing.T, data []byte) {
		fsm.Decode(bytes.NewReader(data))
		s, err := fsm.Decode(bytes.NewReader(fsmtest.Sealed(data)))
		if err != nil {
			return
		}
		if err := s.Check(); err != nil {
			t.Fatal(err)
		}
		fsmtest.Restored(t, s)
	})
}

// FuzzRestore restores any body: an error, or a value that is sound and that DUMP
// and RESTORE bring over once more.
func FuzzRestore(f *testing.F) {
	files, err := filepath.Glob("rdb/testdata/*.dump")
	if err != nil || len(files) == 0 {
		f.Fatal(files, err)
	}
	for _, name := range files {
		data, err := os.ReadFile(name)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data[:len(data)-10])
	}
	for _, tail := range fsmtest.SampleDumps() {
		f.Add([]byte(tail[1][:len(tail[1])-10]))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		m := fsmtest.New(t)
		if v := m.Do(1, "RESTORE", "k", "0", sealedDump(body)); v.IsError() {
			if m.State.Len(0) != 0 {
				t.Fatal("an error, and a key")
			}
			return
		}
		fsmtest.Restored(t, m.State)
		first := m.Do(1, "DUMP", "k")
		if v := m.Do(1, "RESTORE", "again", "0", first.Str); v.IsError() || m.Do(1, "DUMP", "again").Str != first.Str {
			t.Fatalf("what DUMP answers is not what it was: %v", v)
		}
		if elems, bytes := keys.DumpSize(fsmtest.StoreOf(m.State).Keys.DBs.At(0).Get([]byte("k"))); len(first.Str) > bytes+elems*elements.MaxPacked {
			t.Fatalf("a dump of %d bytes where %d were charged for", len(first.Str), bytes)
		}
	})
}
