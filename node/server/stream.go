package server

import (
	"slices"
	"unsafe"

	"github.com/trivetdb/trivet/node/server/internal/budget"
	"github.com/trivetdb/trivet/node/server/internal/netio"
	"github.com/trivetdb/trivet/resp"
)

// A reply may be as large as the data: a scheduler gets all jobs that are due. Its strings are in
// memory already, so a large one is encoded piece by piece, as fast as the client reads it.

const (
	pieceBytes = 256 << 10
	// headerBytes is enough for what usually stands between two strings.
	headerBytes = 64
)

// stream sends a reply, all but its end, which is still queued when it returns.
func (s *session) stream(v resp.Value) (err error) {
	s.Usage.Set(budget.Expected, max(int(s.Usage.Get(budget.Expected)), budget.Size(&v)))
	s.leaveReads()
	if s.HoldAllPushes() {
		defer s.ReleasePushes()
	}
	send := func(piece []byte) {
		if err == nil {
			err = s.flush()
			s.Out.Encoded(slices.Clip(piece)) // without spare capacity, it is never written to or reused
		}
	}
	send(v.AppendParts(nil, s.Who.Dialect, 0, func(piece []byte, text string) []byte {
		switch {
		case err != nil:
			return piece[:0]
		case len(text) >= netio.LendAt:
			send(piece)
			for part := range slices.Chunk(unsafe.Slice(unsafe.StringData(text), len(text)), pieceBytes) {
				send(part)
			}
			return make([]byte, 0, headerBytes)
		case len(piece)+len(text) > pieceBytes:
			send(piece)
			piece = make([]byte, 0, pieceBytes+headerBytes)
		}
		return append(piece, text...)
	}))
	return err
}
