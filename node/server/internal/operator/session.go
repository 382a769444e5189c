package operator

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// A Service is shared by all sessions of a server.
type Service struct {
	Backend      backend.Backend
	Feeder       backend.Feeder                                  // may be nil
	Probe        func(context.Context, fsm.Link) (string, error) // may be nil
	RedisVersion string                                          // for INFO on the Sentinel port
	RunID        string                                          // likewise
	Views        *pressure.Views
	Log          *slog.Logger
	Counts       *counters.Totals
	Removed      *atomic.Bool                // the node was removed from the cluster
	ReadOnly     *atomic.Bool                // the cluster follows a primary
	SentinelName func() string               // returns that setting
	Go           func(func(context.Context)) // starts background work, which a shutdown waits for

	otherGroups groupWarnings
}

// A Conn is what a client's session does for one of its commands.
type Conn interface {
	// Read answers a read in the client's database.
	Read(c *fsm.Command, args [][]byte) (resp.Value, error)
	// Permit returns an error reply unless the client's user may run a command, such as "RAFT|BACKUP".
	Permit(name string) resp.Value
	// Send sends one more reply ahead of the command's own, and waits while the client does not read.
	Send(v resp.Value) error
	// RepliesOff reports whether CLIENT REPLY suppresses the reply.
	RepliesOff() bool
	// Fail replaces the reply, unless err is nil: ErrNoLeader by an error reply, any other error by closing the connection.
	Fail(err error)
	// Settle waits a short time until the node has caught up with the leader once, and reports whether it has.
	Settle() bool
	// CanDetach reports whether the connection is a socket that nothing is pushed to.
	CanDetach() bool
	// Detach sends all pending replies, and returns the socket. Args are those of the command.
	Detach(args [][]byte) (net.Conn, error)
}

// A Session has what the commands remember of one client. Only that client's goroutine may use it.
type Session struct {
	*Service
	ctx      context.Context // ends with the connection
	client   *client.Conn
	conn     Conn
	incoming *incoming            // a backup that the client sends; nil for none
	sync     *backend.SyncRequest // what REPLCONF has said; nil for nothing
}

// NewSession returns a session, which must be closed.
func (s *Service) NewSession(c *client.Conn, conn Conn) *Session {
	return &Session{Service: s, ctx: c.Ctx, client: c, conn: conn}
}

func (s *Session) fail(err error) resp.Value {
	s.conn.Fail(err)
	return reply.None
}

type code = map[string]func(s *Session, args [][]byte) resp.Value

// Commands returns the commands' functions, by the names of their rows in package spec.
func Commands() code {
	all := code{}
	for _, family := range []code{raftCode, saveCode, shutdownCode, followCode, replicationCode, clusterCode, sentinelCode} {
		maps.Copy(all, family)
	}
	return all
}
