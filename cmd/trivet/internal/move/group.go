package move

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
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
	c.grouped = true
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
		return nil, fmt.Errorf("Sentinels watch %v. They would answer the cutover by promoting a replica, and both sides would take writes. "+
			"Add --sentinel redis://%s, with their password if they have one, to take the group from them: see docs/import.md", c.Other, cmp.Or(h.sentinel, "HOST:26379"))
	case c.Cluster.level() < fsm.LevelGuards:
		return nil, fmt.Errorf("a move from Sentinel needs cluster level %d: upgrade all nodes, and see trivet status", fsm.LevelGuards)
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
			return fmt.Errorf("%v is in a failover, or takes %s for the primary of %q: wait until the Sentinels agree", s, m.addr(), g.Name)
		}
	}
	return nil
}

// nameCluster lets Sentinel clients find the cluster under a group's name once it is writable.
func nameCluster(all *steps, cluster *Side, name string) {
	all.add(cluster, fmt.Sprintf("set %s to %q", fsm.SentinelName, name), func(ctx context.Context) error {
		if name == fsm.Unset {
			return cluster.set(ctx, fsm.SentinelName, name+" ")
		}
		return cluster.set(ctx, fsm.SentinelName, name)
	})
}

// tell sends a subcommand about the group to a Sentinel, which may have forgotten it already.
func (g *group) tell(ctx context.Context, s *Side, subcommand string, args ...any) error {
	err := s.client.Do(ctx, append([]any{"SENTINEL", subcommand, g.Name}, args...)...).Err()
	if isReply(err) && strings.Contains(err.Error(), "No such master") {
		return nil
	}
	return s.fail("SENTINEL "+subcommand, err)
}

func (g *group) forget(ctx context.Context) error {
	return g.cluster.set(ctx, fsm.SentinelSaved, fsm.Unset)
}

// planLeaving stops failovers before the pause, in a way that can be undone, and fences the replicas in case
// somebody promotes one all the same.
func (g *group) planLeaving(h *handover, reversed bool) {
	nameCluster(&h.prepare, g.cluster, g.Name)
	h.prepare.add(g.cluster, "remember the group's members and options in "+fsm.SentinelSaved, func(ctx context.Context) error {
		text, err := json.Marshal(g.roster)
		return cmp.Or(err, g.cluster.set(ctx, fsm.SentinelSaved, string(text)))
	})
	for _, s := range g.sentinels {
		quorum, _ := strconv.Atoi(g.Sentinels[s.addr]["quorum"])
		h.prepare.add(s, "stop failovers, by raising the quorum", func(ctx context.Context) error {
			return cmp.Or(g.tell(ctx, s, "SET", "quorum", quorum+unreachable), g.agree(ctx))
		})
		h.promoted.add(s, fmt.Sprintf("forget the group %q", g.Name), func(ctx context.Context) error { return g.tell(ctx, s, "REMOVE") })
	}
	for _, r := range g.replicas {
		h.prepare.add(r, "refuse writes even if promoted, by "+minReplicas, r.setFence)
		h.undo.add(r, "lift the fence", r.liftFence)
		h.promoted.add(r, "disconnect the clients", r.disconnect)
	}
	for _, s := range g.sentinels {
		h.undo.add(s, "allow failovers again", func(ctx context.Context) error {
			_ = g.await(ctx, s) // a pause looks like a failure; if it is a real one, a failover is right
			return g.tell(ctx, s, "SET", "quorum", g.Sentinels[s.addr]["quorum"])
		})
	}
	h.undo.add(g.cluster, "forget the group's members", g.forget)
	if reversed {
		h.retire.add(g.primary, "refuse writes even if promoted, by "+minReplicas, func(ctx context.Context) error {
			return cmp.Or(g.primary.disconnect(ctx), g.primary.setFence(ctx))
		})
	}
	h.expect(fmt.Sprintf("The Sentinels have forgotten %q, and none of its %d Redis servers takes writes. Sentinel clients find the cluster under that name.",
		g.Name, len(g.Servers)), g.seeLeft)
	g.planRewrite(h, "would make it writable again: shut it down")
}

func (g *group) seeLeft(ctx context.Context) error {
	errs := []error{g.primary.seeFenced(ctx)}
	for _, s := range g.sentinels {
		m, err := s.master(ctx, g.Name)
		if m != nil {
			err = fmt.Errorf("%v still watches %q", s, g.Name)
		}
		errs = append(errs, err)
	}
	for _, r := range g.replicas {
		errs = append(errs, r.seeFenced(ctx))
	}
	return errors.Join(append(errs, eventually(ctx, settleTime/3, func() error {
		m, err := g.cluster.master(ctx, g.Name)
		if m == nil && err == nil {
			return fmt.Errorf("%v does not answer to the name %q", g.cluster, g.Name)
		}
		return err
	}))...)
}

// planRewrite has the servers keep their new settings over a restart. Sentinels rewrite those files too. A server
// that has none gets a note, since there is nothing to try again.
func (g *group) planRewrite(h *handover, otherwise string) {
	for _, s := range append([]*Side{g.primary}, g.replicas...) {
		h.persist.add(s, "save its settings with CONFIG REWRITE", func(ctx context.Context) error {
			err := s.do(ctx, "CONFIG", "REWRITE")
			if !isReply(err) {
				return err
			}
			h.notes = append(h.notes, fmt.Sprintf("%v. A restart %s.", err, otherwise))
			return nil
		})
	}
}

// await waits until a Sentinel sees the primary at work.
func (g *group) await(ctx context.Context, s *Side) error {
	return eventually(ctx, settleTime/3, func() error {
		m, err := s.master(ctx, g.Name)
		if err == nil && (m["runid"] != g.primary.identity || m["flags"] != "master") {
			return fmt.Errorf("%v does not see %v as the primary of %q, but flags it %q: check that it can reach %s and log in", s, g.primary, g.Name, m["flags"], g.primaryAddr)
		}
		return err
	})
}

// ofSentinels are the rights that a Sentinel needs at a Redis, besides those of a cutover.
var ofSentinels = []right{
	{"PING", []any{"PING"}}, {"SLAVEOF", []any{"SLAVEOF", "none", "none"}}, {"MULTI", []any{"MULTI"}}, {"EXEC", []any{"EXEC"}},
	{"PUBLISH " + helloChannel, []any{"PUBLISH", helloChannel, "none"}}, {"SUBSCRIBE " + helloChannel, []any{"SUBSCRIBE", helloChannel}},
}

// checkReturn makes sure that the Sentinels will find a primary with its replicas, and can work with them.
func (g *group) checkReturn(ctx context.Context, p *plan) error {
	if g.primaryAddr != g.Servers[0] {
		return fmt.Errorf("%v is a replica in the group %q, whose other servers would not follow it: run the cutover with %s", g.primary, g.Name, g.Servers[0])
	}
	for _, s := range append([]*Side{g.primary}, g.replicas...) {
		if err := s.need(ctx, ofSentinels...); err != nil {
			return fmt.Errorf("%w\nThe Sentinels need that, and will log in as the user of the URL", err)
		}
		if s != g.primary && !s.up() {
			p.warn("%v is not following its primary, so the Sentinels may not find it.", s)
		}
	}
	return nil
}

// planReturn has the Sentinels watch the primary again, before the cluster's clients come to ask them.
func (g *group) planReturn(h *handover, p *plan) {
	host, port, _ := net.SplitHostPort(g.primaryAddr)
	login := g.primary.credentials()
	for _, r := range g.replicas {
		h.promoted.add(r, "lift the fence, "+minReplicas, r.liftFence)
	}
	for _, s := range g.sentinels {
		own := g.Sentinels[s.addr]
		var options []any
		for _, name := range keptOptions {
			options = append(options, name, own[name])
		}
		if login.password != "" {
			options = append(options, "auth-user", login.user, "auth-pass", login.password)
		}
		h.promoted.add(s, fmt.Sprintf("watch %s as %q, with its former options", g.primaryAddr, g.Name), func(ctx context.Context) error {
			m, err := s.master(ctx, g.Name)
			if m == nil && err == nil {
				err = g.tell(ctx, s, "MONITOR", host, port, own["quorum"])
			}
			return cmp.Or(err, g.tell(ctx, s, "SET", options...))
		})
	}
	h.promoted.add(g.primary, "wait until the Sentinels see it", func(ctx context.Context) error {
		for _, s := range g.sentinels {
			if g.await(ctx, s) != nil {
				break // it is reported at the end
			}
		}
		return nil
	})
	h.tidy.add(g.cluster, "forget the group's members", g.forget)
	if login.password != "" {
		p.warn("The Sentinels will log in to Redis with the credentials of the URL, since they do not reveal their former ones.")
	}
	h.expect(fmt.Sprintf("%s watch %v as %q.", count(len(g.sentinels), "Sentinel"), g.primary, g.Name), g.seeWatched)
	g.planRewrite(h, "could bring back old settings: check its configuration")
}

func (g *group) seeWatched(ctx context.Context) error {
	var errs []error
	for _, s := range g.sentinels {
		errs = append(errs, g.await(ctx, s))
	}
	return errors.Join(errs...)
}
