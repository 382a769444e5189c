package operator

import (
	"context"
	"encoding/json"
	"strconv"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// RAFT is trivet's own. The program's commands for operators, such as trivet status, send it.
var raftCode = code{
	"RAFT|BACKUP":   raftBackup,
	"RAFT|DIGEST":   raftDigest,
	"RAFT|KEEP":     raftKeep,
	"RAFT|PROMOTE":  raftPromote,
	"RAFT|REMOVE":   raftRemove,
	"RAFT|RESTORE":  raftRestore,
	"RAFT|STATUS":   raftStatus,
	"RAFT|TRANSFER": raftTransfer,
	"ROLE":          role,
}

func raftStatus(s *Session, _ [][]byte) resp.Value {
	ctx, cancel := context.WithTimeout(s.ctx, membersTime)
	defer cancel()
	text, err := json.Marshal(s.Backend.Report(ctx))
	if err != nil {
		return reply.Done(err)
	}
	return resp.Str(string(text))
}

func raftDigest(s *Session, _ [][]byte) resp.Value {
	index, digest, err := s.Backend.Digest()
	if err != nil {
		return reply.Done(err)
	}
	return resp.Str(strconv.FormatUint(index, 10) + " " + digest)
}

func raftRemove(s *Session, args [][]byte) resp.Value {
	sure := len(args) == 4 && resp.Is(args[3], "YES")
	if len(args) > 3 && !sure {
		return reply.Syntax
	}
	return reply.Done(s.Backend.Remove(s.ctx, string(args[2]), sure))
}

func raftPromote(s *Session, args [][]byte) resp.Value {
	return reply.Done(s.Backend.Promote(s.ctx, string(args[2])))
}

// A keeper is a Backend that can settle a dispute between replicas. The method is not part of
// Operator, because that would break implementations outside this module.
type keeper interface {
	// Keep makes the named voter the leader and its copy of the data the valid one. Members
	// that differ from it are replaced after Keep has returned.
	Keep(ctx context.Context, name string) error
}

func raftKeep(s *Session, args [][]byte) resp.Value {
	k, ok := s.Backend.(keeper)
	if !ok {
		return spec.ErrorID("no-audit").Reply()
	}
	return reply.Done(k.Keep(s.ctx, string(args[2])))
}

// raftTransfer replies once the other node leads.
func raftTransfer(s *Session, args [][]byte) resp.Value {
	name := ""
	switch {
	case len(args) > 3:
		return reply.Syntax
	case len(args) == 3:
		name = string(args[2])
	}
	return reply.Done(s.Backend.Transfer(s.ctx, name))
}

// role answers as Redis does: the leader is the master, all others are its replicas.
func role(s *Session, _ [][]byte) resp.Value {
	status := s.Backend.Status()
	offset := int64(status.Applied)
	if !s.Backend.Leads() {
		host, port := backend.SplitAddr(status.LeaderRedisFor(s.client.RedisTLS))
		link := "connected"
		if status.LeaderID == "" {
			link = "connecting"
		}
		return resp.List(resp.Str("slave"), resp.Str(host), resp.Int(port), resp.Str(link), resp.Int(offset))
	}
	replicas := resp.List()
	for _, m := range s.members() {
		if m.ID == status.ID || m.Redis == "" {
			continue
		}
		host, _ := backend.SplitAddr(m.Redis)
		replicas.Elems = append(replicas.Elems, resp.Strs(host, backend.PortOf(m.Redis), strconv.FormatUint(m.Applied, 10)))
	}
	return resp.List(resp.Str("master"), resp.Int(offset), replicas)
}
