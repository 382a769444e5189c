package move

import (
	"context"
	"fmt"
	"io"
	"slices"
)

// planLosses notes what the new side lacks, and who else is concerned.
func (c *Cutover) planLosses(ctx context.Context) error {
	if others := c.from.replicaAddrs(); len(others) > 0 && !c.grouped {
		c.plan.warn("%v has other replicas, %s. They stay read-only: make sure that nothing promotes one of them.", c.from, quoteAll(others))
	}
	if err := c.weighWorkers(ctx); err != nil {
		return err
	}
	if c.to.trivet {
		c.weighLateWrites()
		return nil
	}
	if err := c.weighContents(ctx); err != nil {
		return err
	}
	return c.planUnfence(ctx)
}

// weighWorkers objects to workers that would be disconnected after a pause. They write whenever a job ends, and
// have nobody to report an error to.
func (c *Cutover) weighWorkers(ctx context.Context) error {
	if c.Finish || c.switchesFirst() || c.acceptsCutWrites() {
		return nil
	}
	all, err := c.from.applications(ctx)
	workers := slices.DeleteFunc(all, func(c connection) bool { return !c.pops() })
	if len(workers) == 0 {
		return err
	}
	remedy := stopOrRetry
	if c.to.trivet && !c.grouped {
		remedy += ", or add --switch, with which their writes are completed first"
	}
	c.plan.lose("the writes that workers send during the pause, such as results and retries", false,
		fmt.Errorf("workers have %s to %v, and would lose the writes that the pause holds: %s", count(len(workers), "connection"), c.from, remedy))
	return nil
}

// weighContents notes what the cluster has and a Redis cannot hold.
func (c *Cutover) weighContents(ctx context.Context) error {
	has, err := c.from.contents(ctx)
	if err != nil {
		return err
	}
	if has.jobs > 0 {
		what := count(has.jobs, "leased or delayed job")
		c.plan.lose(fmt.Sprintf("%v: %s, which Redis cannot hold", c.from, what), c.Force,
			fmt.Errorf("%v has %s, which Redis cannot hold: finish or return them, or add --force to lose them", c.from, what))
	}
	if c.Finish || has.jobs > 0 && !c.Force {
		return nil
	}
	switch lacks, err := c.from.lostAt(ctx, c.to.facts); {
	case err != nil:
		c.plan.warn("It is not known whether %v has more that Redis cannot hold: %v", c.from, err)
	case lacks != "":
		c.notes = append(c.notes, fmt.Sprintf("%v lacks %s.", c.to, lacks))
		c.plan.lose(fmt.Sprintf("%v: %s", c.from, lacks), c.Force,
			fmt.Errorf("%v has what Redis cannot hold (%s): remove that, or add --force to lose it", c.from, lacks))
	}
	return nil
}

// lostAt returns what a Redis cannot hold of a cluster's data, or "". The cluster counts that while it writes an RDB file.
func (s *Side) lostAt(ctx context.Context, redis facts) (string, error) {
	format := "redis-7.2"
	switch version := redis.fields["valkey_version"]; {
	case version != "" && version[0] != '7' && version[0] != '8':
		format = "valkey-9"
	case redis.since(8, 8):
		format = "redis-8.8"
	case redis.since(7, 4):
		format = "redis-7.4"
	}
	download, err := s.admin.Backup(ctx, "RDB", format)
	if err != nil {
		return "", err
	}
	defer download.Close()
	info, err := download.CopyTo(io.Discard)
	return info.Lost, err
}

// checkNoJobsStay looks again once the cluster is paused, since its clients may have leased or delayed more.
func (c *Cutover) checkNoJobsStay(ctx context.Context) error {
	if c.to.trivet {
		return nil
	}
	has, err := c.from.contents(ctx)
	if err != nil || has.jobs == 0 {
		return err
	}
	return riskError{fmt.Sprintf("%v has %s, which Redis cannot hold", c.from, count(has.jobs, "leased or delayed job")), "finish or return them"}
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
	if from.id != to.previous { // it has restarted with its fence, and has other offsets
		return
	}
	late := from.offset - to.fields.number("feed_offset2")
	if late%pingSize != 0 || late > pingSize && from.replicas() == 0 {
		c.plan.lose(fmt.Sprintf("%v: %d bytes of writes since the promotion", from, late), c.Force,
			fmt.Errorf("%v has %d bytes of writes that %v never got, and would lose them by following it. They may only be expired keys: "+
				"save what you need, and add --force", from, late, to))
	}
}
