package link

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

var (
	errFeedSyncing   = resp.Err("NOMASTERLINK Can't SYNC while not connected with my master")
	errFeedRecovered = spec.ErrorID("sync-recovered").Reply()
)

// startFeed turns the feed on. It continues the stream that has ended at previous, if that has an ID.
func startFeed(tx *exec.Tx, previous replication.Position) {
	id := fmt.Sprintf("%016x%016x%08x", tx.Rand.Next(), tx.Rand.Next(), uint32(tx.Rand.Next()))
	tx.Store().Feed = replication.NewFeed(id, previous, tx.Now)
}

// feedKeep is sent each second by nodes that have a replica. It adds a heartbeat with the time.
func feedKeep(tx *exec.Tx, args [][]byte) resp.Value {
	s := tx.Store()
	switch {
	case !tx.Has(level.Replication):
		return errs.Syntax
	case len(args[1]) > 0 && string(args[1]) != s.Feed.ID: // that stream has ended
	case s.Link.Loading:
		return errFeedSyncing
	case !s.Feeds():
		startFeed(tx, replication.Position{})
	case s.Feed.Keep(tx.Now):
		tx.Propagate(s.TimeNote()...)
	}
	return resp.OK
}

// feedOpen turns the feed on for a replica, and takes the cluster's identity. A recovery changes that, and may drop
// writes that replicas have. Their offsets then mean nothing, so the feed ends.
func feedOpen(tx *exec.Tx, args [][]byte) resp.Value {
	s, cluster := tx.Store(), string(args[1])
	switch {
	case !tx.Has(level.FeedIdentity) || cluster == "" || len(cluster) > maxClusterID:
		return errs.Syntax
	case s.Feed.Cluster != "" && s.Feed.Cluster != cluster:
		s.Recorder.CutOff()
		return errFeedRecovered
	}
	v := feedKeep(tx, [][]byte{nil, nil})
	if !v.IsError() {
		s.Feed.Cluster = cluster
	}
	return v
}
