package helmhook

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// A claim has the fields of a PersistentVolumeClaim that the hooks use.
type claim struct {
	Spec struct {
		Resources struct {
			Requests struct {
				Storage string `json:"storage"`
			} `json:"requests"`
		} `json:"resources"`
	} `json:"spec"`
}

func (c claim) size() (float64, error) { return parseQuantity(c.Spec.Resources.Requests.Storage) }

// units are the suffixes of Kubernetes quantities, longest first.
var units = []struct {
	suffix string
	bytes  float64
}{
	{"Ki", 1 << 10}, {"Mi", 1 << 20}, {"Gi", 1 << 30}, {"Ti", 1 << 40}, {"Pi", 1 << 50},
	{"k", 1e3}, {"M", 1e6}, {"G", 1e9}, {"T", 1e12}, {"P", 1e15}, {"m", 1e-3}, {"", 1},
}

// parseQuantity converts a Kubernetes quantity such as 8Gi to bytes.
func parseQuantity(s string) (float64, error) {
	for _, u := range units {
		if number, ok := strings.CutSuffix(s, u.suffix); ok {
			n, err := strconv.ParseFloat(number, 64)
			if err != nil {
				return 0, fmt.Errorf("%q is not a size such as 8Gi", s)
			}
			return n * u.bytes, nil
		}
	}
	return 0, nil // unreachable: every string has the suffix ""
}

// createBackupClaim creates the volume for backups, which outlives the release. If it were part
// of the release, tools would wait for it to be bound, which often takes until the first backup.
func (r *Release) createBackupClaim(ctx context.Context) error {
	err := r.call(ctx, http.MethodPost, coreAPI, "persistentvolumeclaims", "", json.RawMessage(r.BackupClaim), nil)
	if isStatus(err, http.StatusConflict) {
		return nil
	}
	if err != nil {
		// A quota refuses a claim even if it exists, maybe with a smaller size.
		if old, _ := get[claim](ctx, r, coreAPI, "persistentvolumeclaims", r.Name+"-backup"); old != nil {
			return nil
		}
		return fmt.Errorf("the volume for backups: %w", err)
	}
	r.logf("created the volume for backups")
	return nil
}

// maxReplicas is the chart's.
const maxReplicas = 9

// createFirstClaim creates the volume that the StatefulSet will give its first pod. One that exists may be left from
// a restore that has failed, and the next one refuses it unless it is empty.
func (r *Release) createFirstClaim(ctx context.Context) error {
	for i := 1; i < maxReplicas; i++ {
		name := "data-" + r.podName(i)
		switch old, err := get[claim](ctx, r, coreAPI, "persistentvolumeclaims", name); {
		case err != nil:
			return err
		case old != nil:
			return fmt.Errorf("the volume %s is left from an earlier release, whose cluster would run beside the restored one: "+
				"delete that release's data volumes, or choose another name", name)
		}
	}
	err := r.call(ctx, http.MethodPost, coreAPI, "persistentvolumeclaims", "", json.RawMessage(r.FirstClaim), nil)
	if err != nil && !isStatus(err, http.StatusConflict) {
		return fmt.Errorf("the first pod's volume: %w", err)
	}
	return nil
}

// resize expands the data volumes to r.Storage. A StatefulSet's claim template is immutable, so
// resize deletes the StatefulSet and leaves its pods running. The upgrade that follows recreates
// it, and it adopts the pods.
func (r *Release) resize(ctx context.Context, set *statefulSet) error {
	wanted, err := parseQuantity(r.Storage)
	if err != nil || len(set.Spec.VolumeClaimTemplates) == 0 {
		return err
	}
	if now, err := set.Spec.VolumeClaimTemplates[0].size(); err != nil || now == wanted {
		return err
	}
	for i := range max(r.Replicas, set.Spec.Replicas) {
		if err := r.expandClaim(ctx, fmt.Sprintf("data-%s-%d", r.Name, i), wanted); err != nil {
			return err
		}
	}
	if source := set.Metadata.Annotations[restoredAnnotation]; source != "" {
		if err := r.markClaimsRestored(ctx, set, source); err != nil {
			return err
		}
	}
	r.logf("replacing the StatefulSet %s; its pods keep running", r.Name)
	if err := r.orphanPods(ctx); err != nil {
		return fmt.Errorf("the StatefulSet %s may be gone, but its pods keep running; run the upgrade again: %w", r.Name, err)
	}
	return nil
}

// orphanPods deletes the StatefulSet without its pods, and waits until it is gone.
func (r *Release) orphanPods(ctx context.Context) error {
	err := r.call(ctx, http.MethodDelete, appsAPI, "statefulsets", r.Name, map[string]string{"propagationPolicy": "Orphan"}, nil)
	if err != nil && !isStatus(err, http.StatusNotFound) {
		return err
	}
	for {
		if set, err := r.statefulSet(ctx); err != nil || set == nil {
			return err
		}
		if err := sleep(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
}

// expandClaim requests r.Storage for a claim that exists and is smaller.
func (r *Release) expandClaim(ctx context.Context, name string, wanted float64) error {
	c, err := get[claim](ctx, r, coreAPI, "persistentvolumeclaims", name)
	if err != nil || c == nil {
		return err
	}
	if now, err := c.size(); err != nil || now >= wanted {
		return err
	}
	c.Spec.Resources.Requests.Storage = r.Storage
	if err := r.call(ctx, http.MethodPatch, coreAPI, "persistentvolumeclaims", name, c, nil); err != nil {
		return fmt.Errorf("the volume %s cannot be enlarged to %s, and nothing was changed. If its storage class cannot do that, "+
			"give the pods new volumes one by one: docs/kubernetes.md, A larger disk. The API server says: %w", name, r.Storage, err)
	}
	r.logf("enlarged %s to %s", name, r.Storage)
	return nil
}
