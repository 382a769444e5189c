package backend

import (
	"context"
	"fmt"
	"net"
	"strings"

	"github.com/trivetdb/trivet/fsm"
)

// A Feeder serves external replicas.
type Feeder interface {
	// Feed has the connection for as long as the replica follows, and closes it. An error means that it has
	// not touched the connection, and is a SyncRefusal or ErrNoLeader.
	Feed(ctx context.Context, conn net.Conn, r SyncRequest) error
}

// A SyncRefusal is the text of an error reply to PSYNC.
type SyncRefusal string

func (r SyncRefusal) Error() string { return string(r) }

// A SyncRequest is what a replica has said about itself.
type SyncRequest struct {
	From     fsm.Position  // up to which it has the stream
	Port     int           // on which it serves clients; 0 if not known
	Marked   bool          // it finds the end of the data by a mark, without a length
	DataOnly bool          // it wants no stream
	Archive  bool          // it wants either the data or the stream, and is no replica that could take over
	Old      bool          // it has sent SYNC, and will not acknowledge anything
	Format   fsm.RDBFormat // that it can read
	Cluster  string        // the identity of a standby; "" for a Redis
}

// DescribeLosses says what an RDB file lacks, and returns "" for nothing.
func DescribeLosses(l fsm.Losses) string {
	var all []string
	for _, loss := range []struct {
		n    int
		what string
	}{
		{l.Jobs, "leased, delayed or scheduled jobs"}, {l.ClassicValues, "keys with values of the classic protocol"},
		{l.FieldDeadlines, "hashes' field expiry times"}, {l.StreamState, "streams' IDMP state or released entries"},
	} {
		if loss.n > 0 {
			all = append(all, fmt.Sprintf("%s: %d", loss.what, loss.n))
		}
	}
	return strings.Join(all, "; ")
}
