package server

import (
	"context"
	"encoding/json"
	"net"
	"strconv"
	"time"

	"github.com/trivetdb/trivet/resp"
)

// RAFT is trivet's own. The program's commands for operators, such as trivet status, send it.
var raftCode = code{
	"RAFT|BACKUP":   raftBackup,
	"RAFT|DIGEST":   raftDigest,
	"RAFT|HELP":     helpOf("RAFT"),
	"RAFT|HISTORY":  everywhere(raftHistory, historyOfAll),
	"RAFT|KEEP":     raftKeep,
	"RAFT|PROMOTE":  raftPromote,
	"RAFT|REMOVE":   raftRemove,
	"RAFT|RESTORE":  raftRestore,
	"RAFT|STATUS":   raftStatus,
	"RAFT|TRANSFER": raftTransfer,
	"ROLE":          role,
}

// membersTime is how long a client's command waits for the members' answers.
const membersTime = 2 * time.Second

// members asks all nodes. Those that do not answer in time are listed, but not alive.
func (s *Server) members(ctx context.Context) []Member {
	ctx, cancel := context.WithTimeout(ctx, membersTime)
	defer cancel()
	return s.opts.Backend.Members(ctx)
}

func raftStatus(s *session, _ [][]byte) resp.Value {
	text, err := json.Marshal(ClusterStatus{Node: s.srv.opts.Backend.Status(), Members: s.srv.members(s.ctx)})
	if err != nil {
		return resp.Err("ERR " + err.Error())
	}
	return resp.Str(string(text))
}

func raftDigest(s *session, _ [][]byte) resp.Value {
	index, digest, err := s.srv.opts.Backend.Digest()
	if err != nil {
		return resp.Err("ERR " + err.Error())
	}
	return resp.Str(strconv.FormatUint(index, 10) + " " + digest)
}

// done is the reply to an operator's command. The error's text is trivet's own.
func done(err error) resp.Value {
	if err != nil {
		return resp.Err("ERR " + err.Error())
	}
	return resp.OK
}

func raftRemove(s *session, args [][]byte) resp.Value {
	sure := len(args) == 4 && resp.Is(args[3], "YES")
	if len(args) > 3 && !sure {
		return errSyntax
	}
	return done(s.srv.opts.Backend.Remove(s.ctx, string(args[2]), sure))
}

func raftPromote(s *session, args [][]byte) resp.Value {
	return done(s.srv.opts.Backend.Promote(s.ctx, string(args[2])))
}

// A keeper is a Backend that can settle a dispute between replicas. The method is not part of
// Operator, because that would break implementations outside this module.
type keeper interface {
	// Keep makes the named voter the leader and its copy of the data the valid one. Members
	// that differ from it are replaced after Keep has returned.
	Keep(ctx context.Context, name string) error
}

func raftKeep(s *session, args [][]byte) resp.Value {
	k, ok := s.srv.opts.Backend.(keeper)
	if !ok {
		return errNoKeep
	}
	return done(k.Keep(s.ctx, string(args[2])))
}

// raftTransfer replies once the other node leads.
func raftTransfer(s *session, args [][]byte) resp.Value {
	name := ""
	switch {
	case len(args) > 3:
		return errSyntax
	case len(args) == 3:
		name = string(args[2])
	}
	return done(s.srv.opts.Backend.Transfer(s.ctx, name))
}

// role answers as Redis does: the leader is the master, all others are its replicas.
func role(s *session, _ [][]byte) resp.Value {
	status := s.srv.opts.Backend.Status()
	offset := int64(status.Applied)
	if !s.srv.opts.Backend.Leads() {
		host, port := splitAddr(status.LeaderRedis)
		link := "connected"
		if status.LeaderID == "" {
			link = "connecting"
		}
		return resp.List(resp.Str("slave"), resp.Str(host), resp.Int(port), resp.Str(link), resp.Int(offset))
	}
	replicas := resp.List()
	for _, m := range s.srv.members(s.ctx) {
		if m.ID == status.ID || m.Redis == "" {
			continue
		}
		host, _ := splitAddr(m.Redis)
		replicas.Elems = append(replicas.Elems, resp.Strs(host, portOf(m.Redis), strconv.FormatUint(m.Applied, 10)))
	}
	return resp.List(resp.Str("master"), resp.Int(offset), replicas)
}

// splitAddr splits host:port. It returns "" and 0 if addr is none.
func splitAddr(addr string) (host string, port int64) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0
	}
	port, _ = strconv.ParseInt(text, 10, 32)
	return host, port
}

func portOf(addr string) string {
	_, port := splitAddr(addr)
	return strconv.FormatInt(port, 10)
}
