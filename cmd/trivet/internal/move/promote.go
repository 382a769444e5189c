package move

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server"
)

var errIncomplete = errors.New("the full sync has not finished, so the data are incomplete: wait for it, or add --force")

// Promote returns the plan that makes a cluster writable without its primary.
func Promote(ctx context.Context, cluster *Side, force bool) (*change.Plan, error) {
	if err := checkCluster(cluster.facts); err != nil {
		return nil, err
	}
	p, result := &plan{}, "The cluster follows no primary, and is writable already."
	p.found(cluster.facts)
	if cluster.follows {
		weighPromotion(p, cluster.facts, force)
		if err := weighPrimary(ctx, p, cluster, force); err != nil {
			return nil, err
		}
	}
	p.Act = func(ctx context.Context) error {
		args := []any{"RAFT", "UNFOLLOW"}
		if force {
			args = append(args, "FORCE")
		}
		switch was, err := cluster.client.Do(ctx, args...).Int64Slice(); {
		case isNil(err):
		case spec.ErrorID("link-incomplete").Matches(err):
			return change.Refuse(errIncomplete)
		case isReply(err):
			return change.Refuse(cluster.fail("RAFT UNFOLLOW", err))
		case err != nil:
			return fmt.Errorf("%w\nThe cluster may or may not be writable: run this command again", cluster.fail("RAFT UNFOLLOW", err))
		case len(was) == 2 && was[0] < 0 && cluster.id != "": // as just after a cutover
			result = "The cluster is writable. It has the data with which it began to follow, and no later write of its primary."
		case len(was) < 2 || was[0] < 0:
			result = "The cluster is writable. It never caught up with its primary."
		default:
			behind := time.Duration(was[0]) * time.Millisecond
			result = fmt.Sprintf("The cluster is writable. It has the primary's writes up to %s, %v ago, at offset %d. Later ones may be lost.",
				time.Now().Add(-behind).UTC().Format(time.RFC3339), behind, was[1])
		}
		return nil
	}
	p.Checks = append(p.Checks, func(ctx context.Context) (string, error) {
		err := cluster.seeWritable(ctx)
		if isForbidden(err) {
			return "The cluster follows no primary. No write was tried, because this user may not run DEL.", nil
		}
		return result, err
	})
	return &p.Plan, nil
}

func weighPromotion(p *plan, cluster facts, force bool) {
	p.Steps = append(p.Steps, fmt.Sprintf("%v: stop following %s, and accept writes", cluster, cluster.primary))
	switch lag := cluster.fields.number("link_lag_ms"); {
	case cluster.fields["link_incomplete"] == "1":
		p.lose("the part of the primary's data that is not loaded yet", force, errIncomplete)
	case lag < 0 && cluster.id != "":
		p.Losses = append(p.Losses, "the primary's writes since the cluster began to follow it")
	case lag < 0:
		p.Losses = append(p.Losses, "all writes of the primary, with which the cluster has never caught up")
	default:
		p.Losses = append(p.Losses, fmt.Sprintf("what the primary has acknowledged in the last %d s, and all that it does from now on", lag/1000+1))
	}
}

// weighPrimary objects while the primary may take writes, since both sides would then hand out the same jobs.
func weighPrimary(ctx context.Context, p *plan, cluster *Side, force bool) error {
	sign, err := cluster.signOfPrimary(ctx)
	switch {
	case sign == "":
	case force:
		p.warn("The primary at %s is running, and this does not fence it. Keep clients away from it.", cluster.primary)
	default:
		p.object(fmt.Errorf("the primary at %s is running (%s), so both sides would take writes and hand out the same jobs. "+
			"Use trivet cutover, which fences it, or stop it. For a drill, or if no client can reach it, add --force", cluster.primary, display.Escape(sign)))
	}
	return err
}

// signOfPrimary returns what shows that the cluster's primary may take writes, or "". The state of the link
// alone does not tell: it is down over a wrong password, and stays up for a while after a machine is lost.
func (s *Side) signOfPrimary(ctx context.Context) (string, error) {
	began := time.Now()
	found, err := s.probePrimary(ctx)
	switch {
	case errors.Is(err, errCannotProbe) && s.state != server.LinkConnecting:
		return "the link is " + s.state, nil
	case errors.Is(err, errCannotProbe):
		return "", nil
	case err != nil:
		return "a connection gets: " + err.Error(), nil
	case found.fields["no_answer"] != "":
	case found.writesFor(s.facts):
		return "it answers", nil
	default:
		return "", nil
	}
	waited := time.Since(began)
	if err := s.look(ctx); err != nil {
		return "", err
	}
	if lag := s.fields.number("link_lag_ms"); s.up() && lag >= 0 && lag < waited.Milliseconds() {
		return "the link is up", nil
	}
	return "", nil
}

// writesFor reports whether a server, or a primary that it follows, may take writes beside a cluster.
func (x facts) writesFor(cluster facts) bool {
	leader, told := x.fields["leader_id"]
	switch {
	case x.is(cluster), x.trivet && told && leader == "":
		return false
	case x.follows:
		return x.up() && x.fields["link_cluster_id"] != cluster.identity || x.state == "" // which a user without INFO does not learn
	}
	return true
}
