package helmhook

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/backupstore"
	"github.com/trivetdb/trivet/fsm/acl"
)

// restoredAnnotation names the backup that was restored. It is on the StatefulSet and on the data
// volumes' claims, because either can be replaced while the data stays. The Secret would be the wrong
// place: it outlives the data.
const restoredAnnotation = "trivet.dev/restored"

// RestoreOnce restores the backup at source, unless it was restored into this cluster before.
func (r *Release) RestoreOnce(ctx context.Context, source string, users acl.Import) error {
	set, err := r.statefulSetWithRetry(ctx)
	if err == nil && set == nil {
		err = fmt.Errorf("there is no StatefulSet %s", r.Name)
	}
	if err != nil {
		return err
	}
	done, err := r.wasRestored(ctx, set, source)
	if err != nil {
		return err
	}
	if done {
		r.logf("%s was already restored: nothing to do", source)
	} else if err := r.restore(ctx, source, users); err != nil {
		return err
	}
	if err := r.annotate(ctx, appsAPI, "statefulsets", r.Name, map[string]string{restoredAnnotation: source}); err != nil {
		return err
	}
	return r.markClaimsRestored(ctx, set, source)
}

func (r *Release) restore(ctx context.Context, source string, users acl.Import) error {
	in, err := backupstore.Open(ctx, source, strings.NewReader(""))
	if err != nil {
		return err
	}
	defer in.Close()
	done, err := r.Cluster.Restore(ctx, in, false, users)
	if errors.Is(err, admin.ErrExposes) {
		return fmt.Errorf("%w; in the chart, set auth.enabled or restore.users", err)
	} else if err != nil {
		return err
	}
	r.logf("restored %s keys from a backup taken at index %s", cmp.Or(done.Keys, "0"), done.Index)
	if note := done.Note(); note != "" {
		r.logf("%s", note)
	}
	return nil
}

func (r *Release) wasRestored(ctx context.Context, set *statefulSet, source string) (bool, error) {
	if set.Metadata.Annotations[restoredAnnotation] == source {
		return true, nil
	}
	for _, name := range r.claimNames(set) {
		var c struct {
			Metadata metadata `json:"metadata"`
		}
		err := r.call(ctx, http.MethodGet, coreAPI, "persistentvolumeclaims", name, nil, &c)
		if err != nil && !isStatus(err, http.StatusNotFound) {
			return false, err
		}
		if c.Metadata.Annotations[restoredAnnotation] == source {
			return true, nil
		}
	}
	return false, nil
}

func (r *Release) markClaimsRestored(ctx context.Context, set *statefulSet, source string) error {
	for _, name := range r.claimNames(set) {
		err := r.annotate(ctx, coreAPI, "persistentvolumeclaims", name, map[string]string{restoredAnnotation: source})
		if err != nil && !isStatus(err, http.StatusNotFound) {
			return fmt.Errorf("record the restore on the volume %s: %w", name, err)
		}
	}
	return nil
}

// claimNames returns the names of the data volumes' claims; none if persistence is off.
func (r *Release) claimNames(set *statefulSet) (names []string) {
	if len(set.Spec.VolumeClaimTemplates) == 0 {
		return nil
	}
	for i := range set.Spec.Replicas {
		names = append(names, "data-"+r.podName(i))
	}
	return names
}
