package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	storage "k8s.io/api/storage/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// changePassword has helm change the password while clients use the old one. They are given the
// new one while both are good. Then the old one ends.
func changePassword(ctx context.Context, s *suite) (string, error) {
	r := s.on
	old, err := r.password(ctx)
	if err != nil {
		return "", err
	}
	pods, err := r.pods(ctx, r.name)
	if err != nil {
		return "", err
	}
	const another = "e2e-another"
	began := time.Now()
	r.set["auth.password"], r.set["auth.keepOldPassword"] = another, "true"
	if err := r.apply(ctx, true); err != nil {
		return "", err
	}
	changed := time.Since(began)
	for _, p := range pods {
		for _, password := range []string{old, another} {
			if err := r.exec(ctx, p.Name, "members", "list", "--password", password); err != nil {
				return "", err
			}
		}
	}
	if err := s.rest(ctx); err != nil {
		return "", err
	}
	if err := s.turnTo(ctx, r); err != nil {
		return "", err
	}
	if _, err := s.writer.next(ctx, "password, the new one"); err != nil {
		return "", err
	}
	began = time.Now()
	delete(r.set, "auth.keepOldPassword")
	if err := r.apply(ctx, true); err != nil {
		return "", err
	}
	err = until(ctx, "the old password to end", func() error {
		for _, p := range pods {
			if r.exec(ctx, p.Name, "members", "list", "--password", old) == nil {
				return fmt.Errorf("%s takes it still", p.Name)
			}
		}
		return nil
	})
	note := fmt.Sprintf("changed in %.0f s, ended in %.0f s", changed.Seconds(), time.Since(began).Seconds())
	now, fault := r.pods(ctx, r.name)
	for i, p := range now {
		if p.UID != pods[i].UID {
			fault = errors.Join(fault, fmt.Errorf("%s was replaced", p.Name))
		}
	}
	return note, errors.Join(err, fault)
}

// exec runs trivet in a pod, as people do.
func (r *release) exec(ctx context.Context, pod string, args ...string) error {
	out, err := r.kubectl(ctx, "", append([]string{"exec", pod, "--", "/trivet"}, args...)...)
	if err != nil {
		return fmt.Errorf("%s: %w: %s", pod, err, out)
	}
	return nil
}

// kubectl runs it in the namespace with text for its standard input, and returns all that it says.
func (k *kube) kubectl(ctx context.Context, input string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "kubectl", append([]string{"--namespace", k.namespace}, args...)...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("kubectl %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), err
}

const growing = "trivet-e2e-growing" // a storage class that first does not allow volumes to grow

// copyDefaultClass creates the storage class called growing.
func (k *kube) copyDefaultClass(ctx context.Context, expandable bool) error {
	classes, err := k.StorageV1().StorageClasses().List(ctx, meta.ListOptions{})
	if err != nil {
		return err
	}
	for _, c := range classes.Items {
		if c.Annotations["storageclass.kubernetes.io/is-default-class"] == "true" {
			_, err := k.StorageV1().StorageClasses().Create(ctx, &storage.StorageClass{
				ObjectMeta: meta.ObjectMeta{Name: growing}, Provisioner: c.Provisioner, Parameters: c.Parameters,
				VolumeBindingMode: c.VolumeBindingMode, AllowVolumeExpansion: &expandable,
			}, meta.CreateOptions{})
			return err
		}
	}
	return errors.New("the cluster has no default storage class")
}

// installGrowing installs a second release whose class is a copy of the default one.
func installGrowing(ctx context.Context, s *suite) error {
	if err := s.kube.copyDefaultClass(ctx, false); err != nil {
		return err
	}
	r := s.release("trivet-growing")
	r.set["persistence.storageClass"], r.set["persistence.whenDeleted"] = growing, "Delete"
	if err := r.apply(ctx, true); err != nil {
		return err
	}
	if err := r.settled(ctx, replicas); err != nil {
		return err
	}
	return s.visit(ctx, r)
}

func growVolumes(ctx context.Context, s *suite) (string, error) {
	r := s.on
	before, err := r.pods(ctx, r.name)
	if err != nil {
		return "", err
	}
	r.set["persistence.size"] = "2Gi"
	if err := r.apply(ctx, true); err == nil || !strings.Contains(err.Error(), "-prepare") {
		return "", fmt.Errorf("a class that cannot: %w", err)
	}
	why, err := r.kubectl(ctx, "", "logs", "job/"+r.name+"-prepare")
	if err != nil || !strings.Contains(why, "cannot be enlarged") {
		return "", fmt.Errorf("the Job says %q (%w)", why, err)
	}
	if _, err := r.kubectl(ctx, "", "patch", "storageclass", growing, "-p", `{"allowVolumeExpansion":true}`); err != nil {
		return "", err
	}
	if err := r.apply(ctx, true); err != nil {
		return "", err
	}
	after, err := r.pods(ctx, r.name)
	if err != nil {
		return "", err
	}
	for i, p := range after {
		claim, err := r.CoreV1().PersistentVolumeClaims(r.namespace).Get(ctx, "data-"+p.Name, meta.GetOptions{})
		if err != nil {
			return "", err
		}
		if size := claim.Spec.Resources.Requests.Storage().String(); size != "2Gi" || p.UID != before[i].UID {
			return "", fmt.Errorf("%s has %s; replaced: %v", p.Name, size, p.UID != before[i].UID)
		}
	}
	return "no pod replaced", nil
}

func leaveGrowing(ctx context.Context, s *suite) error {
	return errors.Join(leave(ctx, s), s.kube.StorageV1().StorageClasses().Delete(ctx, growing, meta.DeleteOptions{}))
}

// drain evicts all pods of the release from their machine, one at a time as the budget says.
// Where there is no other machine this one has to take them back meanwhile.
func drain(ctx context.Context, s *suite) (string, error) {
	pods, err := s.on.pods(ctx, s.on.name)
	if err != nil {
		return "", err
	}
	machine := pods[0].Spec.NodeName
	done := make(chan error, 1)
	go func() {
		_, err := s.kube.kubectl(ctx, "", "drain", machine, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=5m",
			"--pod-selector=app.kubernetes.io/component=node,app.kubernetes.io/instance="+s.on.name)
		done <- err
	}()
	for {
		select {
		case err := <-done:
			_, back := s.kube.kubectl(ctx, "", "uncordon", machine)
			return "", errors.Join(err, back)
		case <-time.After(time.Second):
			if _, err := s.kube.kubectl(ctx, "", "uncordon", machine); err != nil {
				return "", errors.Join(err, <-done)
			}
		}
	}
}
