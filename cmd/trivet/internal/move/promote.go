package move

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/change"
	"github.com/trivetdb/trivet/fsm/spec"
)

var errIncomplete = errors.New("the full sync has not finished, so the data are incomplete: wait for it, or add --force")

// Promote returns the plan that makes a cluster writable without its primary.
func Promote(cluster *Side, force bool) (*change.Plan, error) {
	if err := checkCluster(cluster.facts); err != nil {
		return nil, err
	}
	p, result := &plan{}, "The cluster follows no primary, and is writable already."
	p.found(cluster.facts)
	if cluster.follows {
		weighPromotion(p, cluster.facts, force)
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
	if cluster.up() {
		p.warn("The primary at %s is running, and is not fenced. Keep clients away from it; trivet cutover would fence it and lose nothing.", cluster.primary)
	}
}
