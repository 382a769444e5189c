package operator

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// These commands are those of an external replica. What makes the cluster follow a primary is in follow.go.
var replicationCode = code{
	"REPLCONF": replconf,
	"PSYNC":    psync,
	"SYNC":     psync,
}

// rdbFormats are the names that operators use.
var rdbFormats = map[string]fsm.RDBFormat{"redis-7.2": fsm.Redis72, "redis-7.4": fsm.Redis74, "redis-8.8": fsm.Redis88, "valkey-9": fsm.Valkey9}

var errRDBFormat = spec.ErrorID("backup-format").Reply()

func replconf(s *Session, args [][]byte) resp.Value {
	if len(args)%2 == 0 {
		return reply.Syntax
	}
	if len(args) == 3 && resp.Is(args[1], "TRIVET-ID") { // a standby asks who answers
		return resp.Status(s.Backend.Status().Cluster)
	}
	if len(args) == 3 && resp.Is(args[1], "TRIVET-ARCHIVED") {
		return recordArchived(s, fsm.Archived, args[2])
	}
	if len(args) == 3 && resp.Is(args[1], "TRIVET-ARCHIVE-GAP") {
		return recordArchived(s, fsm.ArchiveGap, args[2])
	}
	if s.sync == nil {
		s.sync = &backend.SyncRequest{}
	}
	for pair := range slices.Chunk(args[1:], 2) {
		if v := s.describeReplica(strings.ToLower(string(pair[0])), string(pair[1])); v.Kind != resp.Simple {
			return v
		}
	}
	return resp.OK
}

// describeReplica takes one option of REPLCONF. Redis does not say its version, but its capabilities tell.
func (s *Session) describeReplica(option, text string) resp.Value {
	r := s.sync
	switch option {
	case "listening-port":
		port, ok := num.Parse([]byte(text))
		if !ok {
			return reply.NotInteger
		}
		r.Port = int(uint16(port))
	case "capa":
		r.Marked = r.Marked || strings.EqualFold(text, "eof")
		if strings.EqualFold(text, "rdb-channel-repl") { // since Redis 8.0
			r.Format = max(r.Format, fsm.Redis74)
		}
	case "version": // only Valkey sends it
		major, _, _ := strings.Cut(text, ".")
		if n, _ := strconv.Atoi(major); n >= 9 {
			r.Format = fsm.Valkey9
		}
	case "rdb-only":
		r.DataOnly = text == "1"
	case "trivet-cluster": // a standby gets the users, too
		if fail := s.conn.Permit("RAFT|BACKUP"); fail.IsError() {
			return fail
		}
		r.Cluster = text
	case "trivet-archive":
		if fail := mayArchive(s); fail.IsError() {
			return fail
		}
		r.Archive, r.Marked, r.Cluster, r.DataOnly = true, true, "archive", text == "base"
	case "ack", "getack":
		return reply.None
	case "ip-address", "rdb-no-compress", "rdb-no-checksum":
	default:
		return resp.Err(fmt.Sprintf("ERR Unrecognized REPLCONF option: %.100s", option))
	}
	return resp.OK
}

var errNoReplication = spec.ErrorID("replication-level").Reply()

// replicates returns an error unless the cluster can replicate to and from others.
func (s *Session) replicates() resp.Value {
	if _, err := s.Backend.CatchUp(s.ctx, false); err != nil {
		return reply.Loading(s.Backend)
	}
	if s.Feeder == nil || !fsm.FeatureReplication.On(s.Backend.Level()) {
		return errNoReplication
	}
	return resp.Nil
}

// psync hands the connection over. Redis counts the offset of the first byte that it lacks, from 1.
func psync(s *Session, args [][]byte) resp.Value {
	var r backend.SyncRequest
	if s.sync != nil {
		r = *s.sync
	}
	if r.Old = len(args) == 1; !r.Old {
		offset, ok := num.Parse(args[2])
		if !ok {
			return reply.NotInteger
		}
		if r.DataOnly && !r.Archive { // trivet import asks so, and on a refusal scans, which also finds what RDB cannot hold
			return spec.ErrorID("sync-rdb-only").Reply()
		}
		r.From = fsm.Position{ID: string(args[1]), Offset: offset - 1}
	}
	if !s.conn.CanDetach() {
		return spec.ErrorID("sync-connection").Reply()
	}
	if fail := s.replicates(); fail.IsError() {
		return fail
	}
	conn, err := s.conn.Detach(args)
	if err != nil {
		return s.fail(err)
	}
	var refusal backend.SyncRefusal
	switch err := s.Feeder.Feed(s.ctx, conn, r); {
	case errors.As(err, &refusal):
		return resp.Err(string(refusal))
	case errors.Is(err, backend.ErrNoLeader):
		return reply.Loading(s.Backend)
	case err != nil:
		return reply.Done(err)
	}
	return s.fail(io.EOF)
}
