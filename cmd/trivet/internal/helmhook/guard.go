package helmhook

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/server"
)

// Annotations of a terminating pod.
const (
	waitingAnnotation = "trivet.dev/waiting-for" // the members that keep it from stopping
	stopAnnotation    = "trivet.dev/stop"        // "now" ends the wait
)

// apiTimeout limits one look at the pods, so that an unreachable API server delays a stop only briefly.
const apiTimeout = 10 * time.Second

// A Guard is the preStop hook of a node's pod. If a rolling update deletes the pod while another
// member is missing, the guard keeps the node running and voting until that member is back. The
// StatefulSet controller waits for a terminating pod, so the whole rollout waits.
//
// Any other deletion, such as an uninstall, an eviction or a scale-down, only waits for Delay.
type Guard struct {
	Release // Cluster is the pod's own node

	Pod     string
	Delay   time.Duration // for the Services to drop the pod
	Timeout time.Duration // for missing members
	// Outage is how long all other pods must be unready before the guard concludes that there is no
	// quorum left to protect. It must outlast an election.
	Outage time.Duration
	Poll   time.Duration
}

// Wait returns when the node may stop. kubelet stops it after an error too, and records an event.
func (g *Guard) Wait(ctx context.Context) error {
	drained := time.Now().Add(g.Delay)
	set, err := g.rollingUpdate(ctx)
	if err := sleep(ctx, time.Until(drained)); err != nil {
		return err
	}
	if isDenied(err) { // an uninstall deletes the Role
		return nil
	}
	if err != nil || set == nil {
		return err
	}
	return g.hold(ctx, set.Spec.Replicas)
}

// rollingUpdate returns the StatefulSet if it is replacing this pod and the pod is ready, or else nil.
func (g *Guard) rollingUpdate(ctx context.Context) (*statefulSet, error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	self, err := g.pod(ctx, g.Pod)
	if err != nil || !self.ready() || !self.terminating() {
		return nil, err
	}
	for {
		set, err := g.statefulSet(ctx)
		if err != nil || set == nil || set.paused() || isSurplus(g.Pod, g.Name, set.Spec.Replicas) {
			return nil, err
		}
		// The controller deletes a pod before it records the new revision.
		if set.Status.ObservedGeneration >= set.Metadata.Generation {
			if self.revision() == set.Status.UpdateRevision {
				return nil, nil
			}
			return set, nil
		}
		if err := sleep(ctx, g.Poll); err != nil {
			return nil, fmt.Errorf("wait for the status of the StatefulSet %s: %w", g.Name, err)
		}
	}
}

// hold waits until no member is missing. It goes on if the rollout is undone or paused meanwhile,
// because the pod's deletion cannot be.
func (g *Guard) hold(ctx context.Context, replicas int) error {
	end, lastQuorum, waiting := time.Now().Add(g.Timeout), time.Now(), ""
	for {
		view, err := g.look(ctx, replicas)
		switch {
		case isDenied(err):
			return nil
		case err == nil:
			replicas = len(view.pods)
			if view.othersReady {
				lastQuorum = time.Now()
			}
			noQuorum := !view.othersReady && time.Since(lastQuorum) > g.Outage
			if len(view.missing) == 0 || view.released || noQuorum {
				return nil
			}
			if names := strings.Join(view.missing, ","); names != waiting {
				waiting = names
				g.announce(ctx, names)
			}
			g.makeWay(ctx, view.status, replicas)
		}
		if time.Now().After(end) {
			return fmt.Errorf("stopping after %v, although these members may still be missing: %s", g.Timeout, waiting)
		}
		if err := sleep(ctx, g.Poll); err != nil {
			return err
		}
	}
}

// A view is what a guard knows of the rest of the cluster at one time.
type view struct {
	pods        []pod
	status      server.ClusterStatus // zero if the node does not tell
	missing     []string             // sorted names
	othersReady bool                 // a ready pod implies a leader
	released    bool                 // by an operator
}

// look asks Kubernetes and the node. Each knows something that the other does not: Kubernetes that
// a pod is about to stop or has not caught up, and the node that a machine has just died.
func (g *Guard) look(ctx context.Context, replicas int) (v view, err error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	set, err := g.statefulSet(ctx)
	if err != nil {
		return v, err
	}
	if set != nil { // it is gone for a moment while the volumes grow
		replicas = set.Spec.Replicas
	}
	if v.pods, err = g.pods(ctx, replicas); err != nil {
		return v, err
	}
	// Without the node's answer, as after ACL SETUSER has changed the password, readiness must do.
	v.status, _, _ = g.Cluster.Status(ctx)
	g.judge(&v)
	return v, nil
}

// judge fills in what follows from the pods and the status.
func (g *Guard) judge(v *view) {
	members, higher := v.status.Members, false
	for i, p := range v.pods {
		name := g.podName(i)
		if name == g.Pod {
			v.released, higher = p.Metadata.Annotations[stopAnnotation] == "now", true
			continue
		}
		v.othersReady = v.othersReady || p.ready()
		votes := len(members) == 0 || slices.ContainsFunc(members, func(m server.Member) bool { return m.Name == name && m.Voter })
		// Of two terminating pods the higher one goes first, or each would wait for the other.
		if !p.ready() || !votes || p.terminating() && higher {
			v.missing = append(v.missing, name)
		}
	}
	for _, m := range members {
		if m.Voter && m.Name != g.Pod && (!m.Alive || isSurplus(m.Name, g.Name, len(v.pods))) {
			v.missing = append(v.missing, m.Name)
		}
	}
	slices.Sort(v.missing)
	v.missing = slices.Compact(v.missing)
}

// announce shows operators whom the pod waits for. kubelet discards a hook's output.
func (g *Guard) announce(ctx context.Context, names string) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	_ = g.annotate(ctx, coreAPI, "pods", g.Pod, map[string]string{waitingAnnotation: names}) // only informative
}

// makeWay hands over the leadership, because Services avoid a terminating pod. It also removes the
// members that a scale-down has stopped: the Job for that runs only after the rollout. After an
// error, the next call tries again.
func (g *Guard) makeWay(ctx context.Context, s server.ClusterStatus, replicas int) {
	if s.Node.Role == "leader" {
		_, _ = g.Cluster.Do(ctx, "RAFT", "TRANSFER")
	}
	for _, m := range surplusMembers(s.Members, g.Name, replicas) {
		if !m.Alive {
			_, _ = g.Cluster.RemoveMember(ctx, m.Name, true)
		}
	}
}
