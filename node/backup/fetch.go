package backup

import (
	"io"
	"net"

	"github.com/trivetdb/trivet/node/internal/psync"
)

// ErrLogIn is wrapped by the error of [FetchRDB] if AUTH has failed.
var ErrLogIn = psync.ErrLogIn

// FetchRDB asks the Redis on conn for an RDB file, as a replica would, and returns when the server
// begins to send it. The size is 0 if the server does not know it. The caller closes conn.
func FetchRDB(conn net.Conn, user, password string) (data io.WriterTo, size int64, err error) {
	s, err := psync.Fetch(conn, user, password)
	if err != nil {
		return nil, 0, err
	}
	return s, s.Size, nil
}
