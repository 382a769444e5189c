package psync

import (
	"bytes"
	"errors"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/trivetdb/trivet/test/random"
)

// A scripted is a connection on which a server says what it says, whatever it is asked.
type scripted struct {
	net.Conn
	said io.Reader
}

func (s scripted) Read(b []byte) (int, error)     { return s.said.Read(b) }
func (scripted) Write(b []byte) (int, error)      { return len(b), nil }
func (scripted) SetReadDeadline(time.Time) error  { return nil }
func (scripted) SetWriteDeadline(time.Time) error { return nil }

func says(text string) net.Conn { return scripted{said: strings.NewReader(text)} }

// A link goes on without the options that a server lacks, but not without REPLCONF. An import needs neither.
func TestRefusedOptions(t *testing.T) {
	for reply, linkGoesOn := range map[string]bool{
		"+OK": true,
		"-ERR Unrecognized REPLCONF option: capa":                     true,
		"-ERR unknown command 'REPLCONF', with args beginning with: ": false,
		"-NOPERM this user has no permissions to run 'replconf'":      false,
	} {
		err := NewConn(says(strings.Repeat(reply+"\r\n", 2)), Silence).Greet()
		if (err == nil) != linkGoesOn || err != nil && !errors.Is(err, Refusal(reply[1:])) {
			t.Errorf("%s: a link gets %v", reply, err)
		}
		options := 1
		if linkGoesOn {
			options = 3
		}
		s, err := Fetch(says(strings.Repeat(reply+"\r\n", options)+"+FULLRESYNC id 0\r\n$5\r\n"), "", "")
		if err != nil || s.Size != 5 {
			t.Errorf("%s: an import gets %d bytes, %v", reply, s.Size, err)
		}
	}
}

// A snapshot arrives whole however it is split into reads, and one that is cut off is an error.
func TestSnapshot(t *testing.T) {
	g, mark := random.New(t), strings.Repeat("0123456789", 4)
	for range 200 {
		data := strings.Repeat(mark[:g.IntN(MarkSize)]+"x", 1+g.IntN(1<<g.IntN(15)))
		said, stream := "\n$EOF:"+mark+"\r\n"+data+mark, ""
		if g.IntN(2) == 0 {
			said, stream = "\n$"+strconv.Itoa(len(data))+"\r\n"+data, "PING\r\n"
		}
		cut := g.IntN(4) == 0
		if cut {
			said, stream = said[:len(said)-1-g.IntN(len(data))], ""
		}
		split := []func(io.Reader) io.Reader{iotest.HalfReader, iotest.DataErrReader, iotest.OneByteReader}[g.IntN(3)]
		c := NewConn(scripted{said: split(strings.NewReader(said + stream))}, Silence)
		s, err := c.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		var got bytes.Buffer
		n, err := s.WriteTo(&got)
		rest, _ := io.ReadAll(c)
		if (err != nil) != cut || n != int64(got.Len()) || !cut && (got.String() != data || string(rest) != stream) {
			t.Fatalf("%.60q, cut off %v: %d of %d bytes, then %q: %v", said, cut, got.Len(), len(data), rest, err)
		}
	}
}
