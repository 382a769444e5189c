package server

import (
	"io"
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/resp"
)

// A reply may be as large as the data: a scheduler gets all jobs that are due. Its strings are in
// memory already, so one that is too large for a client's output buffer is encoded piece by piece,
// as fast as the client reads it.

const (
	oversizedFrom = fsm.MaxReply / 2 // bytes of a reply, as resp.Value.Weight counts them
	pieceBytes    = 256 << 10
	// oversizedShare is how many times maxmemory-clients such replies may hold together.
	oversizedShare = 4
	// loadedShare is the part of maxmemory-clients that they may hold if their strings may have been
	// loaded from disk, and so take memory of their own.
	loadedShare = 2
)

// oversized counts the bytes of the replies that are being sent in pieces. They may keep data in
// memory that the state has dropped.
type oversized struct{ bytes atomic.Int64 }

// admit reports whether there is room for one more reply. There always is for a single one.
func (o *oversized) admit(size int, limit int64, loaded bool) bool {
	sum := o.bytes.Add(int64(size))
	if sum > int64(size) && limit > 0 && (sum/oversizedShare > limit || loaded && sum > limit/loadedShare) {
		o.release(size)
		return false
	}
	return true
}

func (o *oversized) release(size int) { o.bytes.Add(-int64(size)) }

// inPieces reports whether a reply of that size is sent in pieces. An operator's own
// client-output-buffer-limit applies to the whole reply, as in Redis.
func (s *session) inPieces(v resp.Value, size int) bool {
	if size < oversizedFrom || len(v.Elems) == 0 || s.who.dialect == resp.SimpleDB {
		return false
	}
	most := s.srv.limits.replies.Load()
	return most == maxReplies || most == 0 || int64(size) <= most
}

// sendPieces sends a reply, all but its end, which is still queued when it returns.
func (s *session) sendPieces(v resp.Value, size int) error {
	settings := s.srv.settings.Load()
	loaded := settings.MayBeCold(int64(s.srv.opts.Backend.Status().DataBytes))
	if !s.srv.oversized.admit(size, settings.Int("maxmemory-clients", s.srv.opts.ClientMemory), loaded) {
		s.endFor(counters.EndedByMemory)
		return io.ErrClosedPipe
	}
	defer s.srv.oversized.release(size)
	s.leaveReads()
	if !s.feeds.held {
		s.feeds.held = true // even without a relay: another client may redirect to this one meanwhile
		s.out.Hold()
		defer s.releasePushes()
	}
	for piece := range v.Pieces(s.who.dialect, pieceBytes) {
		if err := s.flush(); err != nil {
			return err
		}
		s.out.Encoded(piece)
	}
	return nil
}
