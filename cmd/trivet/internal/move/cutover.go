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
	looks := []func(context.Context) error{c.checkRights, c.checkRoles, c.planSentinels, c.planUsers, c.planReverse, c.planLosses, c.Switch.check}
	if c.Abort {
		looks = looks[:3]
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
	from, to := []right{mayInfo, mayPause, mayKill, mayGet, maySet}, []right{mayInfo, mayFollow}
	switch {
	case c.Other.shard && !c.Other.ownsAllSlots(ctx):
		return fmt.Errorf("%v is one shard of a Redis Cluster, and the others would stay writable. To move all shards, %s", c.Other, copyOnce)
	case c.from.trivet:
		from = []right{mayInfo, mayPause, mayKill, mayFollow, mayLink}
	case c.Reverse != "":
		from = append(from, mayFollow)
	}
	if !c.to.trivet {
		to = append(to, mayGet)
	}
	err := errors.Join(c.from.need(ctx, from...), c.from.needUnpause(ctx), c.to.need(ctx, to...))
	if errors.Is(err, errNoRight) {
		return fmt.Errorf("%w\nThe cutover needs that. If you cannot grant it, stop the producers and workers, run trivet verify, and then trivet promote", err)
	}
	return err
}

// checkRoles makes sure that the sides are the primary and its replica, or were so before a cutover was killed.
func (c *Cutover) checkRoles(ctx context.Context) error {
	if c.to.follows && c.to.id != "" && c.to.id == c.from.previous && c.to.seeFollows(ctx, c.from, c.Timeout) == nil { // after an undone cutover
		if err := c.to.look(ctx); err != nil {
			return err
		}
	}
	from, to := c.from.facts, c.to.facts
	refusal, err := c.from.tryWrite(ctx)
	switch {
	case from.follows && !from.trivet && !c.Finish && (to.follows || !from.followsCluster(to)):
		return fmt.Errorf("%v is a replica, and its primary would stay writable. Run the cutover with the primary's address, %s", from, from.primary)
	case err != nil:
		return err
	case from.state == server.LinkStopped:
		return fmt.Errorf("%v follows %s, and its link has stopped: see trivet status", from, from.primary)
	case c.Finish:
		return c.checkPromoted(refusal == "")
	case !to.follows:
		return c.explainPrimary()
	case from.follows && !c.handedOver():
		return fmt.Errorf("%v follows %s, so it has no writes to hand over: run the cutover with the primary", from, from.primary)
	case c.Abort && to.id != "" && (to.id == from.id || to.id == from.previous):
		return nil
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

// handedOver reports whether a cutover was killed while the sides followed each other. The old one then has the
// stream that the new one follows, and has never had a write from its link.
func (c *Cutover) handedOver() bool {
	return c.from.follows && c.from.id != "" && c.from.id == c.to.id && c.from.fields.number("link_lag_ms") < 0
}

// explainPrimary says what to do if the new side is not a replica.
func (c *Cutover) explainPrimary() error {
	from, to := c.from.facts, c.to.facts
	switch {
	case c.Abort:
		return fmt.Errorf("%v is writable already, so there is nothing to abort. If a cutover was killed, complete it with --finish", to)
	case from.follows && from.followsCluster(to) && from.up():
		return fmt.Errorf("%v is the primary already, and %v follows it. To move the writes there, add or remove --back. "+
			"To complete a cutover that was killed, add --finish", to, from)
	case c.tookOver():
		return fmt.Errorf("%v follows no primary, and is writable. To complete a cutover that was killed, add --finish", to)
	case c.Back:
		return fmt.Errorf("%v does not follow the cluster: make it a replica first, see docs/import.md", to)
	}
	return fmt.Errorf("%v does not follow %v: run trivet import --follow first", to, from)
}

// tookOver reports whether the new side remembers the old one as its primary. That may already follow it, and
// then has its stream, or none during a full sync.
func (c *Cutover) tookOver() bool {
	from, to := c.from.facts, c.to.facts
	if from.follows && from.up() {
		return to.previous != "" && from.id == to.id
	}
	return to.previous != "" && (from.id == to.previous || from.follows && slices.Contains([]string{to.id, ""}, from.id))
}

// checkPromoted makes sure that only the new side is writable, and that it has taken over from the old one. If
// that is writable too, it may have writes that the new side lacks.
func (c *Cutover) checkPromoted(fromWritable bool) error {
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
	case !c.tookOver():
		return fmt.Errorf("%v took over from another server, not from %v, or has been restored since: its primary had the replication ID %s", to, from, to.previous)
	case from.trivet && c.Reverse == "":
		c.Reverse = from.primary
	}
	return nil
}

// planLosses notes what the new side lacks, and who else is concerned.
func (c *Cutover) planLosses(ctx context.Context) error {
	p := &c.plan
	if others := c.from.replicaAddrs(); len(others) > 0 && !c.grouped {
		p.warn("%v has other replicas, %s. They stay read-only: make sure that nothing promotes one of them.", c.from, quoteAll(others))
	}
	if c.to.trivet {
		c.weighLateWrites()
		return nil
	}
	has, err := c.from.contents(ctx)
	if has.jobs > 0 {
		what := count(has.jobs, "leased or delayed job")
		p.lose(fmt.Sprintf("%v: %s, which Redis cannot hold", c.from, what), c.Force,
			fmt.Errorf("%v has %s, which Redis cannot hold: finish or return them, or add --force to lose them", c.from, what))
	}
	return cmp.Or(err, c.planUnfence(ctx))
}

// pingSize is what a heartbeat adds to a Redis's offset. It sends them to its replicas even during a pause.
const pingSize = 14

// weighLateWrites notes what a Redis has written since the cluster left it, as after trivet promote. It would
// lose that as a replica.
func (c *Cutover) weighLateWrites() {
	from, to := c.from.facts, c.to.facts
	if !c.Finish || c.Reverse == "" || from.trivet || from.follows || to.fields["feed_offset2"] == "" {
		return
	}
	late := from.offset - to.fields.number("feed_offset2")
	if late%pingSize != 0 || late > pingSize && from.replicas() == 0 {
		c.plan.lose(fmt.Sprintf("%v: %d bytes of writes since the promotion", from, late), c.Force,
			fmt.Errorf("%v has %d bytes of writes that %v never got, and would lose them by following it. They may only be expired keys: "+
				"save what you need, and add --force", from, late, to))
	}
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
