package fsm

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// The feed is off until a replica asks for it.
var feedCode = code{"FEED|KEEP": feedKeep, "FEED|OPEN": feedOpen}

const (
	// minBeat is the least time between two heartbeats, in milliseconds.
	minBeat = 500
)

var errFeedSyncing = resp.Err("NOMASTERLINK Can't SYNC while not connected with my master")

// Feed returns where the feed is after the last entry.
func (s *State) Feed() replication.Feed { return s.feed }

// Feed returns where the feed was when the view was taken.
func (f *Frozen) Feed() replication.Feed { return f.feed }

// Effects returns those of the last entry.
func (s *State) Effects() replication.Effects { return s.effects.Effects() }

// startFeed turns the feed on. It continues the stream that has ended at previous, if that has an ID.
func (tx *Tx) startFeed(previous replication.Position) {
	id := fmt.Sprintf("%016x%016x%08x", tx.chance.next(), tx.chance.next(), uint32(tx.chance.next()))
	tx.st.feed = replication.Feed{Position: replication.Position{ID: id, Offset: previous.Offset}, Previous: previous, KeptAt: tx.now}
}

// feedKeep is sent each second by nodes that have a replica. It adds a heartbeat with the time.
func feedKeep(tx *Tx, args [][]byte) resp.Value {
	s := tx.st
	switch {
	case !tx.Has(level.Replication):
		return errs.Syntax
	case len(args[1]) > 0 && string(args[1]) != s.feed.ID: // that stream has ended
	case s.link.Loading:
		return errFeedSyncing
	case !s.feed.On():
		tx.startFeed(replication.Position{})
	case tx.now-s.feed.KeptAt >= minBeat:
		s.feed.KeptAt = tx.now
		tx.emit(replication.NoteWords, replication.NoteTime, tx.now)
	}
	return resp.OK
}

var errFeedRecovered = spec.ErrorID("sync-recovered").Reply()

// feedOpen turns the feed on for a replica, and takes the cluster's identity. A recovery changes that, and may drop
// writes that replicas have. Their offsets then mean nothing, so the feed ends.
func feedOpen(tx *Tx, args [][]byte) resp.Value {
	s, cluster := tx.st, string(args[1])
	switch {
	case !tx.Has(level.FeedIdentity) || cluster == "" || len(cluster) > maxClusterID:
		return errs.Syntax
	case s.feed.Cluster != "" && s.feed.Cluster != cluster:
		s.effects.CutOff()
		return errFeedRecovered
	}
	v := feedKeep(tx, [][]byte{nil, nil})
	if !v.IsError() {
		s.feed.Cluster = cluster
	}
	return v
}
