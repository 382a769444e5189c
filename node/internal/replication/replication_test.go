package replication

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/node/internal/psync"
	"github.com/trivetdb/trivet/test/random"
)

func effects(id string, offset int64, b []byte) fsm.Effects {
	return fsm.Effects{Feed: fsm.Feed{Position: fsm.Position{ID: id, Offset: offset}, Previous: fsm.Position{ID: "old", Offset: 10}}, Bytes: b}
}

func TestBacklogResumes(t *testing.T) {
	b := NewBacklog(0)
	b.Add(effects("new", 10, []byte("abc")))
	b.Add(effects("new", 13, []byte("def")))
	tails := map[*tail]string{}
	for from, want := range map[fsm.Position]string{
		{ID: "new", Offset: 12}: "cdef", {ID: "old", Offset: 10}: "abcdef", {ID: "new", Offset: 16}: "",
		{ID: "new", Offset: 9}: "none", {ID: "new", Offset: 17}: "none", {ID: "old", Offset: 11}: "none", {ID: "other", Offset: 12}: "none",
	} {
		if r := b.tail(from); (r == nil) != (want == "none") {
			t.Errorf("from %v: got %v, want %q", from, r, want)
		} else if r != nil {
			tails[r] = want
		}
	}
	b.Add(effects("new", 99, []byte("after a gap")))
	for r, want := range tails {
		got, err := io.ReadAll(readerFunc(func(p []byte) (int, error) { return r.read(t.Context(), p) }))
		if string(got) != want || err != errEnded {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}

func TestBacklogIsBounded(t *testing.T) {
	b, entry := NewBacklog(0), make([]byte, 1<<20)
	b.Add(effects("id", 0, nil))
	slow := b.tail(fsm.Position{ID: "id"})
	for i := range 40 {
		b.Add(effects("id", int64(i*len(entry)), entry))
	}
	if _, err := slow.read(t.Context(), entry); err != errBehind || b.current.end-b.current.start != b.size {
		t.Errorf("got %v, with %d bytes kept", err, b.current.end-b.current.start)
	}
}

func TestBacklogShrinks(t *testing.T) {
	b, large := NewBacklog(0), make([]byte, 40<<20)
	b.Add(effects("id", 0, large))
	b.Add(effects("id", int64(len(large)), []byte("abc")))
	if &b.current.chunks[0][0] != &large[0] {
		t.Error("a large entry was copied")
	}
	b.Shrink()
	if b.tail(fsm.Position{ID: "id"}) != nil || b.tail(fsm.Position{ID: "id", Offset: int64(len(large))}) == nil {
		t.Errorf("it has the bytes from %d on", b.current.start)
	}
}

// A spool takes a whole stream before anybody reads, if the disk has room. If not, it takes only a little.
func TestSpool(t *testing.T) {
	data := make([]byte, 40<<20)
	for i, r := 0, random.New(t); i < len(data); i += 1000 {
		data[i] = byte(r.Uint32())
	}
	for _, free := range []int64{0, 1 << 40} {
		dir, source := t.TempDir(), bytes.NewReader(data)
		var taken atomic.Int64
		disk := Disk{Scratch: func() (*os.File, error) { return os.CreateTemp(dir, "") }, Free: func() int64 { return free }}
		s := startSpool(t.Context(), disk, func(_ context.Context, b []byte) (int, error) {
			n, err := source.Read(b[:100_000])
			taken.Add(int64(n))
			return n, err
		})
		if free > 0 {
			<-s.done
		}
		var got bytes.Buffer
		_, err := io.Copy(writerFunc(func(b []byte) (int, error) {
			if ahead := taken.Load() - int64(got.Len()); free == 0 && ahead > spoolMemory+4*copySize {
				return 0, errors.New("it holds too much in memory")
			}
			return got.Write(b)
		}), s)
		if s.close(); err != nil || !bytes.Equal(got.Bytes(), data) || s.onDisk != 0 {
			t.Errorf("with %d bytes free: %d bytes, %v, and %d left on the disk", free, got.Len(), err, s.onDisk)
		}
	}
}

// A scripted is a connection on which a primary says what it says, whatever it is asked.
type scripted struct {
	net.Conn
	io.Reader
}

func (s scripted) Read(b []byte) (int, error) { return s.Reader.Read(b) }
func (scripted) Write(b []byte) (int, error)  { return len(b), nil }

func primaryThatSays(text []byte) *primary {
	conn, _ := net.Pipe()
	conn.Close()
	return &primary{Conn: psync.NewConn(scripted{conn, iotest.OneByteReader(bytes.NewReader(text))}, greetTime)}
}

var testID = strings.Repeat("a", 40)

func TestStaleReplicaIsNoPrimary(t *testing.T) {
	_, _, err := primaryThatSays([]byte("+FULLRESYNC " + testID + " 5\r\n")).resume(fsm.Position{ID: testID, Offset: 6})
	if err == nil || !strings.Contains(err.Error(), "lacks some") {
		t.Errorf("got %v", err)
	}
}

func TestLongStringsAreRefusedUnread(t *testing.T) {
	_, err := readRDB(strings.NewReader("REDIS0011\x00\x03big\x80\x20\x00\x00\x00"), nil, nil)
	if !errors.As(err, new(stop)) || !errors.Is(err, rdb.ErrLong) || !strings.Contains(err.Error(), `"big"`) {
		t.Errorf("got %v", err)
	}
}

// Whatever a primary sends for a full sync, the result is an error or well-formed commands.
func FuzzFullSync(f *testing.F) {
	var file bytes.Buffer
	w := rdb.NewWriter(&file)
	for _, v := range []rdb.Value{
		{Str: "text"}, {Kind: rdb.ZSet, Elems: []string{"m"}, Scores: []float64{1}},
		{Kind: rdb.Hash, Elems: []string{"f", "v"}, Deadlines: []int64{5}},
		{Kind: rdb.Streams, Stream: &rdb.Stream{Entries: []rdb.Entry{{ID: rdb.ID{Ms: 1}, Fields: []string{"f", "v"}}}, Last: rdb.ID{Ms: 1}, Added: 1}},
	} {
		if err := w.Write(&rdb.Key{Name: "key", Value: v}); err != nil {
			f.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		f.Fatal(err)
	}
	f.Add([]byte("+FULLRESYNC " + testID + " 7\r\n\n$EOF:" + testID + "\r\n" + file.String() + testID))
	f.Add([]byte("+FULLRESYNC " + testID + " 7\r\n$" + itoa(int64(file.Len())) + "\r\n" + file.String()))
	f.Fuzz(func(t *testing.T, said []byte) {
		p := primaryThatSays(said)
		var data bytes.Buffer
		if _, _, err := p.resume(fsm.Position{}); err != nil || p.receive(&data) != nil {
			return
		}
		l := loader{db: -1}
		_, err := readRDB(&data, func(k *rdb.Key, p piece) error {
			l.add(k, p)
			return nil
		}, func(string) error { return nil })
		if err != nil && !errors.As(err, new(stop)) {
			t.Errorf("the link would try again after %v", err)
		}
		if whole, err := new(fsm.BlockScanner).Scan(l.commands, len(l.commands)); whole != len(l.commands) {
			t.Errorf("%d of %d bytes are commands: %v", whole, len(l.commands), err)
		}
	})
}
