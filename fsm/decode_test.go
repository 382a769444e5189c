package fsm_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"runtime"
	"testing"
	"testing/iotest"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
)

// sampleState encodes a state with something of everything.
func sampleState(t testing.TB) []byte {
	m := fsmtest.New(t)
	m.Do(1000, "MSET", "a", "1", "b", "text")
	m.Do(1000, "SET", "c", "v", "PX", "100")
	m.Write(1000, 15, fsm.Lookup("CLASSIC|MSET"), fsmtest.Bulks("", "n", ":5\r\n", "d", "%1\r\n$1\r\na\r\n_\r\n"),
		[]bool{false, false, true, false, true})
	m.Do(1000, "XADD", "s", "5-1", "f", "v")
	m.Do(1000, "XADD", "s", "6", "f", "v")
	m.Do(1000, "XGROUP|CREATE", "", "s", "g", "0")
	m.Do(1000, "XGROUP|CREATE", "", "s", "h", "5")
	m.Do(1000, "XREADGROUP", "GROUP", "g", "alice", "COUNT", "1", "STREAMS", "s", ">")
	m.Do(1000, "XREADGROUP", "GROUP", "g", "bob", "STREAMS", "s", ">")
	m.Entry(1000, incrBatch(fsm.Origin{ID: 9, Life: 3}, 4))
	return fsmtest.Encoded(t, m.State)
}

func TestDecodeSeesDamage(t *testing.T) {
	data := sampleState(t)
	for n := range data {
		if _, err := fsm.Decode(bytes.NewReader(data[:n])); !errors.Is(err, fsm.ErrDamaged) {
			t.Fatalf("the first %d bytes: got %v", n, err)
		}
	}
	for at := range data {
		damaged := bytes.Clone(data)
		damaged[at] ^= 1 << (at % 8)
		if _, err := fsm.Decode(bytes.NewReader(damaged)); err == nil {
			t.Fatalf("byte %d is not noticed", at)
		}
	}
}

func TestDecodeErrors(t *testing.T) {
	data := sampleState(t)
	newer := bytes.Clone(data)
	newer[len(fsm.StateMagic)]++
	if _, err := fsm.Decode(bytes.NewReader(newer)); !errors.Is(err, fsm.ErrNewer) {
		t.Errorf("a newer format: got %v", err)
	}
	broken := errors.New("disk on fire")
	r := io.MultiReader(bytes.NewReader(data[:40]), iotest.ErrReader(broken))
	if _, err := fsm.Decode(r); !errors.Is(err, broken) {
		t.Errorf("got %v, want what the reader said", err)
	}
	if _, err := fsm.Decode(iotest.OneByteReader(bytes.NewReader(data))); err != nil {
		t.Errorf("byte by byte: %v", err)
	}
}

// head starts an encoding by hand: at index 5, time 7.
func head(rest ...byte) []byte {
	b := append([]byte(fsm.StateMagic), fsm.StateFormat)
	b = binary.LittleEndian.AppendUint64(b, 5)
	b = binary.LittleEndian.AppendUint64(b, 7)
	return append(b, rest...)
}

func TestDecodeRefusesWhatWeNeverWrite(t *testing.T) {
	key := func(name byte, rev byte, expire ...byte) []byte {
		b := []byte{1, name, byte(keyspace.String)}
		b = append(b, append(expire, make([]byte, 8-len(expire))...)...)
		return append(b, rev, 1, 'v')
	}
	join := func(parts ...[]byte) []byte { return head(bytes.Join(parts, nil)...) }
	origin := []byte{1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 1, 0}
	end := []byte{0, 0, 0, 0, 0}
	if _, err := fsm.Decode(bytes.NewReader(fsmtest.Sealed(join([]byte{1}, origin, []byte{1, 1}, key('k', 5), end)))); err != nil {
		t.Fatalf("what is right is refused: %v", err)
	}
	past := []byte{0, 0, 0, 0, 0, 0, 0, 0x80}
	for name, data := range map[string][]byte{
		"key twice":       join([]byte{0, 1, 2}, key('k', 5), key('k', 5), end),
		"future revision": join([]byte{0, 1, 1}, key('k', 6), end),
		"deadline":        join([]byte{0, 1, 1}, key('k', 5, past...), end),
		"origin twice":    join([]byte{2}, origin, origin, end),
		"empty database":  join([]byte{0, 1, 0}, end),
		"database twice":  join([]byte{0, 1, 1}, key('k', 5), []byte{1, 1}, key('l', 5), end),
		"database 17":     join([]byte{0, 18, 1}, key('k', 5), end),
		"schedule":        join([]byte{0, 17, 1}, key('k', 5), end),
		"long number":     join([]byte{0x80, 0}, end),
		"huge number":     join(bytes.Repeat([]byte{0xff}, 10), end),
	} {
		if _, err := fsm.Decode(bytes.NewReader(fsmtest.Sealed(data))); !errors.Is(err, fsm.ErrDamaged) {
			t.Errorf("%s: got %v", name, err)
		}
	}
	kind := join([]byte{0, 1, 1, 1, 'k', 200}, make([]byte, 9), end)
	if _, err := fsm.Decode(bytes.NewReader(fsmtest.Sealed(kind))); !errors.Is(err, fsm.ErrNewer) {
		t.Errorf("an unknown kind: got %v", err)
	}
}

// Memory goes with the bytes that came, not with what they claim.
func TestClaimsCostNothing(t *testing.T) {
	huge := binary.AppendUvarint(nil, 1<<62)
	states := map[string][]byte{
		"origins":  head(huge...),
		"replies":  head(append(append([]byte{1}, make([]byte, 13)...), huge...)...),
		"keys":     head(append([]byte{0, 1}, huge...)...),
		"a key":    head(append([]byte{0, 1, 1}, huge...)...),
		"a string": head(append(append([]byte{0, 1, 1, 1, 'k', 0}, make([]byte, 9)...), huge...)...),
		"a value":  head(append(append([]byte{0, 1, 1, 1, 'k', 2}, make([]byte, 9)...), huge...)...),
	}
	var before, after runtime.MemStats
	for name, data := range states {
		runtime.ReadMemStats(&before)
		if _, err := fsm.Decode(bytes.NewReader(data)); !errors.Is(err, fsm.ErrDamaged) {
			t.Errorf("%s: got %v", name, err)
		}
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; used > 8<<20 {
			t.Errorf("%s: took %d bytes", name, used)
		}
	}
	entry := append([]byte{fsm.EntryFormat, 0, 0, 0, 0}, make([]byte, 16)...)
	entry = append(entry, huge...)
	binary.LittleEndian.PutUint32(entry[1:], crc32.Checksum(entry[fsm.EntryHeader:], fsm.Castagnoli))
	if _, err := fsm.DecodeEntry(entry); !errors.Is(err, fsm.ErrDamaged) {
		t.Errorf("an entry: got %v", err)
	}
}

// An encoder whose writer fails says so.
func TestEncodeErrors(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(0, "SET", "k", "v")
	r, w := io.Pipe()
	r.Close()
	if err := m.State.Freeze().Encode(w); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("got %v", err)
	}
}
