package server

import (
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// Error replies, word for word those of Redis if it has them.
var (
	errHelloNoAuth  = resp.Err("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time")
	errNoProto      = resp.Err("NOPROTO unsupported protocol version")
	errProtoInteger = resp.Err("ERR Protocol version is not an integer or out of range")
	errSyntax       = reply.Syntax
	errNotInteger   = reply.NotInteger
	errFull         = spec.ErrorID("disk-full+").Reply()
	errRemoved      = spec.ErrorID("node-removed").Reply()
	errDiverged     = spec.ErrorID("node-diverged").Reply()
	errUnblocked    = resp.Err("UNBLOCKED client unblocked via CLIENT UNBLOCK")
)

func (s *Server) notDone(err error) resp.Value { return reply.NotDone(s.opts.Backend, err) }

func (s *Server) loading() resp.Value { return reply.Loading(s.opts.Backend) }

// About transactions.
var (
	errOOM          = resp.Err("OOM command not allowed when used memory > 'maxmemory'.")
	errExecOOM      = errExecBecause(errOOM)
	errNestedMulti  = resp.Err("ERR MULTI calls can not be nested")
	errNoDiscard    = resp.Err("ERR DISCARD without MULTI")
	errNoExec       = resp.Err("ERR EXEC without MULTI")
	errExecAbort    = resp.Err("EXECABORT Transaction discarded because of previous errors.")
	errWatchInMulti = resp.Err("ERR WATCH inside MULTI is not allowed")
	errNotInMulti   = resp.Err("ERR Command not allowed inside a transaction")
	errNotBusy      = resp.Err("NOTBUSY No scripts in execution right now.")
)

// errExecBecause is the reply to an EXEC that is refused.
func errExecBecause(fail resp.Value) resp.Value {
	return resp.Err(fsm.ExecAbort + strings.TrimPrefix(fail.Str, "ERR "))
}

func errMoved(addr string) resp.Value { return resp.Err("MOVED 0 " + addr) }

func errSubscriber(spec *spec.Row) resp.Value {
	return resp.Err(fmt.Sprintf("ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context", spec.FullName()))
}

var errMonitorReads = resp.Err("ERR Replica can't interact with the keyspace")
