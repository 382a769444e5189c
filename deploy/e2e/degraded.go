package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// holdTime is how long an event watches a pod that must not stop. Without its guard, a pod is gone
// after about six seconds.
const holdTime = 20 * time.Second

// changePods sets a value that makes the next upgrade replace all pods.
func (r *release) changePods() {
	r.set["podAnnotations.e2e"] = fmt.Sprint("change-", time.Now().UnixNano())
}

func (r *release) pod(ctx context.Context, ordinal int) (*core.Pod, error) {
	return r.CoreV1().Pods(r.namespace).Get(ctx, r.podNames()[ordinal], meta.GetOptions{})
}

// awaitPod waits until a pod exists and meets a condition.
func (r *release) awaitPod(ctx context.Context, ordinal int, what string, ok func(*core.Pod) bool) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	return until(ctx, fmt.Sprintf("pod %d %s", ordinal, what), func() error {
		p, err := r.pod(ctx, ordinal)
		if err == nil && !ok(p) {
			err = fmt.Errorf("it is %s, ready %v, with the annotations %v", p.Status.Phase, isReady(*p), p.Annotations)
		}
		return err
	})
}

func crashes(p *core.Pod) bool {
	return !isReady(*p) && len(p.Status.ContainerStatuses) > 0 && p.Status.ContainerStatuses[0].RestartCount > 0
}

// breakFirstPod gives pod 0 an image that exits at once. Deleting the pod repairs it.
func breakFirstPod(ctx context.Context, s *suite) error {
	if _, err := s.kube.kubectl(ctx, "", "set", "image", "pod/"+s.on.podNames()[0], "trivet="+s.toolsImage); err != nil {
		return err
	}
	return s.on.awaitPod(ctx, 0, "to crash", crashes)
}

// refusedUpgrade checks that an upgrade fails because pod 0 is down, and leaves the other pods alone.
func (r *release) refusedUpgrade(ctx context.Context) error {
	before, err := r.pods(ctx, r.name)
	if err != nil {
		return err
	}
	if err := r.apply(ctx, false); err == nil || !strings.Contains(err.Error(), "-prepare") {
		return fmt.Errorf("the upgrade was not refused (%w)", err)
	}
	if why, err := r.kubectl(ctx, "", "logs", "job/"+r.name+"-prepare"); err != nil || !strings.Contains(why, "not ready: "+before[0].Name) {
		return fmt.Errorf("the Job says %q (%w)", why, err)
	}
	for i := 1; i < replicas; i++ {
		if p, err := r.pod(ctx, i); err != nil || p.UID != before[i].UID || !isReady(*p) {
			return fmt.Errorf("%s was disturbed (%w)", before[i].Name, err)
		}
	}
	return nil
}

// awaitHold checks that a pod that a rollout has deleted keeps running, and names pod 0 as the reason.
func (r *release) awaitHold(ctx context.Context, ordinal int) error {
	waits := func(p *core.Pod) bool {
		return p.Annotations["trivet.dev/waiting-for"] == r.podNames()[0] && p.Status.ContainerStatuses[0].State.Running != nil
	}
	if err := r.awaitPod(ctx, ordinal, "to wait for pod 0", waits); err != nil {
		return err
	}
	select {
	case <-time.After(holdTime):
	case <-ctx.Done():
	}
	if p, err := r.pod(ctx, ordinal); err != nil || !waits(p) {
		return fmt.Errorf("pod %d stopped while pod 0 was down (%w)", ordinal, err)
	}
	return nil
}

// allReplaced checks that the StatefulSet's pods are all up to date and ready, without waiting.
func (r *release) allReplaced(ctx context.Context) error {
	set, err := r.AppsV1().StatefulSets(r.namespace).Get(ctx, r.name, meta.GetOptions{})
	if err == nil && (set.Status.UpdatedReplicas != replicas || set.Status.ReadyReplicas != replicas) {
		err = fmt.Errorf("the wait ended with %d pods updated and %d ready", set.Status.UpdatedReplicas, set.Status.ReadyReplicas)
	}
	return err
}

func upgradeWhileDown(ctx context.Context, s *suite) (string, error) {
	s.on.changePods()
	defer delete(s.on.set, "podAnnotations.e2e")
	return "refused", errors.Join(s.on.refusedUpgrade(ctx), s.on.deletePod(ctx, s.on.podNames()[0]))
}

func restartWhileDown(ctx context.Context, s *suite) (string, error) {
	r, set := s.on, "statefulset/"+s.on.name
	if _, err := r.kubectl(ctx, "", "rollout", "restart", set); err != nil {
		return "", err
	}
	if err := errors.Join(r.awaitHold(ctx, 2), r.deletePod(ctx, r.podNames()[0])); err != nil {
		return "", err
	}
	if _, err := r.kubectl(ctx, "", "rollout", "status", set, "--timeout=5m"); err != nil {
		return "", err
	}
	return "pod 2 waited", r.allReplaced(ctx)
}

// failDuringUpgrade breaks pod 0 between the turns of pod 2 and pod 1.
func failDuringUpgrade(ctx context.Context, s *suite) (string, error) {
	r := s.on
	old, err := r.pod(ctx, 2)
	if err != nil {
		return "", err
	}
	r.changePods()
	r.set["minReadySeconds"] = "15"
	upgraded := make(chan error, 1)
	go func() { upgraded <- r.apply(ctx, true) }()
	err = r.awaitPod(ctx, 2, "to be replaced", func(p *core.Pod) bool { return p.UID != old.UID && isReady(*p) })
	if err == nil {
		err = breakFirstPod(ctx, s)
	}
	if err == nil {
		err = r.awaitHold(ctx, 1)
	}
	if len(upgraded) > 0 {
		err = errors.Join(err, errors.New("helm did not wait for the rollout"))
	}
	err = errors.Join(err, r.deletePod(ctx, r.podNames()[0]), <-upgraded, r.allReplaced(ctx))
	delete(r.set, "minReadySeconds")
	return "pod 1 waited", err
}

// breakByValues gives pod 0, and the template, a flag that does not exist.
func breakByValues(ctx context.Context, s *suite) error {
	r := s.on
	r.set["rollout.paused"], r.set["server.extraArgs"] = "true", "{--no-such-flag}"
	if err := r.apply(ctx, false); err != nil {
		return err
	}
	if err := r.deletePod(ctx, r.podNames()[0]); err != nil {
		return err
	}
	return r.awaitPod(ctx, 0, "to crash", crashes)
}

// repairByUpgrade follows docs/kubernetes.md, Update while a pod is down.
func repairByUpgrade(ctx context.Context, s *suite) (string, error) {
	r := s.on
	delete(r.set, "server.extraArgs")
	r.changePods()
	if err := r.apply(ctx, false); err != nil {
		return "", err
	}
	delete(r.set, "rollout.paused")
	if err := r.refusedUpgrade(ctx); err != nil {
		return "", fmt.Errorf("resuming too early: %w", err)
	}
	if err := r.deletePod(ctx, r.podNames()[0]); err != nil {
		return "", err
	}
	if err := r.awaitPod(ctx, 0, "to be ready", func(p *core.Pod) bool { return isReady(*p) }); err != nil {
		return "", err
	}
	if err := r.apply(ctx, true); err != nil {
		return "", err
	}
	return "pod 0 first", r.allReplaced(ctx)
}
