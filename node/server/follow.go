package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

var followCode = code{
	"REPLICAOF":     replicaOf,
	"SLAVEOF":       replicaOf,
	"RAFT|FOLLOW":   raftFollow,
	"RAFT|UNFOLLOW": raftUnfollow,
}

// The states of a link.
const (
	LinkConnecting = fsm.LinkConnecting
	LinkSyncing    = fsm.LinkSyncing
	LinkUp         = fsm.LinkUp
	LinkPaused     = fsm.LinkPaused
	LinkStopped    = fsm.LinkStopped
)

// LinkKeepsData is in the detail of a link that has stopped rather than replace the cluster's data.
const LinkKeepsData = fsm.LinkKeepsData

// SetReadOnly says whether the cluster follows a primary.
func (s *Server) SetReadOnly(on bool) { s.readOnly.Store(on) }

// refusesWrites reports whether a command fails because the cluster follows a primary. The state would refuse
// it too, but a transaction has to fail as a whole, and a blocking command at once.
func (s *session) refusesWrites(r *row) bool {
	if !s.srv.readOnly.Load() || r.command == nil || !r.command.Changes() {
		return false
	}
	_, err := s.srv.opts.Backend.CatchUp(s.ctx, true) // another node may have acknowledged a promotion
	return err == nil && s.srv.readOnly.Load()
}

func replicaOf(s *session, args [][]byte) resp.Value {
	if resp.Is(args[1], "NO") && resp.Is(args[2], "ONE") {
		if v := s.changeLink("LINK|END", ""); v.IsError() || s.call.fault != nil {
			return v
		}
		return resp.OK
	}
	return s.follow(fsm.Link{Addr: net.JoinHostPort(string(args[1]), string(args[2]))}, "")
}

func raftFollow(s *session, args [][]byte) resp.Value {
	l, condition, dryRun := fsm.Link{Addr: string(args[2])}, "", false
	for rest := args[3:]; len(rest) > 0; rest = rest[1:] {
		switch {
		case resp.Is(rest[0], "AUTH") && len(rest) > 2:
			l.User, l.Password, rest = string(rest[1]), string(rest[2]), rest[2:]
		case resp.Is(rest[0], "TLS"):
			l.TLS = true
		case resp.Is(rest[0], "IFEMPTY"):
			condition = fsm.FollowIfEmpty
		case resp.Is(rest[0], "NOREPLACE") && s.reached(fsm.FeatureLinkSource.Level()):
			condition = fsm.FollowIfSame
		case resp.Is(rest[0], "DRYRUN") && s.srv.opts.Probe != nil:
			dryRun = true
		default:
			return errSyntax
		}
	}
	if dryRun {
		return s.srv.probe(s.ctx, l)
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

func (s *Server) probe(ctx context.Context, l fsm.Link) resp.Value {
	if fail := checkLink(l); fail.IsError() {
		return fail
	}
	fields, err := s.opts.Probe(ctx, l)
	if err != nil {
		return done(err)
	}
	return resp.Str(fields)
}

func (s *session) follow(l fsm.Link, condition string) resp.Value {
	if fail := checkLink(l); fail.IsError() {
		return fail
	}
	secure := ""
	if l.TLS {
		secure = "1"
	}
	return s.changeLink("LINK|FOLLOW", l.Addr, l.User, l.Password, secure, condition)
}

func raftUnfollow(s *session, args [][]byte) resp.Value {
	switch {
	case len(args) == 2:
		return s.changeLink("LINK|END", "")
	case len(args) == 3 && resp.Is(args[2], "FORCE"):
		return s.changeLink("LINK|END", fsm.EndByForce)
	}
	return errSyntax
}

// changeLink applies one of the state's commands for the link.
func (s *session) changeLink(name string, words ...string) resp.Value {
	if fail := s.replicates(); fail.IsError() {
		return fail
	}
	args := [][]byte{nil}
	for _, word := range words {
		args = append(args, []byte(word))
	}
	var g fsm.Group
	g.Add(fsm.Lookup(name), args, nil)
	replies, _, err := s.srv.opts.Backend.Write(s.ctx, 0, &g)
	switch {
	case errors.Is(err, ErrNoLeader):
		return s.srv.notDone(err)
	case err != nil:
		s.call.fault = errors.Join(ErrUnknown, err)
		return noReply
	case replies[0].Kind == resp.Array:
		s.srv.log.Warn("the cluster was promoted, and accepts writes", "behind_ms", replies[0].Elems[0].Int)
	}
	return replies[0]
}

// infoLinks adds fields of trivet's own, because Redis's describe Raft, by which clients find the leader.
func infoLinks(r *report) {
	if l := r.status.Link; l != nil {
		r.line("link_primary", l.Primary)
		r.line("link_state", l.State)
		r.line("link_detail", strings.Join(strings.Fields(l.Detail), " "))
		r.line("link_replid", l.ID)
		r.line("link_offset", l.Offset)
		r.line("link_lag_ms", l.LagMillis)
		r.line("link_cluster_id", l.Cluster)
		r.line("link_incomplete", truth(l.Incomplete))
		r.line("link_may_replace", truth(l.MayReplace))
	}
	feed := r.status.Feed
	if feed.ID != "" {
		r.line("feed_replid", feed.ID)
		r.line("feed_offset", feed.Offset)
	}
	if feed.PreviousID != "" {
		r.line("feed_replid2", feed.PreviousID)
		r.line("feed_offset2", feed.PreviousOffset)
	}
	r.line("external_replicas", len(feed.Replicas))
	for i, e := range feed.Replicas {
		r.line(fmt.Sprint("external_replica", i), fmt.Sprintf("addr=%s,standby=%d,online=%d,lag_bytes=%d", e.Addr, truth(e.Standby), truth(e.Online), e.LagBytes))
	}
}
