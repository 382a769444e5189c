package helmhook

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// templateAnnotation, on the StatefulSet, has the chart's checksum of the pod template.
const templateAnnotation = "trivet.dev/pod-template"

// A RolloutSpec describes the rolling update that an upgrade may start.
type RolloutSpec struct {
	Template string        // checksum of the new pod template; "" if no pod will be replaced
	Timeout  time.Duration // for pods that are not ready
}

// checkRollout refuses an upgrade that would replace a ready pod while another is down.
func (r *Release) checkRollout(ctx context.Context, set *statefulSet) error {
	resumes := set.paused() && set.Status.UpdatedReplicas < set.Spec.Replicas
	if r.Rollout.Template == "" || r.Rollout.Template == set.Metadata.Annotations[templateAnnotation] && !resumes {
		return nil
	}
	for end := time.Now().Add(r.Rollout.Timeout); ; {
		pods, err := r.pods(ctx, min(r.Replicas, set.Spec.Replicas))
		if err != nil {
			return err
		}
		next, down := r.firstVictim(pods)
		if len(down) == 0 {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("refusing to restart %s while these pods are not ready: %s. Nothing was changed. Bring them back first. "+
				"If this change repairs them, apply it with rollout.paused=true, delete them, and set rollout.paused=false once they are ready; "+
				"see docs/kubernetes.md, Update while a pod is down", next, strings.Join(down, ", "))
		}
		if err := sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// firstVictim returns the first ready pod that a rolling update would delete, and the pods that
// would be down then. The controller goes from the highest ordinal to the lowest, and waits only
// for the pods that it has passed.
func (r *Release) firstVictim(pods []pod) (victim string, down []string) {
	for i := len(pods) - 1; i >= 0; i-- {
		switch {
		case victim == "" && pods[i].ready():
			victim = r.podName(i)
		case victim != "" && (!pods[i].ready() || pods[i].terminating()):
			down = append(down, r.podName(i))
		}
	}
	return victim, down
}
