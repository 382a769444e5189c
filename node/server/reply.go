package server

import (
	"errors"
	"io"

	"github.com/trivetdb/trivet/node/internal/stats"
	"github.com/trivetdb/trivet/node/server/internal/config"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/node/server/internal/netio"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// A replyMode says which replies are sent; see CLIENT REPLY.
type replyMode uint8

const (
	repliesOn replyMode = iota
	repliesOff
	skipNext // no reply to the next command
	skipThis // no reply to this command
)

func clientReply(s *session, args [][]byte) resp.Value {
	switch {
	case resp.Is(args[2], "ON"):
		s.replies = repliesOn
		return resp.OK
	case resp.Is(args[2], "OFF"):
		s.replies = repliesOff
	case !resp.Is(args[2], "SKIP"):
		return errSyntax
	case s.replies != repliesOff:
		s.replies = skipNext
	}
	if s.call.inExec { // EXEC's reply has a place for it
		return resp.OK
	}
	return noReply
}

// reply queues a reply, and sends what is queued if that is much. The error ends the
// session. The slot of a heavy read is held until here, which bounds the large replies in the
// making.
func (s *session) reply(v resp.Value) error {
	if v.Kind == resp.Error { // IsError would copy it
		s.srv.counts.Failed(stats.CodeOf(v.Str), 1)
		if s.srv.conns.Pause.Evicts(s.Born, v.Str) {
			s.leaveReads()
			return io.ErrClosedPipe
		}
	}
	n, err := s.queueReply(v)
	s.leaveReads() // before the session waits for anything
	switch {
	case err != nil:
		return err
	case n >= netio.FlushAt, n >= s.srv.usage.Small() && s.Usage.Short():
		return s.flush()
	}
	return nil
}

// queueReply returns how many bytes wait to be sent. From then on the delivery of what the
// reply brings is watched.
func (s *session) queueReply(v resp.Value) (int, error) {
	popped := s.popped
	if s.replies.omits(v.Kind) {
		s.popped = popped[:0]
		s.srv.pops.Decide(true, popped...) // the client wants no reply
		return 0, nil
	}
	if len(popped) > 0 {
		s.Out.BeginMarked()
	}
	n, err := s.output(v)
	switch s.popped = popped[:0]; {
	case len(popped) == 0:
	case err == errOutputLimit:
		s.srv.pops.Fail(popped)
	case err != nil: // they fail with the others of this connection, which keeps their order
		s.Out.GiveUp()
		s.srv.pops.Watch(s.Out, popped)
	default:
		s.writes.batch.add(s, popped)
	}
	return n, err
}

var errOutputLimit = errors.New("the reply exceeds the client's limit")

// output hands a reply to the connection, and returns how many bytes wait to be sent.
func (s *session) output(v resp.Value) (int, error) {
	size, _ := v.Weight(netio.LendAt)
	if size < netio.FlushAt {
		return s.Out.Reply(v, s.Who.Dialect), nil
	}
	streamed := size > netio.MaxUnread
	if s.exceedsOutputLimit(size, streamed) {
		s.EndFor(counters.EndedByReplies)
		return 0, errOutputLimit
	}
	s.srv.opts.Views.Pace(size)
	if len(s.popped) > 0 {
		s.Out.Keep(replyCopies * size)
	}
	if !streamed {
		return s.Out.Reply(v, s.Who.Dialect), nil
	}
	err := s.stream(v)
	return s.Out.Len(), err
}

// omits reports whether a reply is left out. Messages never are.
func (m replyMode) omits(kind resp.Kind) bool {
	return (m == repliesOff || m == skipThis) && kind != resp.Push
}

// exceedsOutputLimit reports whether a large reply is too much for client-output-buffer-limit. One that is
// streamed is never in the buffer, but an operator's own limit applies to all of it, as in Redis.
func (s *session) exceedsOutputLimit(size int, streamed bool) bool {
	most := s.srv.maxReplies.Load()
	if !streamed && (s.feeds.Subscribes() || s.feeds.Monitor) {
		most = s.srv.conns.MaxMessages.Load()
	}
	return most > 0 && !(streamed && most == config.MaxReplies) && int64(s.Out.Len()+size) > most
}

// Say implements feed.Session.
func (s *session) Say(v resp.Value) {
	if err := s.reply(v); err != nil {
		s.call.fault = err
	}
}

// flush sends all replies. If too many wait for the client then, the session waits, too. It
// returns once there is room again, so no caller has to check.
func (s *session) flush() error {
	err := s.Out.Flush()
	if err == nil {
		err = s.awaitRoom()
	}
	if err != nil {
		s.End.Linger = false
	}
	return err
}

var noReply = reply.None
