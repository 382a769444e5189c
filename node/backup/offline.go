package backup

import (
	"io"
	"net"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/offline"
	"github.com/trivetdb/trivet/node/internal/psync"
)

// Data are those of a backup, opened without a cluster.
type Data struct {
	*offline.State
	Header Header
}

// A WorkError is a failure of the directory or the memory that holds [Data].
type WorkError = offline.WorkError

// Open reads and checks a whole backup. What does not fit into memory goes to a temporary directory in workDir, or for ""
// in the system's. The caller closes the Data.
func Open(r io.Reader, workDir string) (d Data, err error) {
	if d.Header, err = Read(r); err == nil {
		d.State, err = offline.Open(r, workDir)
	}
	return d, err
}

// An Opener reads and checks a whole backup.
type Opener func(io.Reader) (Data, error)

// In returns an Opener that calls [Open].
func In(workDir string) Opener {
	return func(r io.Reader) (Data, error) { return Open(r, workDir) }
}

// Into returns an Opener that fills the empty store of a node's directory, and fails if more than so many bytes stay in memory.
func Into(dir string, segments *cold.Store, maxPinned int, filter fsm.KeyFilter) Opener {
	return func(r io.Reader) (d Data, err error) {
		if d.Header, err = Read(r); err == nil {
			d.State, err = offline.OpenIn(r, dir, segments, maxPinned, filter)
		}
		return d, err
	}
}

// Intact reads a backup to its end, and reports whether its checksums are right.
func Intact(r io.Reader) bool {
	_, err := Read(r)
	_, whole := fsm.Skim(r)
	return err == nil && whole
}

// Keys returns the number of keys in all databases.
func (d Data) Keys() int {
	view := d.Freeze()
	defer view.Release()
	return view.Keys()
}

// Save writes the data as a backup. See Lasting for isBookkeeping.
func (d Data) Save(w io.Writer, isBookkeeping func(key string) bool) error {
	view := d.Freeze()
	defer view.Release()
	d.Header.Time, d.Header.Keys, d.Header.Lasting, d.Header.Index = d.Time(), view.Keys(), Lasting(view, isBookkeeping), view.Index()
	head, err := d.Header.Append(nil)
	if err == nil {
		_, err = w.Write(head)
	}
	if err != nil {
		return err
	}
	return view.Encode(w)
}

// A Feed is a connection on which a node sends a backup or its changes, and the place in the replication stream of either.
type Feed = psync.Archive

// FetchBase asks the node on conn for a backup. The caller has logged in, and closes conn.
func FetchBase(conn net.Conn) (Feed, error) { return psync.OpenArchive(conn, "base", "", 0) }

// FetchChanges is FetchBase for the stream after an offset. If the node lacks that, the stream begins now.
func FetchChanges(conn net.Conn, id string, offset int64) (Feed, error) {
	return psync.OpenArchive(conn, "stream", id, offset)
}
