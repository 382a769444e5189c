package psync

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
)

// MarkSize is the length of the mark that ends a snapshot of unknown size.
const MarkSize = 40

// copySize is how many bytes of a snapshot are read at once.
const copySize = 256 << 10

// An Offer is the answer to PSYNC: where the stream will begin.
type Offer struct {
	ID     string // of the replication history
	Offset int64
	Full   bool // a snapshot comes first
}

// Resume asks for the stream after an offset, or with an empty id for a full sync.
func (c *Conn) Resume(id string, offset int64) (Offer, error) {
	c.conn.timeout = Silence
	return c.resume(id, offset)
}

func (c *Conn) resume(id string, offset int64) (Offer, error) {
	words := []string{"PSYNC", "?", "-1"}
	if id != "" {
		words = []string{"PSYNC", id, strconv.FormatInt(offset+1, 10)}
	}
	status, err := c.Ask(words...)
	if err != nil {
		return Offer{}, err
	}
	switch reply := strings.Split(status, " "); {
	case reply[0] == "CONTINUE" && id != "":
		if len(reply) > 1 {
			id = reply[1]
		}
		return Offer{ID: id, Offset: offset}, nil
	case reply[0] == "FULLRESYNC" && len(reply) >= 3:
		if offset, err = strconv.ParseInt(reply[2], 10, 64); err == nil {
			return Offer{ID: reply[1], Offset: offset, Full: true}, nil
		}
	}
	return Offer{}, fmt.Errorf("the primary answers PSYNC with %.100q", "+"+status)
}

// A Snapshot is the data of a full sync, which have not been read yet.
type Snapshot struct {
	Size int64 // 0 if the primary does not know it, and ends them with a mark
	mark []byte
	r    io.Reader
}

// Snapshot waits until the primary begins to send the data of a full sync.
func (c *Conn) Snapshot() (Snapshot, error) {
	line, err := c.line()
	if err != nil {
		return Snapshot{}, err
	}
	if mark, ok := strings.CutPrefix(line, "$EOF:"); ok && len(mark) == MarkSize {
		return Snapshot{mark: []byte(mark), r: c.Reader}, nil
	}
	size, err := strconv.ParseInt(line[1:], 10, 64)
	if line[0] != '$' || err != nil || size <= 0 {
		return Snapshot{}, fmt.Errorf("the primary begins its data with %.100q", line)
	}
	return Snapshot{Size: size, r: io.LimitReader(c.Reader, size)}, nil
}

// WriteTo copies the data, without the mark. It relies on the primary to send nothing after the
// mark before it is acknowledged.
func (s Snapshot) WriteTo(w io.Writer) (written int64, err error) {
	buf, held := make([]byte, len(s.mark)+copySize), 0
	for written < s.Size || !bytes.Equal(buf[:held], s.mark) {
		n, err := s.r.Read(buf[held:])
		if n == 0 && err != nil {
			return written, err
		}
		data := max(held+n-len(s.mark), 0)
		if _, err := w.Write(buf[:data]); err != nil {
			return written, err
		}
		written += int64(data)
		held = copy(buf, buf[data:held+n])
	}
	return written, nil
}

// ErrLogIn is wrapped by the error of Fetch if AUTH has failed.
var ErrLogIn = errors.New("log in to Redis")

// Fetch asks for a snapshot, without the stream after it. An error reply is returned as the server
// has worded it.
func Fetch(conn net.Conn, user, password string) (Snapshot, error) {
	c := NewConn(conn, Silence)
	if err := c.LogIn(user, password); err != nil {
		return Snapshot{}, fmt.Errorf("%w: %w", ErrLogIn, verbatim(err))
	}
	err := c.Greet()
	if err == nil {
		_, err = c.Configure("rdb-only", "1") // old servers go on with writes that nobody reads
	}
	if err == nil || errors.As(err, new(Refusal)) { // nothing will be acknowledged, so PSYNC is enough
		_, err = c.Resume("", 0)
	}
	if err != nil {
		return Snapshot{}, verbatim(err)
	}
	s, err := c.Snapshot()
	return s, verbatim(err)
}

func verbatim(err error) error {
	if r, ok := errors.AsType[Refusal](err); ok {
		return errors.New(string(r))
	}
	return err
}
