package server

import (
	"bytes"
	"errors"
	"net"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/operator"
	"github.com/trivetdb/trivet/resp"
)

// MasterName is the name of the cluster's Sentinel group unless the setting sentinel-name gives another.
const MasterName = operator.MasterName

// NodeID returns the ID of a node for Redis clients: 40 hexadecimal digits made from its
// raft ID.
func NodeID(raftID string) string { return operator.NodeID(raftID) }

func (s *Server) newOperatorService() *operator.Service {
	return &operator.Service{
		Backend: s.opts.Backend, Feeder: s.opts.Feeder, Probe: s.opts.Probe, RedisVersion: s.opts.RedisVersion, RunID: s.opts.RunID, Views: s.opts.Views,
		Log: s.log, Counts: &s.counts, Removed: &s.removed, ReadOnly: &s.readOnly,
		SentinelName: func() string { return s.config.Value(fsm.SentinelName) },
		Go:           s.conns.Go,
	}
}

// operatorSession returns what the commands of package operator remember of the client.
func (s *session) operatorSession() *operator.Session {
	if s.admin == nil {
		s.admin = s.srv.admin.NewSession(&s.Conn, operatorConn{s})
	}
	return s.admin
}

// An operatorConn implements operator.Conn.
type operatorConn struct{ s *session }

func (c operatorConn) Fail(err error)   { c.s.call.fault = err }
func (c operatorConn) Settle() bool     { return c.s.grants.Settle() }
func (c operatorConn) RepliesOff() bool { return c.s.replies.omits(resp.Simple) }
func (c operatorConn) CanDetach() bool {
	return !c.s.Visitor && !c.s.feeds.Subscribes() && !c.s.feeds.Monitor
}

func (c operatorConn) Read(command *fsm.Command, args [][]byte) (resp.Value, error) {
	return c.s.ask(fsm.Request{Command: command, Args: args, DB: c.s.Who.DB})
}

func (c operatorConn) Permit(name string) resp.Value {
	return c.s.grants.Permit(c.s.srv.table.FindPath([]byte(name)), bytes.Split([]byte(name), []byte("|")))
}

func (c operatorConn) Send(v resp.Value) error {
	c.s.Urgent.Store(true) // it may hold a frozen view
	c.s.Out.Push(v, c.s.Who.Dialect)
	return c.s.flush()
}

func (c operatorConn) Detach(args [][]byte) (net.Conn, error) {
	c.s.call.keep(args)
	c.s.Urgent.Store(true)
	return c.s.Net, errors.Join(c.s.flush(), c.s.Out.Drain())
}
