package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// template renders the release as tools do that have no access to the cluster.
func (r *release) template(ctx context.Context, flags ...string) (string, error) {
	args := append([]string{"template", r.name, r.chart, "--kube-version", "1.34.0", "--skip-tests"}, flags...)
	for key, value := range r.set {
		args = append(args, "--set", key+"="+value)
	}
	return r.helm(ctx, args...)
}

// documents returns the YAML documents of text that keep accepts.
func documents(text string, keep func(doc string) bool) string {
	all := regexp.MustCompile(`(?m)^---$`).Split(text, -1)
	return strings.Join(slices.DeleteFunc(all, func(doc string) bool { return !keep(doc) }), "\n---\n")
}

// sync applies the release as Argo CD does: the PreSync hooks, the other objects, and once those are
// healthy the PostSync hooks. It returns the log of the restore Job.
func (r *release) sync(ctx context.Context) (string, error) {
	text, err := r.template(ctx)
	if err != nil {
		return "", err
	}
	if _, err := r.runHooks(ctx, text, "pre-install", "prepare"); err != nil {
		return "", err
	}
	objects := documents(text, func(doc string) bool { return !strings.Contains(doc, "helm.sh/hook:") })
	if _, err := r.kubectl(ctx, objects, "apply", "-f", "-"); err != nil {
		return "", err
	}
	if err := r.settled(ctx, replicas); err != nil {
		return "", err
	}
	return r.runHooks(ctx, text, "post-install", "restore")
}

// runHooks creates the hooks of a phase, waits for its Job, deletes them, and returns the Job's log.
func (r *release) runHooks(ctx context.Context, manifests, phase, job string) (string, error) {
	hooks := documents(manifests, regexp.MustCompile(`helm.sh/hook: .*`+phase).MatchString)
	job = "job/" + r.name + "-" + job
	if _, err := r.kubectl(ctx, hooks, "apply", "-f", "-"); err != nil {
		return "", err
	}
	_, failed := r.kubectl(ctx, "", "wait", "--for=condition=Complete", job, "--timeout=3m")
	log, err := r.kubectl(ctx, "", "logs", job)
	if err := errors.Join(failed, err); err != nil {
		return "", fmt.Errorf("%w\n%s", err, log)
	}
	_, err = r.kubectl(ctx, hooks, "delete", "-f", "-")
	return log, err
}

// applyFirst installs a second release by kubectl alone.
func applyFirst(ctx context.Context, s *suite) error {
	r := s.release("trivet-applied")
	text, err := r.template(ctx)
	if err != nil {
		return err
	}
	if _, err := r.kubectl(ctx, text, "apply", "-f", "-"); err != nil {
		return err
	}
	if err := r.settled(ctx, replicas); err != nil {
		return err
	}
	return s.visit(ctx, r)
}

// applyTwice renders and applies once more, which changes nothing. Then it runs the hooks that
// come before the rest, as Argo CD does, for a release of one node.
func applyTwice(ctx context.Context, s *suite) (string, error) {
	r := s.on
	password, err := r.password(ctx)
	if err != nil {
		return "", err
	}
	first, err := r.template(ctx)
	if err != nil {
		return "", err
	}
	second, err := r.template(ctx)
	if err != nil {
		return "", err
	}
	if first != second {
		return "", errors.New("two renders differ")
	}
	if _, err := r.kubectl(ctx, second, "apply", "-f", "-"); err != nil {
		return "", err
	}
	if now, err := r.password(ctx); err != nil || now != password {
		return "", fmt.Errorf("the password has changed (%w)", err)
	}
	r.set["replicas"] = "1"
	defer delete(r.set, "replicas")
	text, err := r.template(ctx)
	if err != nil {
		return "", err
	}
	hooks := documents(text, func(doc string) bool { return strings.Contains(doc, "pre-install") })
	job := "job/" + r.name + "-prepare"
	if _, err := r.kubectl(ctx, "", "delete", job, "--ignore-not-found", "--wait"); err != nil {
		return "", err
	}
	if _, err := r.kubectl(ctx, hooks, "apply", "-f", "-"); err != nil {
		return "", err
	}
	if _, err := r.kubectl(ctx, "", "wait", "--for=condition=Failed", job, "--timeout=1m"); err != nil {
		return "", err
	}
	why, err := r.kubectl(ctx, "", "logs", job)
	if err != nil || !strings.Contains(why, "would stop at once") {
		return "", fmt.Errorf("the Job says %q (%w)", why, err)
	}
	return "equal bytes, one node refused", nil
}

func leaveApplied(ctx context.Context, s *suite) error {
	applied := s.on
	if err := s.turnTo(ctx, s.back); err != nil {
		return err
	}
	text, err := applied.template(ctx)
	if err != nil {
		return err
	}
	_, err = applied.kubectl(ctx, text, "delete", "--ignore-not-found", "-f", "-")
	return err
}

// restoreElsewhere installs a release of the same name in a second namespace and pipes a backup
// into it, as docs/kubernetes.md says. The two clusters must not meet.
func restoreElsewhere(ctx context.Context, s *suite) (note string, err error) {
	there := *s.kube
	there.namespace += "-b"
	if err := there.makeNamespace(ctx); err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, there.deleteNamespace(context.WithoutCancel(ctx))) }()
	r := s.release(s.on.name)
	r.kube = &there
	if err := r.apply(ctx, true); err != nil {
		return "", err
	}
	if err := r.settled(ctx, replicas); err != nil {
		return "", err
	}
	began := time.Now()
	cmd := fmt.Sprintf("kubectl -n %s exec %s-0 -- /trivet backup --output - | kubectl -n %s exec -i %s-0 -- /trivet restore -",
		s.kube.namespace, s.on.name, there.namespace, r.name)
	if err := shell(ctx, cmd); err != nil {
		return "", err
	}
	took := time.Since(began)
	here, err := s.on.status(ctx, s.on.name+"-0")
	if err != nil {
		return "", err
	}
	other, err := r.status(ctx, r.name+"-0")
	if err != nil {
		return "", err
	}
	if here.Node.Cluster == other.Node.Cluster || len(here.Members) != replicas || len(other.Members) != replicas {
		return "", fmt.Errorf("the clusters %s with %d members and %s with %d have met", here.Node.Cluster, len(here.Members), other.Node.Cluster, len(other.Members))
	}
	return fmt.Sprintf("restored in %.0f s", took.Seconds()), nil
}

// restarts returns how often the container of a pod was started again, and why it ended last.
func (r *release) restarts(ctx context.Context, pod string) (int32, string, error) {
	p, err := r.CoreV1().Pods(r.namespace).Get(ctx, pod, meta.GetOptions{})
	if err != nil {
		return 0, "", err
	}
	status, why := p.Status.ContainerStatuses[0], ""
	if last := status.LastTerminationState.Terminated; last != nil {
		why = last.Reason
	}
	if len(p.Status.ContainerStatuses) != 1 || p.Status.Phase == core.PodFailed {
		return 0, "", fmt.Errorf("%s has %d containers and is %s", pod, len(p.Status.ContainerStatuses), p.Status.Phase)
	}
	return status.RestartCount, why, nil
}
