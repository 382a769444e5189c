package helmhook

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/kubernetes"
)

// Annotations of a terminating pod.
const (
	waitingAnnotation = "trivet.dev/waiting-for" // the members that keep it from stopping
	stopAnnotation    = "trivet.dev/stop"        // "now" ends the wait
)

const (
	// apiTimeout limits one look at the pods, so that an unreachable API server delays a stop only briefly.
	apiTimeout = 10 * time.Second
	// shutdownTime is what a guard leaves of the grace period, for the node to stop in order.
	shutdownTime = 15 * time.Second
)

// A Guard is the preStop hook of a node's pod. It keeps the node of a deleted pod running and voting
// while the quorum needs it. A pod that a rolling update has deleted waits until all other members are
// up. The StatefulSet controller waits for a terminating pod, so the whole rollout waits.
//
// A pod that is not ready or will not be replaced, as in an uninstall or a scale-down, only waits for Delay.
type Guard struct {
	Release // Cluster is the pod's own node

	Pod     string
	Delay   time.Duration // for the Services to drop the pod
	Timeout time.Duration // for missing members
	// Outage is how long waiting must look futile before the guard gives up. It must outlast an
	// election, and the moment between a pod and its replacement.
	Outage time.Duration
	// Turn separates the stops of pods that have lost the API server. It must outlast a node's shutdown.
	Turn time.Duration
	Poll time.Duration

	replicas  int    // of the StatefulSet, when it was last seen
	announced string // the value of waitingAnnotation
}

// Wait returns when the node may stop. kubelet stops it after an error too, and records an event.
func (g *Guard) Wait(ctx context.Context) error {
	began := time.Now()
	self, set, err := g.deletion(ctx)
	if err := sleep(ctx, g.Delay-time.Since(began)); err != nil {
		return err
	}
	if isUninstall(err) {
		return nil
	}
	if err != nil || set == nil {
		return err
	}
	limit := g.Delay + g.Timeout
	if seconds := self.Metadata.DeletionGracePeriodSeconds; seconds > 0 { // a drain with a deadline shortens it
		limit = min(limit, time.Duration(seconds)*time.Second-shutdownTime)
	}
	g.replicas, g.announced = set.Spec.Replicas, self.Metadata.Annotations[waitingAnnotation]
	return g.hold(ctx, set.replaces(self), began.Add(limit))
}

// deletion returns this pod and its StatefulSet. The set is nil unless the pod is ready and deleted.
func (g *Guard) deletion(ctx context.Context) (self pod, set *statefulSet, err error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	if self, err = g.pod(ctx, g.Pod); err == nil && self.ready() && self.terminating() {
		set, err = g.statefulSet(ctx)
	}
	return self, set, err
}

// isUninstall reports whether err says that the Role or the service account is gone. An expired token
// does not: kubelet stops renewing it when the pod is deleted.
func isUninstall(err error) bool {
	var refused *kubernetes.StatusError
	return isDenied(err) && errors.As(err, &refused) && !refused.TokenExpired
}

// hold waits until the quorum can spare the node, or in a rollout until no member is missing. It goes on
// if the rollout is undone or paused meanwhile, because the pod's deletion cannot be.
func (g *Guard) hold(ctx context.Context, rollout bool, end time.Time) error {
	var futile, spare streak
	var missing string
	for {
		v, err := g.look(ctx)
		if isUninstall(err) || v.released || futile.lasted(v.futile, g.Outage) {
			return nil
		}
		free := len(v.missing) == 0 || v.spare && !rollout
		if !free {
			missing = strings.Join(v.missing, ",")
		}
		// Without the API server, pods cannot see that others are waiting too. The higher ones go first.
		if spare.lasted(err != nil && free && len(v.status.Members) > 0, g.turn()) {
			return nil
		}
		switch {
		case err != nil:
		case !free:
			g.announce(ctx, missing)
			g.makeWay(ctx, v)
		case g.announced == "":
			return nil
		case g.announce(ctx, ""):
			continue // a higher pod may just have counted on this one
		}
		if time.Now().After(end) {
			return fmt.Errorf("out of time, so stopping although these members may still be missing: %s", missing)
		}
		if err := sleep(ctx, g.Poll); err != nil {
			return err
		}
	}
}

// turn returns how long this pod lets those above it go first.
func (g *Guard) turn() (d time.Duration) {
	for i := g.replicas - 1; i >= 0; i-- {
		if d += g.Turn; g.podName(i) == g.Pod {
			break
		}
	}
	return d
}

// A streak times a condition.
type streak struct{ since time.Time }

// lasted takes an observation, and reports whether the condition has held for d.
func (s *streak) lasted(holds bool, d time.Duration) bool {
	if !holds {
		s.since = time.Time{}
		return false
	}
	if s.since.IsZero() {
		s.since = time.Now()
	}
	return time.Since(s.since) >= d
}

// announce tells operators and the other guards whom the pod waits for, and reports whether that worked.
func (g *Guard) announce(ctx context.Context, names string) bool {
	if names == g.announced {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	if g.annotate(ctx, coreAPI, "pods", g.Pod, map[string]string{waitingAnnotation: names}) != nil {
		g.announced = "?" // the patch may have taken effect
		return false
	}
	g.announced = names
	return true
}

// makeWay hands over the leadership, because Services avoid a terminating pod. It also removes the
// members that a scale-down has stopped: the Job for that runs only after the rollout. After an
// error, the next call tries again.
func (g *Guard) makeWay(ctx context.Context, v view) {
	if v.status.Node.Role == "leader" && v.successor != "" {
		_, _ = g.Cluster.Do(ctx, "RAFT", "TRANSFER", v.successor)
	}
	for _, m := range surplusMembers(v.status.Members, g.Name, g.replicas) {
		if !m.Alive {
			_, _ = g.Cluster.RemoveMember(ctx, m.Name, true)
		}
	}
}
