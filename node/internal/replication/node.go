package replication

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/psync"
	"github.com/trivetdb/trivet/resp"
)

// A Replica is this node's copy of the cluster's state.
type Replica interface {
	// Do applies one of the nodes' internal commands, and returns its reply.
	Do(ctx context.Context, name string, words ...string) (resp.Value, error)
	// CatchUp waits until the state has all that this node, or with linearizable any node, has acknowledged.
	CatchUp(ctx context.Context, linearizable bool) (now int64, err error)
	// Link returns the link as of the last applied entry.
	Link() fsm.Link
}

// A Node is what both directions need of their node.
type Node struct {
	Replica Replica
	Disk    Disk
	Cluster func() string // returns the cluster's identity
	Level   func() uint64
	Log     *slog.Logger
}

// A Disk is the one with the data directory.
type Disk struct {
	Scratch func() (*os.File, error) // returns an empty file that is deleted when it is closed
	Free    func() int64             // returns how many bytes are free; 0 while the disk counts as full
	limit   int64                    // of a spool, in bytes; 0 means maxSpool
}

const (
	silence = psync.Silence
	// archivePatience is how long an archiver may take nothing. It waits five minutes for its store.
	archivePatience = 6 * time.Minute
	// beat is the time between heartbeats, and between acknowledgements.
	beat = time.Second
	// copySize is how many bytes are read or written at once.
	copySize = 256 << 10
)

// A timedWriter gives each write a deadline.
type timedWriter struct {
	net.Conn
	patience time.Duration
}

func (w timedWriter) Write(b []byte) (int, error) {
	written := 0
	for written < len(b) {
		_ = w.SetWriteDeadline(time.Now().Add(w.patience)) // a closed connection fails the write
		n, err := w.Conn.Write(b[written:min(len(b), written+copySize)])
		if written += n; err != nil {
			return written, err
		}
	}
	return written, nil
}

// A readerFunc is a function as an io.Reader.
type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// pump copies until either side fails. It returns io.EOF at the end of the source.
func pump(to io.Writer, from io.Reader) error {
	_, err := io.CopyBuffer(to, from, make([]byte, copySize))
	return cmp.Or(err, io.EOF)
}

func appendCommand(dst []byte, words ...string) []byte {
	return resp.Strs(words...).Append(dst, resp.RESP2)
}
