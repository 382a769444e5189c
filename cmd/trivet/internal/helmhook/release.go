package helmhook

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/backupstore"
	"github.com/trivetdb/trivet/node/kubernetes"
)

// A Release is one installation of the chart, with the settings that it is about to get.
type Release struct {
	Name    string // of the StatefulSet
	API     *kubernetes.Pods
	Cluster admin.Client
	Out     io.Writer // gets a line for each thing that is done

	// Only Prepare uses the rest.
	Replicas    int
	CheckScale  bool   // refuse a scale-down that would lose the quorum
	Storage     string // size of each volume, such as 8Gi; "" for no volumes
	BackupClaim string // JSON of a PersistentVolumeClaim to create; "" for none
	Secret      SecretSpec
}

func (r *Release) logf(format string, args ...any) { fmt.Fprintf(r.Out, format+"\n", args...) }

// Prepare creates missing secrets, changes the password and expands the volumes. It checks a
// scale-down first, so that a refusal changes nothing.
func (r *Release) Prepare(ctx context.Context) error {
	set, err := r.statefulSetWithRetry(ctx)
	if err != nil {
		return err
	}
	if r.Secret.Name != "" {
		if err := r.useCurrentPassword(ctx); err != nil {
			return err
		}
	}
	if set != nil && r.CheckScale && r.Replicas < set.Spec.Replicas {
		if err := CheckScale(ctx, &r.Cluster, r.Name, r.Replicas, 20*time.Second); err != nil {
			return err
		}
		r.logf("from %d to %d nodes: a majority stays", set.Spec.Replicas, r.Replicas)
	}
	if r.Secret.Name != "" {
		if err := r.fillSecret(ctx, set); err != nil {
			return fmt.Errorf("secret %s: %w", r.Secret.Name, err)
		}
	}
	if r.BackupClaim != "" {
		if err := r.createBackupClaim(ctx); err != nil {
			return err
		}
	}
	if set != nil && r.Storage != "" {
		return r.resize(ctx, set)
	}
	return nil
}

// restoredAnnotation, on the StatefulSet, names the backup that was restored into it.
const restoredAnnotation = "trivet.dev/restored"

// RestoreOnce restores the backup at source, unless the StatefulSet's annotation says that it was
// restored before.
func (r *Release) RestoreOnce(ctx context.Context, source string) error {
	set, err := r.statefulSet(ctx)
	if err == nil && set == nil {
		err = fmt.Errorf("there is no StatefulSet %s", r.Name)
	}
	if err != nil {
		return err
	}
	if set.Metadata.Annotations[restoredAnnotation] == source {
		r.logf("%s was already restored: nothing to do", source)
		return nil
	}
	in, err := backupstore.Open(ctx, source, strings.NewReader(""))
	if err != nil {
		return err
	}
	defer in.Close()
	index, keys, err := r.Cluster.Restore(ctx, in, false)
	if err != nil {
		return err
	}
	r.logf("restored %s keys from a backup taken at index %s", cmp.Or(keys, "0"), index)
	return r.API.Call(ctx, http.MethodPatch, appsAPI, "statefulsets", r.Name,
		map[string]any{"metadata": map[string]any{"annotations": map[string]string{restoredAnnotation: source}}}, nil)
}
