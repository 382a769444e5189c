package move

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm"
)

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
		h.promoted.add(r, "disconnect the clients", h.disconnect(r))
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
			return cmp.Or(h.cut.disconnect(ctx, g.primary), g.primary.setFence(ctx))
		})
	}
	h.expect(fmt.Sprintf("The Sentinels have forgotten %q, and none of its %d Redis servers takes writes. Sentinel clients find the cluster under that name.",
		g.Name, len(g.Servers)), g.seeLeft)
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
}

func (g *group) seeWatched(ctx context.Context) error {
	var errs []error
	for _, s := range g.sentinels {
		errs = append(errs, g.await(ctx, s))
	}
	return errors.Join(errs...)
}
