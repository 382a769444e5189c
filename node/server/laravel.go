package server

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/command"
	"github.com/trivetdb/trivet/resp"
)

// Laravel adds a batch of jobs with a transaction inside a pipeline. There phpredis ignores an error in place of EXEC's
// array, and throws only at one inside it. Redis refuses commands as they are queued, which the state's limits cannot.

// isLaravelPush reports whether a command adds a waiting or delayed job of Laravel.
func isLaravelPush(r *command.Row, args [][]byte) bool {
	script := r.RunsLua() && (string(args[2]) == "1" || string(args[2]) == "2") // BullMQ's have more keys, which may look alike
	if !script && r.Name != "ZADD" {
		return false
	}
	return slices.ContainsFunc(args[:len(args)-1], func(key []byte) bool {
		return (ends(key, ":notify") || ends(key, ":delayed")) && bytes.Contains(key, []byte("queues:"))
	})
}

// execNoticeably is execTransaction, and gives Laravel a refusal as the reply to the first command.
func execNoticeably(s *session, args [][]byte) resp.Value {
	laravel, commands := s.tx.laravel && !s.tx.failed, len(s.tx.queue)+s.tx.spooled.commands
	v := execTransaction(s, args)
	if laravel && errors.Is(s.call.fault, ErrNoLeader) {
		v, s.call.fault = s.srv.notDone(s.call.fault), nil
	}
	if !laravel || !v.IsError() {
		return v
	}
	replies := slices.Repeat([]resp.Value{resp.Nil}, commands)
	if replies[0] = v; !strings.HasPrefix(v.Str, fsm.ExecAbort+"ERR ") { // phpredis does not throw at ERR
		replies[0].Str = strings.TrimPrefix(v.Str, fsm.ExecAbort)
	}
	return resp.List(replies...)
}
