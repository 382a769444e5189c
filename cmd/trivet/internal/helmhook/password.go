package helmhook

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// useCurrentPassword makes r.Cluster log in with the password that is in the Secret.
func (r *Release) useCurrentPassword(ctx context.Context) error {
	s, err := r.readSecret(ctx)
	if s != nil && r.Secret.PasswordKey != "" {
		r.Cluster.Password = string(s.Data[r.Secret.PasswordKey])
	}
	return err
}

// changePassword rotates the password without locking clients out. All nodes accept the new
// password before clients can read it from the Secret. The old one is then revoked, unless
// KeepOldPassword is set.
func (r *Release) changePassword(ctx context.Context, s *secret, set *statefulSet) error {
	key, wanted := r.Secret.PasswordKey, r.Secret.NewPassword
	old := string(s.Data[key])
	if key == "" || wanted == "" || wanted == old {
		if len(s.Data[acceptedKey]) == 0 || r.Secret.KeepOldPassword || key == "" {
			return nil
		}
		r.logf("revoking the previous password")
		return r.commitPassword(ctx, set, map[string][]byte{acceptedKey: nil})
	}
	if set != nil {
		if err := r.patchSecret(ctx, map[string][]byte{acceptedKey: []byte(wanted)}, ""); err != nil {
			return err
		}
		if err := r.awaitPassword(ctx, set); err != nil {
			return errors.Join(err, r.patchSecret(context.WithoutCancel(ctx), map[string][]byte{acceptedKey: s.Data[acceptedKey]}, ""))
		}
	}
	after := map[string][]byte{key: []byte(wanted), acceptedKey: nil}
	if r.Secret.KeepOldPassword {
		after[acceptedKey] = []byte(old)
	}
	r.logf("the password has changed")
	return r.commitPassword(ctx, set, after)
}

// commitPassword writes the final passwords to the Secret and prompts the nodes to reload it.
func (r *Release) commitPassword(ctx context.Context, set *statefulSet, data map[string][]byte) error {
	if err := r.patchSecret(ctx, data, ""); err != nil || set == nil {
		return err
	}
	r.touchPods(ctx, set)
	return nil
}

// awaitPassword waits until all nodes accept the new password. It tolerates a node that is still
// unreachable at the timeout, because that node reads the Secret when it starts.
func (r *Release) awaitPassword(ctx context.Context, set *statefulSet) error {
	r.touchPods(ctx, set)
	d, err := r.Cluster.Dialer()
	if err != nil {
		return err
	}
	d.Password = r.Secret.NewPassword
	for end := time.Now().Add(r.Secret.Timeout); ; {
		var rejecting, unreachable []string
		for _, addr := range r.existingNodes(set) {
			c := d.Open(addr)
			err := c.Ping(ctx).Err()
			c.Close()
			var refused redis.Error
			if errors.As(err, &refused) {
				rejecting = append(rejecting, addr)
			} else if err != nil {
				unreachable = append(unreachable, addr)
			}
		}
		expired := time.Now().After(end)
		switch {
		case len(rejecting)+len(unreachable) == 0, expired && len(rejecting) == 0:
			return nil
		case expired:
			return fmt.Errorf("the password is unchanged, because these nodes do not accept the new one: %s. "+
				"If the pods come from a chart older than 0.1.0, upgrade without a new password first. "+
				"If the default user's password was set with ACL SETUSER, change it that way", strings.Join(rejecting, ", "))
		}
		if sleep(ctx, time.Second) != nil {
			return ctx.Err()
		}
	}
}

// existingNodes returns the cluster's addresses, except those of pods that a scale-up has yet to
// create.
func (r *Release) existingNodes(set *statefulSet) []string {
	return slices.DeleteFunc(slices.Clone(r.Cluster.Addresses), func(addr string) bool {
		pod, _, _ := strings.Cut(addr, ".")
		return isSurplus(pod, r.Name, set.Spec.Replicas)
	})
}

// touchPods changes an annotation on each pod, which makes kubelet refresh the pod's Secrets at
// once instead of within a minute or two. If it fails, the change only takes longer.
func (r *Release) touchPods(ctx context.Context, set *statefulSet) {
	change := map[string]string{"trivet.dev/password-changed": time.Now().UTC().Format(time.RFC3339Nano)}
	for i := range set.Spec.Replicas {
		if err := r.annotate(ctx, coreAPI, "pods", r.podName(i), change); err != nil {
			r.logf("the pods may take two minutes to see the new password: %v", err)
			return
		}
	}
}
