package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
	"github.com/trivetdb/trivet/node/server"
)

// A Cutover moves the writes from a primary to its replica. Both are never writable at once: the primary is
// fenced before the replica is promoted.
type Cutover struct {
	Cluster, Other *Side
	Back           bool // the writes move from the cluster to the other side
	// Reverse is the address at which the old primary follows the new one afterwards; "" if it does not. A trivet
	// needs it, since following is what fences it.
	Reverse string
	// Sentinels says how to reach one of the Sentinels that watch the other side. It may be nil.
	Sentinels *admin.Client
	Switch    Switch
	// Timeout limits the wait for the replica, and so the pause.
	Timeout time.Duration
	// Finish does what follows the promotion, and Abort undoes what precedes it, for a cutover that was killed.
	Finish, Abort bool
	SkipUsers     bool // go on although clients could not log in at the new primary
	Force         bool // go on although jobs stay behind or are lost, or Reverse seems wrong
	ClientsRetry  bool // a write whose connection is closed is sent again, and so is no loss
	VolatileFence bool // go on although a Redis cannot save its settings

	from, to *Side
	plan     plan
	handover
}

// Look returns the plan.
func (c *Cutover) Look(ctx context.Context) (*change.Plan, error) {
	if err := cmp.Or(checkCluster(c.Cluster.facts), checkOther(c.Cluster.facts, c.Other.facts)); err != nil {
		return nil, err
	}
	if c.from, c.to = c.Other, c.Cluster; c.Back {
		c.from, c.to, c.Reverse = c.Cluster, c.Other, cmp.Or(c.Reverse, c.Other.addr)
	}
	c.plan.found(c.from.facts, c.to.facts)
	looks := []func(context.Context) error{c.checkRights, c.checkRoles, c.planSentinels, c.planSaving, c.planUsers, c.planReverse, c.planLosses, c.Switch.check}
	if c.Abort {
		looks = looks[:4]
	}
	for _, look := range looks {
		if err := look(ctx); err != nil {
			return nil, err
		}
	}
	c.planHandover()
	return &c.plan.Plan, nil
}

func (c *Cutover) checkRights(ctx context.Context) error {
	from, to := []right{mayInfo, mayPause, mayList, mayKill, mayGet, maySet}, []right{mayInfo, mayFollow}
	switch {
	case c.Other.shard && !c.Other.ownsAllSlots(ctx):
		return fmt.Errorf("%v is one shard of a Redis Cluster, and the others would stay writable. To move all shards, %s", c.Other, copyOnce)
	case c.from.trivet:
		from = []right{mayInfo, mayPause, mayList, mayKill, mayFollow, mayLink}
	case c.Reverse != "":
		from = append(from, mayFollow)
	}
	if !c.to.trivet {
		to = append(to, mayGet)
	}
	var unpause error
	if c.switchesFirst() {
		to, unpause = append(to, mayPause, mayList, mayKill), c.to.needQueued(ctx, "CLIENT", "UNPAUSE")
	}
	err := errors.Join(c.from.need(ctx, from...), c.from.needQueued(ctx, "CLIENT", "UNPAUSE"), c.to.need(ctx, to...), unpause)
	if errors.Is(err, errNoRight) {
		return fmt.Errorf("%w\nThe cutover needs that. If you cannot grant it, stop the producers and workers, run trivet verify, and then trivet promote --force", err)
	}
	return err
}

// checkRoles makes sure that the sides are the primary and its replica, or were so before a cutover was killed.
func (c *Cutover) checkRoles(ctx context.Context) error {
	if err := c.awaitLink(ctx); err != nil {
		return err
	}
	from, to := c.from.facts, c.to.facts
	interrupted := !from.trivet && to.id != from.id && to.primary == from.addr && c.from.isFenced(ctx) // and Redis has restarted since
	refusal, err := c.from.tryWrite(ctx)
	switch {
	case from.follows && !from.trivet && !c.Finish && (to.follows || !from.followsCluster(to)):
		return fmt.Errorf("%v is a replica, and its primary would stay writable. Run the cutover with the primary's address, %s", from, from.primary)
	case err != nil:
		return err
	case from.state == server.LinkStopped:
		return fmt.Errorf("%v follows %s, and its link has stopped: see trivet status", from, from.primary)
	case c.Finish:
		return c.checkPromoted(ctx, refusal == "")
	case !to.follows:
		return c.explainPrimary(ctx)
	case from.follows && !c.handedOver():
		return fmt.Errorf("%v follows %s, so it has no writes to hand over: run the cutover with the primary", from, from.primary)
	case c.Abort && (interrupted || to.id != "" && (to.id == from.id || to.id == from.previous)):
		return nil
	case interrupted:
		return fmt.Errorf("%v has restarted during a cutover, and is fenced: add --abort to make it writable, and begin again with trivet import --follow", from)
	case to.state == server.LinkStopped && (to.id != from.id || to.offset >= from.offset), from.trivet && to.followsAnother(from):
		return fmt.Errorf("the link of %v has stopped, or it has the data of another cluster: see trivet status", to)
	case to.id == "" || to.id != from.id:
		return fmt.Errorf("%v does not follow %v, or has not finished its full sync: its link to %s is %s. "+
			"After a failover of Redis, first run trivet import --follow with the new primary", to, from, to.primary, to.state)
	case from.trivet && c.Reverse == "":
		return fmt.Errorf("%v stops writing by following the other cluster: add --reverse with the address at which it reaches %v", from, to)
	}
	if !c.handedOver() && to.state != server.LinkStopped { // equal offsets prove nothing while the link is down
		if err := c.to.seeFollows(ctx, c.from, c.Timeout); err != nil {
			return err
		}
	}
	if err := c.to.seeFenced(ctx); err != nil {
		return fmt.Errorf("%w. A replica must be read-only: set its replica-read-only to yes", err)
	}
	return catchUp(ctx, c.from, c.to, c.Timeout)
}

// awaitLink gives a replica time to connect, after an undone cutover or a restart of Redis.
func (c *Cutover) awaitLink(ctx context.Context) error {
	replica, primary := c.to, c.from
	switch other := c.Other; {
	case c.to.follows && c.to.id != "" && c.to.id == c.from.previous:
	case (c.Back || c.Finish) && !other.trivet && other.follows && !other.up() && !c.Cluster.follows:
		replica, primary = other, c.Cluster
	default:
		return nil
	}
	if replica.seeFollows(ctx, primary, c.Timeout) != nil {
		return nil // checkRoles says what is wrong
	}
	return errors.Join(replica.look(ctx), primary.look(ctx))
}

// handedOver reports whether a cutover was killed while the sides followed each other. The old one then has the
// stream that the new one follows, and has never had a write from its link.
func (c *Cutover) handedOver() bool {
	return c.from.follows && c.from.id != "" && c.from.id == c.to.id && c.from.fields.number("link_lag_ms") < 0
}

// explainPrimary says what to do if the new side is not a replica.
func (c *Cutover) explainPrimary(ctx context.Context) error {
	from, to := c.from.facts, c.to.facts
	switch {
	case c.Abort:
		return fmt.Errorf("%v is writable already, so there is nothing to abort. If a cutover was killed, complete it with --finish", to)
	case from.follows && from.followsCluster(to) && from.up():
		return fmt.Errorf("%v is the primary already, and %v follows it. To move the writes there, add or remove --back. "+
			"To complete a cutover that was killed, add --finish", to, from)
	case c.tookOver(ctx):
		return fmt.Errorf("%v follows no primary, and is writable. To complete a cutover that was killed, add --finish", to)
	case c.Back:
		return fmt.Errorf("%v does not follow the cluster: make it a replica first, see docs/import.md", to)
	}
	return fmt.Errorf("%v does not follow %v: run trivet import --follow first", to, from)
}

// tookOver reports whether the new side remembers the old one as its primary. That may already follow it, and
// then has its stream, or none during a full sync. A Redis that has restarted has a new stream, but still its fence.
func (c *Cutover) tookOver(ctx context.Context) bool {
	from, to := c.from.facts, c.to.facts
	if from.follows && from.up() {
		return to.previous != "" && from.id == to.id
	}
	if to.previous != "" && !from.trivet && !from.follows && c.from.wasFencedIn(ctx, to.previous) {
		return true
	}
	return to.previous != "" && (from.id == to.previous || from.follows && slices.Contains([]string{to.id, ""}, from.id))
}

// checkPromoted makes sure that only the new side is writable, and that it has taken over from the old one. If
// that is writable too, it may have writes that the new side lacks.
func (c *Cutover) checkPromoted(ctx context.Context, fromWritable bool) error {
	from, to := c.from.facts, c.to.facts
	switch {
	case to.follows:
		return fmt.Errorf("%v is still read-only: leave out --finish", to)
	case fromWritable && to.previous != "" && !from.trivet:
		return fmt.Errorf("%v is writable too, so there is no cutover to finish. If it is the former primary, and has restarted, "+
			"stop it at once or send it CONFIG SET %s %d. It may have writes that %v lacks", from, minReplicas, unreachable, to)
	case fromWritable:
		return fmt.Errorf("%v is writable too, so there is no cutover to finish", from)
	case to.previous == "":
		return fmt.Errorf("%v has no record of a cutover. To begin one, run trivet import --follow", to)
	case !c.tookOver(ctx):
		return fmt.Errorf("%v took over from another server, not from %v, or has been restored since: its primary had the replication ID %s", to, from, to.previous)
	case from.trivet && c.Reverse == "":
		c.Reverse = from.primary
	}
	return nil
}

// planUnfence lifts the fence that an earlier cutover has left on a Redis, which counts once it is promoted.
func (c *Cutover) planUnfence(ctx context.Context) error {
	own, fenced, err := c.to.minReplicas(ctx)
	if fenced {
		c.prepare.add(c.to, "lift the fence, "+minReplicas, c.to.liftFence)
		err = c.to.need(ctx, maySet)
	}
	if have := c.to.replicas() + 1; int64(own) > have { // the cluster will be one
		c.plan.object(fmt.Errorf("%v would refuse writes, because its %s is %d and it would have %s: lower that", c.to, minReplicas, own, count(have, "replica")))
	}
	return err
}
