package move

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm"
)

// A group is the Redis servers and Sentinels that the writes leave, or return to.
type group struct {
	roster
	cluster     *Side
	primary     *Side
	primaryAddr string // as the Sentinels reach it
	replicas    []*Side
	sentinels   []*Side
}

const forgetGroup = `If you have dealt with the Sentinels yourself, run CONFIG SET ` + fsm.SentinelSaved + ` "" at the cluster, and leave out --sentinel`

// planSentinels takes a Redis from its Sentinels, which would otherwise answer the fence with a failover, or gives
// it back to them.
func (c *Cutover) planSentinels(ctx context.Context) error {
	g, err := c.findGroup(ctx)
	if g == nil || err != nil {
		return err
	}
	c.grouped, c.files.servers = true, g.replicas
	for _, s := range slices.Concat(g.replicas, g.sentinels) {
		c.plan.found(s.facts)
	}
	if c.Back {
		g.planReturn(&c.handover, &c.plan)
		return g.checkReturn(ctx, &c.plan)
	}
	g.planLeaving(&c.handover, c.Reverse != "")
	if users, _ := c.Cluster.users(ctx); users != nil && !users["default"].open() && c.Sentinels.Password == "" {
		c.plan.warn("The Sentinels need no password, but the cluster does. Clients must send it to their Sentinels too: see docs/import.md.")
	}
	if c.Abort {
		return nil
	}
	return g.checkSettled(ctx, &c.plan)
}

// findGroup returns nil if no Sentinels are concerned.
func (c *Cutover) findGroup(ctx context.Context) (*group, error) {
	if c.Other.trivet {
		if c.Sentinels != nil {
			return nil, fmt.Errorf("%v has no Sentinels: leave out --sentinel", c.Other)
		}
		return nil, nil
	}
	g := &group{cluster: c.Cluster, primary: c.Other}
	if saved, _ := c.Cluster.setting(ctx, fsm.SentinelSaved); saved != "" && (c.Back || c.Finish || c.Abort) {
		if err := json.Unmarshal([]byte(saved), &g.roster); err != nil || len(g.Sentinels) == 0 {
			return nil, fmt.Errorf("the cluster's %s cannot be read. %s", fsm.SentinelSaved, forgetGroup)
		}
	}
	switch saved := g.Name != ""; {
	case c.Sentinels == nil && saved:
		return nil, fmt.Errorf("%v belongs to the Sentinel group %q: add --sentinel redis://%s. %s", c.Other, g.Name, slices.Min(slices.Collect(maps.Keys(g.Sentinels))), forgetGroup)
	case c.Back && !saved && c.Sentinels != nil && !c.Finish:
		return nil, errors.New("the cluster has no record of a Sentinel group: leave out --sentinel, and afterwards run SENTINEL MONITOR yourself")
	case c.Back && !saved, c.Sentinels == nil && (c.Abort || !c.Other.watched(ctx)):
		return nil, nil
	case c.Sentinels == nil:
		h, _ := c.Other.overhear(ctx)
		return nil, fmt.Errorf("%v is watched by Sentinels. They would answer the cutover by promoting a replica, and both sides would take writes. "+
			"Add --sentinel redis://%s, with their password if they have one, to take the group from them: see docs/import.md", c.Other, cmp.Or(h.sentinel, "HOST:26379"))
	case !fsm.FeatureSentinelGroups.On(c.Cluster.level()):
		return nil, fmt.Errorf("a move from Sentinel needs cluster level %d: upgrade all nodes, and see trivet status", fsm.FeatureSentinelGroups.Level())
	}
	first, err := OpenOther(ctx, c.Sentinels)
	if err != nil {
		return nil, fmt.Errorf("--sentinel: %w", err)
	}
	if c.Other.peers = append(c.Other.peers, first); !first.sentinel {
		return nil, fmt.Errorf("--sentinel names %v, which is not a Sentinel", first)
	}
	if g.Name == "" {
		if g.roster, err = discover(ctx, first, c.Other.facts); err != nil {
			return nil, err
		}
		return g, g.open(ctx, first)
	}
	if err := g.open(ctx, first); err != nil {
		return nil, fmt.Errorf("%w\n%s", err, forgetGroup)
	}
	return g, nil
}

var (
	maySetOption = right{"SENTINEL SET", []any{"SENTINEL", "SET", "no name", "quorum", "none"}}
	mayRemove    = right{"SENTINEL REMOVE", []any{"SENTINEL", "REMOVE", "no name"}}
	mayMonitor   = right{"SENTINEL MONITOR", []any{"SENTINEL", "MONITOR", "no name", "none", "none", "none"}}
)

// open connects to all members, and checks the rights at each.
func (g *group) open(ctx context.Context, first *Side) error {
	errs := []error{g.cluster.need(ctx, mayGet, maySet), g.primary.need(ctx, mayGet, maySet)}
	for _, addr := range slices.Sorted(maps.Keys(g.Sentinels)) {
		s, err := first.member(ctx, addr, g.Name)
		if err != nil {
			return err
		}
		g.sentinels, errs = append(g.sentinels, s), append(errs, s.need(ctx, maySetOption, mayRemove, mayMonitor))
	}
	var servers []string
	for _, addr := range g.Servers {
		s, err := g.primary.member(ctx, addr, g.Name)
		switch {
		case err != nil:
			return err
		case s.is(g.primary.facts) && g.primaryAddr == "":
			g.primaryAddr = addr
		case s.is(g.primary.facts) || slices.ContainsFunc(g.replicas, func(r *Side) bool { return r.is(s.facts) }):
			continue
		default:
			g.replicas, errs = append(g.replicas, s), append(errs, s.need(ctx, mayGet, maySet, mayKill))
		}
		servers = append(servers, addr)
	}
	if g.Servers = servers; g.primaryAddr == "" {
		return fmt.Errorf("%v is not in the Sentinel group %q, which has %s", g.primary, g.Name, strings.Join(servers, ", "))
	}
	return errors.Join(errs...)
}

// checkSettled makes sure that the primary is the group's only writable server, and that all its Sentinels are known.
func (g *group) checkSettled(ctx context.Context, p *plan) error {
	var ids []string
	for _, s := range g.sentinels {
		id, _ := s.client.Do(ctx, "SENTINEL", "MYID").Text()
		ids = append(ids, fmt.Sprintf("%.8s", id))
		if m, _ := s.master(ctx, g.Name); m["notification-script"]+m["client-reconfig-script"] != "" {
			p.Losses = append(p.Losses, fmt.Sprintf("%v: the scripts of the group, which only its configuration file can set again", s))
		}
	}
	for _, id := range g.primary.watchers(ctx) {
		if !slices.Contains(ids, id) {
			return fmt.Errorf("the Sentinel with the ID %.8q watches %v too, and the others do not know it: wait a few seconds, or run SENTINEL REMOVE there", id, g.primary)
		}
	}
	for _, r := range g.replicas {
		if !r.follows || r.fields["slave_read_only"] == "0" {
			if err := r.seeFenced(ctx); err != nil {
				return fmt.Errorf("%w, although it should be a read-only replica: wait until the Sentinels have reconfigured it, and check its replica-read-only", err)
			}
		}
	}
	return g.agree(ctx)
}

// agree returns an error unless all Sentinels that know the group take the primary for it, and leave it so.
func (g *group) agree(ctx context.Context) error {
	for _, s := range g.sentinels {
		switch m, err := s.master(ctx, g.Name); {
		case err != nil:
			return err
		case m == nil:
		case strings.Contains(m["flags"], "failover_in_progress") || m["runid"] != g.primary.identity:
			return fmt.Errorf("%v is in a failover, or sees %s as the primary of %q: wait until the Sentinels agree", s, m.addr(), g.Name)
		}
	}
	return nil
}
