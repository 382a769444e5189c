package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// machineDeadline is the grace period of a deletion by Karpenter: the time that the machine has left.
const machineDeadline = 10 * time.Minute

// stopNow deletes a pod, and tells its guard not to wait for the quorum.
func (r *release) stopNow(ctx context.Context, name string) error {
	if _, err := r.kubectl(ctx, "", "annotate", "--overwrite", "pod", name, "trivet.dev/stop=now"); err != nil {
		return err
	}
	return r.CoreV1().Pods(r.namespace).Delete(ctx, name, meta.DeleteOptions{})
}

func deleteTwo(ctx context.Context, s *suite) (string, error) {
	leader, err := s.on.leader(ctx)
	if err != nil {
		return "", err
	}
	followers, err := s.on.followers(ctx)
	if err != nil {
		return "", err
	}
	return s.on.deleteTogether(ctx, leader, followers[0])
}

func deleteThree(ctx context.Context, s *suite) (string, error) {
	return s.on.deleteTogether(ctx, s.on.podNames()...)
}

// deleteTogether deletes pods without eviction and waits for their replacements. It fails if a majority is ever not ready.
func (r *release) deleteTogether(ctx context.Context, names ...string) (string, error) {
	began, seconds := time.Now(), int64(machineDeadline.Seconds())
	for _, name := range names {
		if err := r.CoreV1().Pods(r.namespace).Delete(ctx, name, meta.DeleteOptions{GracePeriodSeconds: &seconds}); err != nil {
			return "", err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, machineDeadline/2)
	defer cancel()
	fewest := replicas
	err := until(ctx, "the pods to be replaced", func() error {
		pods, err := r.pods(ctx, r.name)
		if err != nil {
			return err
		}
		fewest = min(fewest, count(pods, serves))
		if n := count(pods, isReady); n < replicas {
			return fmt.Errorf("%d are ready and not deleted", n)
		}
		return nil
	})
	if fewest <= replicas/2 {
		err = errors.Join(err, fmt.Errorf("at one time only %d pods were ready", fewest))
	}
	return fmt.Sprintf("replaced in %.0f s", time.Since(began).Seconds()), err
}

func count(pods []core.Pod, ok func(core.Pod) bool) (n int) {
	for _, p := range pods {
		if ok(p) {
			n++
		}
	}
	return n
}

// deleteWithNamespace installs a release in a namespace of its own, and deletes that without an uninstall.
func deleteWithNamespace(ctx context.Context, s *suite) (_ string, err error) {
	r := s.release("trivet")
	if r.kube, err = openKube(s.kube.namespace + "-deleted"); err != nil {
		return "", err
	}
	if err := r.makeNamespace(ctx); err != nil {
		return "", err
	}
	if err = r.apply(ctx, true); err == nil {
		err = r.settled(ctx, replicas)
	}
	began := time.Now()
	if err = errors.Join(err, r.CoreV1().Namespaces().Delete(ctx, r.namespace, meta.DeleteOptions{})); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	err = until(ctx, "the pods to be gone", func() error {
		pods, err := r.pods(ctx, r.name)
		if err == nil && len(pods) > 0 {
			err = fmt.Errorf("%d are left", len(pods))
		}
		return err
	})
	return fmt.Sprintf("gone in %.0f s", time.Since(began).Seconds()), err
}
