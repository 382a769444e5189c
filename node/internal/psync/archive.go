package psync

import (
	"net"
	"time"
)

// archiveSilence is how long a trivet's stream may pause. It has a heartbeat each second, and other nodes can resume it.
const archiveSilence = 5 * time.Second

// An Archive is a connection on which a trivet sends either a base or its stream.
type Archive struct {
	*Conn
	Offer
	Cluster string
}

// OpenArchive asks for a "base" or for the "stream". That goes on after an offset if it can, and otherwise from now. The
// caller has logged in, and closes conn.
func OpenArchive(conn net.Conn, what, id string, offset int64) (a Archive, err error) {
	a.Conn = NewConn(conn, archiveSilence)
	if _, err = a.Ask("REPLCONF", "trivet-archive", what); err == nil {
		a.Cluster, err = a.Ask("REPLCONF", "trivet-id", "?")
	}
	if what == "base" {
		a.conn.timeout = Silence
	}
	if err == nil {
		a.Offer, err = a.resume(id, offset)
	}
	return a, verbatim(err)
}
