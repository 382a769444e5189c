package operator

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

var followCode = code{
	"REPLICAOF":     replicaOf,
	"SLAVEOF":       replicaOf,
	"RAFT|FOLLOW":   raftFollow,
	"RAFT|UNFOLLOW": raftUnfollow,
}

func replicaOf(s *Session, args [][]byte) resp.Value {
	if resp.Is(args[1], "NO") && resp.Is(args[2], "ONE") {
		if v := s.changeLink("LINK|END", ""); v.IsError() || v.Kind == reply.None.Kind {
			return v
		}
		return resp.OK
	}
	return s.follow(fsm.Link{Addr: net.JoinHostPort(string(args[1]), string(args[2]))}, "")
}

func raftFollow(s *Session, args [][]byte) resp.Value {
	l, condition, dryRun := fsm.Link{Addr: string(args[2])}, "", false
	for rest := args[3:]; len(rest) > 0; rest = rest[1:] {
		switch {
		case resp.Is(rest[0], "AUTH") && len(rest) > 2:
			l.User, l.Password, rest = string(rest[1]), string(rest[2]), rest[2:]
		case resp.Is(rest[0], "TLS"):
			l.TLS = true
		case resp.Is(rest[0], "USERS") && len(rest) > 1 && (resp.Is(rest[1], "ALL") || resp.Is(rest[1], "NONE")):
			l.Users, rest = imports[strings.ToLower(string(rest[1]))], rest[1:]
		case resp.Is(rest[0], "IFEMPTY"):
			condition = fsm.FollowIfEmpty
		case resp.Is(rest[0], "NOREPLACE") && backend.Reached(s.ctx, s.Backend, fsm.FeatureLinkSource.Level()):
			condition = fsm.FollowIfSame
		case resp.Is(rest[0], "DRYRUN") && s.Probe != nil:
			dryRun = true
		default:
			return reply.Syntax
		}
	}
	if dryRun {
		return s.probe(s.ctx, l)
	}
	return s.follow(l, condition)
}

// maxLinkText bounds the address and the credentials together, in bytes.
const maxLinkText = 16 << 10

// checkLink returns an error if an address or credentials cannot be a link's.
func checkLink(l fsm.Link) resp.Value {
	host, port, _ := net.SplitHostPort(l.Addr)
	switch n, err := strconv.ParseUint(port, 10, 16); {
	case err != nil || n == 0:
		return resp.Err("ERR Invalid master port")
	case host == "" || len(host) > 253 || strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r > '~' }):
		return spec.ErrorID("link-host").Reply()
	case len(l.User)+len(l.Password) > maxLinkText:
		return spec.ErrorID("link-credentials").Reply()
	}
	return resp.Nil
}

func (s *Service) probe(ctx context.Context, l fsm.Link) resp.Value {
	if fail := checkLink(l); fail.IsError() {
		return fail
	}
	fields, err := s.Probe(ctx, l)
	if err != nil {
		return reply.Done(err)
	}
	return resp.Str(fields)
}

func (s *Session) follow(l fsm.Link, condition string) resp.Value {
	if fail := checkLink(l); fail.IsError() {
		return fail
	}
	if fail := s.replicates(); fail.IsError() {
		return fail
	}
	l, err := s.Backend.PrepareLink(s.ctx, l)
	if err != nil {
		return reply.Done(err)
	}
	secure := ""
	if l.TLS {
		secure = "1"
	}
	return s.changeLink("LINK|FOLLOW", l.Addr, l.User, l.Password, secure, condition+l.Users.Suffix())
}

func raftUnfollow(s *Session, args [][]byte) resp.Value {
	switch {
	case len(args) == 2:
		return s.changeLink("LINK|END", "")
	case len(args) == 3 && resp.Is(args[2], "FORCE"):
		return s.changeLink("LINK|END", fsm.EndByForce)
	case len(args) == 3 && resp.Is(args[2], "DRYRUN") && s.Probe != nil:
		fields, err := s.Probe(s.ctx, fsm.Link{})
		if err != nil {
			return reply.Done(err)
		}
		return resp.Str(fields)
	}
	return reply.Syntax
}

// changeLink applies one of the state's commands for the link.
func (s *Session) changeLink(name string, words ...string) resp.Value {
	if fail := s.replicates(); fail.IsError() {
		return fail
	}
	args := [][]byte{nil}
	for _, word := range words {
		args = append(args, []byte(word))
	}
	var g fsm.Group
	g.Add(fsm.Lookup(name), args, nil)
	replies, _, err := s.Backend.Write(s.ctx, 0, &g)
	switch {
	case errors.Is(err, backend.ErrNoLeader):
		return reply.NotDone(s.Backend, err)
	case err != nil:
		return s.fail(errors.Join(backend.ErrUnknown, err))
	case replies[0].Kind == resp.Array:
		s.Log.Warn("the cluster was promoted, and accepts writes", "behind_ms", replies[0].Elems[0].Int)
	}
	return replies[0]
}
