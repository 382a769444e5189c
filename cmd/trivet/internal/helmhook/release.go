package helmhook

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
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
	FirstClaim  string // likewise, the first pod's, which a restore is to fill
	Secret      SecretSpec
	Rollout     RolloutSpec
}

func (r *Release) logf(format string, args ...any) { fmt.Fprintf(r.Out, format+"\n", args...) }

// Prepare creates missing secrets, changes the password and expands the volumes. It checks a
// scale-down and a rollout first, so that a refusal changes nothing.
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
	if set != nil {
		if err := r.checkRollout(ctx, set); err != nil {
			return err
		}
	}
	if set == nil && r.FirstClaim != "" { // a rollback to the first revision has it too
		if err := r.createFirstClaim(ctx); err != nil {
			return err
		}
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
