package helmhook

import (
	"context"
	"slices"

	"github.com/trivetdb/trivet/node/server"
)

// A view is what a guard knows of the rest of the cluster at one time.
type view struct {
	status server.ClusterStatus // zero if the node does not tell

	missing   []string // sorted names of the members that are down or about to stop
	spare     bool     // the rest are a quorum without this pod
	futile    bool     // there is no quorum left to protect, or deleted pods are not being replaced
	released  bool     // by an operator or a scale-down
	successor string   // a voter whose pod is not terminating, or ""
}

// look asks Kubernetes and the node. Each knows something that the other does not: Kubernetes that
// a pod is about to stop or has not caught up, and the node that a machine has just died. The error
// is Kubernetes's, and the view is then the node's alone.
func (g *Guard) look(ctx context.Context) (view, error) {
	pods, err := g.wantedPods(ctx)
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	// Without the node's answer, as after ACL SETUSER has changed the password, readiness must do.
	status, _, _ := g.Cluster.Status(ctx)
	return g.judge(pods, status), err
}

// wantedPods returns the pods that the StatefulSet asks for, or nil with an error.
func (g *Guard) wantedPods(ctx context.Context) ([]pod, error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	set, err := g.statefulSet(ctx)
	if err != nil {
		return nil, err
	}
	if set != nil { // it is gone for a moment while the volumes grow
		g.replicas = set.Spec.Replicas
	}
	return g.pods(ctx, g.replicas)
}

// judge returns what follows from the pods, which are nil if they are not known, and the node's status.
func (g *Guard) judge(pods []pod, status server.ClusterStatus) view {
	v := view{status: status, released: isSurplus(g.Pod, g.Name, g.replicas)}
	var voters []string
	for _, m := range status.Members {
		if m.Voter {
			voters = append(voters, m.Name)
		}
		if m.Voter && (!m.Alive || isSurplus(m.Name, g.Name, g.replicas)) {
			v.missing = append(v.missing, m.Name)
		}
	}
	lower := true
	for i := range g.replicas {
		name := g.podName(i)
		if len(status.Members) == 0 {
			voters = append(voters, name)
		}
		if name == g.Pod {
			lower = false
			v.released = pods != nil && pods[i].Metadata.Annotations[stopAnnotation] == "now"
		} else if !slices.Contains(voters, name) || pods != nil && !pods[i].stays(lower) {
			v.missing = append(v.missing, name)
		} else if pods != nil && !pods[i].terminating() && !slices.Contains(v.missing, name) {
			v.successor = name
		}
	}
	slices.Sort(v.missing)
	v.missing = slices.DeleteFunc(slices.Compact(v.missing), func(name string) bool { return name == g.Pod })

	staying := 0
	for _, name := range voters {
		if name != g.Pod && !slices.Contains(v.missing, name) {
			staying++
		}
	}
	v.spare = staying > len(voters)/2
	if pods == nil {
		v.futile = status.Node.Name != "" && status.Node.LeaderID == ""
	} else {
		v.futile = g.futile(pods)
	}
	return v
}

// stays reports whether another pod's node can be counted on. Of two terminating pods the higher one goes
// first, but only once the lower one says that it waits: until then that one may be stopping already.
func (p pod) stays(lower bool) bool {
	return p.ready() && (!p.terminating() || lower && p.Metadata.Annotations[waitingAnnotation] != "")
}

// futile reports whether no other pod is ready, which implies that there is no leader, or whether all
// pods are deleted and one is gone without a replacement. That is how a namespace is deleted: its pods
// go first, and the StatefulSet and the Role only after them.
func (g *Guard) futile(pods []pod) bool {
	var ready, kept, gone bool
	for i, p := range pods {
		ready = ready || p.ready() && g.podName(i) != g.Pod
		kept = kept || p.exists() && !p.terminating()
		gone = gone || !p.exists()
	}
	return !ready || gone && !kept
}
