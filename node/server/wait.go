package server

import (
	"context"
	"math"
	"time"

	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/resp"
)

// A write is answered once a majority of the nodes has it on disk. So WAIT knows at once of
// that many followers. For more it asks the followers until they have applied the client's
// last write. What a follower has applied is on its disk, so WAITAOF counts the same.
var waitCode = code{
	"WAIT":    wait,
	"WAITAOF": waitAOF,
}

func wait(s *session, args [][]byte) resp.Value {
	enough, ok := num.Parse(args[1])
	if !ok {
		return errNotInteger
	}
	timeout, fail := client.ParseTimeout(args[2])
	if fail.IsError() {
		return fail
	}
	n, fail := s.waitFollowers(args, enough, timeout)
	if fail.IsError() {
		return fail
	}
	return resp.Int(int64(n))
}

// waitFollowers waits until enough followers have the client's last write, or for timeout
// milliseconds; 0 is for ever. It returns how many are known to have it. The first call has a
// context that has ended: it returns what is known without asking anybody.
func (s *session) waitFollowers(args [][]byte, enough, timeout int64) (n int, fail resp.Value) {
	backend, index := s.srv.opts.Backend, s.writes.acked
	most := int(min(max(enough, 0), math.MaxInt32))
	ctx, cancel := context.WithCancel(s.Ctx)
	cancel()
	if n = backend.Followers(ctx, index, most); n >= most || s.call.inExec {
		return n, resp.Nil
	}
	began := time.Now()
	s.call.keep(args)
	until := time.Time{}
	if timeout != 0 && timeout < client.Forever.Milliseconds() {
		until = began.Add(time.Duration(timeout) * time.Millisecond)
	}
	e, err := s.waitWhile(func(ctx context.Context) { n = max(n, backend.Followers(ctx, index, most)) }, until)
	s.call.waited += time.Since(began)
	s.call.fault = err
	if e == client.Interrupted {
		return n, errUnblocked
	}
	return n, resp.Nil
}

// waitAOF counts this node as the local one if it leads, or has applied the client's last
// write.
func waitAOF(s *session, args [][]byte) resp.Value {
	numLocal, ok := num.Parse(args[1])
	enough, ok2 := num.Parse(args[2])
	switch {
	case !ok:
		return errNotInteger
	case numLocal < 0 || numLocal > 1:
		return errWaitLocal
	case !ok2:
		return errNotInteger
	case enough < 0:
		return errWaitReplicas
	}
	timeout, fail := client.ParseTimeout(args[3])
	if fail.IsError() {
		return fail
	}
	n, fail := s.waitFollowers(args, enough, timeout)
	if fail.IsError() {
		return fail
	}
	own := int64(0)
	if backend := s.srv.opts.Backend; backend.Leads() || backend.Status().Applied >= s.writes.acked {
		own = 1
	}
	return resp.List(resp.Int(own), resp.Int(int64(n)))
}

var (
	errWaitLocal    = resp.Err("ERR value is out of range, value must between 0 and 1")
	errWaitReplicas = resp.Err("ERR value is out of range, must be positive")
)
