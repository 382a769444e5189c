package operator

import (
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// SHUTDOWN stops the node that is asked. FAILOVER transfers the leadership, as Redis does to
// a replica.
var shutdownCode = code{
	"SHUTDOWN": shutdown,
	"FAILOVER": failover,
}

// shutdown stops the node as SIGTERM does. With SAVE it takes a snapshot first; otherwise
// the options make no difference, as all acknowledged writes are on disk. It cannot be
// aborted.
func shutdown(s *Session, args [][]byte) resp.Value {
	var save, noSave, abort, force, now bool
	for _, arg := range args[1:] {
		switch {
		case resp.Is(arg, "SAVE"):
			save = true
		case resp.Is(arg, "NOSAVE"):
			noSave = true
		case resp.Is(arg, "NOW"):
			now = true
		case resp.Is(arg, "FORCE"):
			force = true
		case resp.Is(arg, "ABORT"):
			abort = true
		default:
			return reply.Syntax
		}
	}
	switch {
	case save && noSave, abort && (save || noSave || now || force):
		return reply.Syntax
	case abort:
		return errNoShutdown
	}
	if save {
		s.Counts.Saves.Begin() // even if another one is running
		if err := s.save(s.ctx); err != nil && !force {
			s.Log.Error("cannot take the snapshot for SHUTDOWN SAVE; check the disk, or use SHUTDOWN NOSAVE", "err", err)
			return errShutdown
		}
	}
	s.Log.Info("a client asked this node to stop", "client", s.client.Net.RemoteAddr())
	s.Backend.Stop()
	s.client.End.Quit = true
	return reply.None
}

var (
	errNoShutdown  = resp.Err("ERR No shutdown in progress.")
	errShutdown    = resp.Err("ERR Errors trying to SHUTDOWN. Check logs.")
	errNoFailover  = resp.Err("ERR No failover in progress.")
	errFailForce   = resp.Err("ERR FAILOVER with force option requires both a timeout and target HOST and IP.")
	errFailTimeout = resp.Err("ERR FAILOVER timeout must be greater than 0")
	errFailReplica = resp.Err("ERR FAILOVER is not valid when server is a replica.")
	errFailNobody  = resp.Err("ERR FAILOVER requires connected replicas.")
	errFailTarget  = resp.Err("ERR FAILOVER target HOST and PORT is not a replica.")
)

// failoverOptions are the options of FAILOVER.
type failoverOptions struct {
	host                string
	port, timeout       int64
	to, limited, forced bool
}

func parseFailover(args [][]byte) (o failoverOptions, fail resp.Value) {
	for i := 1; i < len(args); i++ {
		left, ok := len(args)-i-1, false
		switch {
		case resp.Is(args[i], "TIMEOUT") && left >= 1 && !o.limited:
			if o.timeout, ok = num.Parse(args[i+1]); !ok {
				return o, reply.NotInteger
			}
			if o.timeout <= 0 {
				return o, errFailTimeout
			}
			o.limited = true
			i++
		case resp.Is(args[i], "TO") && left >= 2 && !o.to:
			if o.port, ok = num.Parse(args[i+2]); !ok {
				return o, reply.NotInteger
			}
			o.host, o.to = string(args[i+1]), true
			i += 2
		case resp.Is(args[i], "FORCE") && !o.forced:
			o.forced = true
		default:
			return o, reply.Syntax
		}
	}
	return o, resp.Nil
}

// failover replies once another node leads, while Redis replies at once. FORCE forces
// nothing: a node that lags could not be elected.
func failover(s *Session, args [][]byte) resp.Value {
	if len(args) == 2 && resp.Is(args[1], "ABORT") {
		return errNoFailover
	}
	o, fail := parseFailover(args)
	switch {
	case fail.IsError():
		return fail
	case !s.Backend.Leads():
		return errFailReplica
	case s.Backend.Status().Peers == 0:
		return errFailNobody
	case o.forced && !(o.limited && o.to):
		return errFailForce
	}
	name := ""
	if o.to {
		for _, m := range s.members() {
			if host, port := backend.SplitAddr(m.Redis); host == o.host && port == o.port {
				name = m.ID
			}
		}
		if name == "" || name == s.Backend.Status().ID {
			return errFailTarget
		}
	}
	return reply.Done(s.Backend.Transfer(s.ctx, name))
}
