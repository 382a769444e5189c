package helmhook

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// A statefulSet has the fields of a StatefulSet that the hooks use.
type statefulSet struct {
	Metadata metadata `json:"metadata"`
	Spec     struct {
		Replicas       int `json:"replicas"`
		UpdateStrategy struct {
			Type string `json:"type"`
		} `json:"updateStrategy"`
		VolumeClaimTemplates []claim `json:"volumeClaimTemplates"`
	} `json:"spec"`
	Status struct {
		ObservedGeneration int64  `json:"observedGeneration"`
		UpdateRevision     string `json:"updateRevision"`
		UpdatedReplicas    int    `json:"updatedReplicas"`
	} `json:"status"`
}

// paused reports whether the controller leaves outdated pods alone.
func (s *statefulSet) paused() bool { return s.Spec.UpdateStrategy.Type == "OnDelete" }

// replaces reports whether a rolling update may have deleted a pod. The controller deletes it before it
// records the new revision.
func (s *statefulSet) replaces(p pod) bool {
	return !s.paused() && (s.Status.ObservedGeneration < s.Metadata.Generation || p.revision() != s.Status.UpdateRevision)
}

// statefulSet returns the release's StatefulSet, or nil if it does not exist yet.
func (r *Release) statefulSet(ctx context.Context) (*statefulSet, error) {
	return get[statefulSet](ctx, r, appsAPI, "statefulsets", r.Name)
}

// statefulSetWithRetry is for the first call of a new pod, whose permissions the API server may not
// know yet.
func (r *Release) statefulSetWithRetry(ctx context.Context) (*statefulSet, error) {
	for end := time.Now().Add(30 * time.Second); ; {
		set, err := r.statefulSet(ctx)
		if !isDenied(err) || time.Now().After(end) || sleep(ctx, time.Second) != nil {
			return set, err
		}
	}
}

// A pod has the fields of a Pod that the hooks use. The zero value is one that does not exist.
type pod struct {
	Metadata metadata `json:"metadata"`
	Status   struct {
		Conditions []podCondition `json:"conditions"`
	} `json:"status"`
}

type podCondition struct {
	Type   string `json:"type"`
	Status string `json:"status"`
}

func (p pod) ready() bool {
	return slices.Contains(p.Status.Conditions, podCondition{"Ready", "True"})
}

func (p pod) exists() bool { return p.Metadata.UID != "" }

func (p pod) terminating() bool { return p.Metadata.DeletionTimestamp != "" }

func (p pod) revision() string { return p.Metadata.Labels["controller-revision-hash"] }

func (r *Release) podName(ordinal int) string { return fmt.Sprintf("%s-%d", r.Name, ordinal) }

func (r *Release) pod(ctx context.Context, name string) (p pod, err error) {
	err = r.call(ctx, http.MethodGet, coreAPI, "pods", name, nil, &p)
	if isStatus(err, http.StatusNotFound) {
		err = nil
	}
	return p, err
}

// pods returns the first n pods, by ordinal.
func (r *Release) pods(ctx context.Context, n int) (pods []pod, err error) {
	pods = make([]pod, n)
	for i := range pods {
		if pods[i], err = r.pod(ctx, r.podName(i)); err != nil {
			return nil, err
		}
	}
	return pods, nil
}
