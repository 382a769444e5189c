package replication

import (
	"context"
	"fmt"

	"github.com/trivetdb/trivet/fsm"
)

// An offer is what a session has learned of the server that answers. It grows as the session goes on.
type offer struct {
	trivet  bool
	cluster string       // a trivet's identity; "" until it is known
	running bool         // a Redis is known to have been running since before the link last heard from it
	at      fsm.Position // where its stream begins; without an ID before PSYNC
	full    bool         // a full sync comes first
	empty   bool         // which has no keys
}

// objection returns why a link must not accept an offer, or "". The cluster has so many keys.
func objection(l fsm.Link, keys int, o offer) string {
	known := l.Source.Cluster != ""
	switch {
	case l.MayReplace:
	case known && !o.trivet:
		return fmt.Sprintf("a Redis answers instead of cluster %s", l.Source.Cluster)
	case known && o.cluster != "" && o.cluster != l.Source.Cluster:
		return fmt.Sprintf("another cluster answers, %.128s instead of %s", o.cluster, l.Source.Cluster)
	case !o.full || keys == 0:
	case o.empty:
		return "the primary has no keys"
	case !known && !o.continues(l.Reached()):
		return "the primary has restarted, or another server answers, and it may lack writes"
	}
	return ""
}

// continues reports whether the offer has the history that a link has followed. A Redis has no identity, and a
// failover changes its stream's ID. But then the server has not restarted, and the offset goes on.
func (o offer) continues(was fsm.Position) bool {
	return was.ID == o.at.ID || o.running && was.Offset/2 < o.at.Offset && o.at.Offset/2 < was.Offset
}

// judge stops the link if what is known of the offer so far would cost the cluster its data.
func (s *session) judge() error {
	keys := s.Keys()
	if why := objection(s.Replica.Link(), keys, s.offer); why != "" && fsm.FeatureLinkSource.On(s.Level()) {
		return stop{fmt.Errorf("%s, %s (keys: %d). To use them: trivet promote. To replace them: trivet import --follow --replace",
			why, fsm.LinkKeepsData, keys)}
	}
	return nil
}

// accept judges the whole offer, and has the cluster remember it. Below level 5 it does nothing.
func (s *session) accept(ctx context.Context) error {
	if s.accepted || !fsm.FeatureLinkSource.On(s.Level()) {
		return nil
	}
	if err := s.judge(); err != nil {
		return err
	}
	cluster := s.offer.cluster
	if l := s.Replica.Link(); cluster == "" && !l.MayReplace { // an older trivet tells it only in a full sync
		cluster = l.Source.Cluster
	}
	_, err := s.do(ctx, "LINK|ACCEPT", cluster, s.offer.at.ID, itoa(s.offer.at.Offset))
	s.accepted = err == nil
	return err
}
