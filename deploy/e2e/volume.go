package main

import (
	"context"
	"fmt"

	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	smallSize  = "320M"                 // of a volume that is to be filled: a log alone takes 136 MiB
	smallClass = "trivet-e2e-small"     // storage class of such volumes; nothing provides it
	smallDir   = "/var/lib/trivet-e2e/" // on the node
)

// The scripts that the node runs have the volume's directory as $1.
const (
	// makeVolume makes a file system of size $2. Where the kernel has no loop devices it is one in memory.
	makeVolume = `mkdir -p "$1" && truncate -s "$2" "$1.image" && mkfs.ext4 -q -F -m 0 "$1.image" &&
		mount -o loop "$1.image" "$1" || mount -t tmpfs -o "size=$2" trivet-e2e "$1"`
	removeVolume = `umount "$1"; rm -rf "$1" "$1.image"`
	// fillVolume leaves less than 4 KiB.
	fillVolume = `n=$((1 << 28))
		while [ $n -ge 4096 ]; do
			fallocate -o "$(stat -c %s "$1/filler" 2>/dev/null || echo 0)" -l $n "$1/filler" 2>/dev/null || n=$((n / 2))
		done`
	freeVolume = `rm "$1/filler"`
)

// volume runs a script on the node for the volume of a pod.
func (s *suite) volume(ctx context.Context, script, pod string) error {
	_, err := s.kit.run(ctx, "enter", "sh", "-c", script, "sh", smallDir+pod, smallSize)
	return err
}

// makeVolumes makes a small file system for each pod of a release that is to be
// installed, and has its claims bound to them.
func (s *suite) makeVolumes(ctx context.Context, r *release) error {
	r.set["persistence.storageClass"], r.set["persistence.size"] = smallClass, smallSize
	nodes, err := s.kube.CoreV1().Nodes().List(ctx, meta.ListOptions{})
	if err != nil {
		return err
	}
	for _, pod := range r.podNames() {
		if err := s.volume(ctx, makeVolume, pod); err != nil {
			return err
		}
		_, err := s.kube.CoreV1().PersistentVolumes().Create(ctx, &core.PersistentVolume{
			ObjectMeta: meta.ObjectMeta{Name: pod},
			Spec: core.PersistentVolumeSpec{
				Capacity:                      core.ResourceList{core.ResourceStorage: resource.MustParse(smallSize)},
				AccessModes:                   []core.PersistentVolumeAccessMode{core.ReadWriteOnce},
				PersistentVolumeReclaimPolicy: core.PersistentVolumeReclaimRetain,
				StorageClassName:              smallClass,
				ClaimRef:                      &core.ObjectReference{Namespace: r.namespace, Name: "data-" + pod},
				PersistentVolumeSource:        core.PersistentVolumeSource{Local: &core.LocalVolumeSource{Path: smallDir + pod}},
				NodeAffinity: &core.VolumeNodeAffinity{Required: &core.NodeSelector{
					NodeSelectorTerms: []core.NodeSelectorTerm{{MatchExpressions: []core.NodeSelectorRequirement{{
						Key: core.LabelHostname, Operator: core.NodeSelectorOpIn, Values: []string{nodes.Items[0].Labels[core.LabelHostname]},
					}}}},
				}},
			},
		}, meta.CreateOptions{})
		if err != nil {
			return err
		}
	}
	return nil
}

// removeVolumes takes away what makeVolumes made, once the release is gone.
func (s *suite) removeVolumes(ctx context.Context, r *release) error {
	for _, pod := range r.podNames() {
		if err := s.kube.deleteVolume(ctx, pod); err != nil {
			return err
		}
		if err := s.volume(ctx, removeVolume, pod); err != nil {
			return err
		}
	}
	return nil
}

// deleteVolume returns once a PersistentVolume's name is free again, which a finalizer delays.
func (k *kube) deleteVolume(ctx context.Context, name string) error {
	volumes := k.CoreV1().PersistentVolumes()
	if err := volumes.Delete(ctx, name, meta.DeleteOptions{}); err != nil {
		return err
	}
	return until(ctx, "the volume "+name+" to be gone", func() error {
		_, err := volumes.Get(ctx, name, meta.GetOptions{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return fmt.Errorf("it is there still (%v)", err)
	})
}
