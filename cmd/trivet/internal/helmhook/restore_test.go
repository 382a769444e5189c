package helmhook

import (
	"path/filepath"
	"testing"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/kubeapi"
)

// TestRestoreOnce runs the restore after each change, as Argo CD does. The queues are drained every
// time, so nothing but the record keeps the backup from being loaded again.
func TestRestoreOnce(t *testing.T) {
	t.Parallel()
	c := cluster.New(t)
	c.Add("--bootstrap-expect", "1", "--name", "set-0").Start()
	n := c.Settled()
	client := n.Client()
	defer client.Close()
	if err := client.Set(t.Context(), "k", "v", 0).Err(); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "a.backup")
	if _, stderr, status := cluster.Run(t, "backup", "--addr", n.Redis, "--output", file); status != 0 {
		t.Fatal(stderr)
	}
	r, api, said := newRelease(t, n.Redis)
	r.Replicas, r.Secret = 1, SecretSpec{}
	newSet := func() { api.Put("statefulsets/set", setOf(1, "8Gi")) }
	newVolume := func() { api.Put("persistentvolumeclaims/data-set-0", claimOf("8Gi")) }
	grow := func() {
		r.Storage = "16Gi"
		if err := r.Prepare(t.Context()); err != nil || api.Get("statefulsets/set") != nil {
			t.Fatalf("the StatefulSet was not replaced: %v", err)
		}
		newSet()
	}
	newSet()
	newVolume()
	if err := r.RestoreOnce(t.Context(), file, acl.ImportUnasked); err == nil {
		t.Error("a cluster with keys was filled")
	}
	for _, step := range []struct {
		name     string
		change   func()
		restores bool
	}{
		{"install", func() {}, true},
		{"sync", func() {}, false},
		{"grow", grow, false},
		{"replace the volume", newVolume, false},
		{"delete the StatefulSet by hand", newSet, false},
		{"grow a release that has the record only on its StatefulSet", func() {
			set := setOf(1, "8Gi")
			set["metadata"] = kubeapi.Object{"annotations": kubeapi.Object{restoredAnnotation: file}}
			api.Put("statefulsets/set", set)
			newVolume()
			grow()
		}, false},
		{"install again, without the volumes", func() { newSet(); newVolume() }, true},
	} {
		if err := client.FlushAll(t.Context()).Err(); err != nil {
			t.Fatal(err)
		}
		step.change()
		if err := r.RestoreOnce(t.Context(), file, acl.ImportUnasked); err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		if restored := client.Get(t.Context(), "k").Val() == "v"; restored != step.restores {
			t.Fatalf("%s: restored is %v\n%s", step.name, restored, said)
		}
	}
}

// The volumes of an old release would form their cluster again, beside the restored pod.
func TestFirstClaim(t *testing.T) {
	const first, old = "persistentvolumeclaims/data-set-0", "persistentvolumeclaims/data-set-2"
	for _, leftOver := range []bool{false, true} {
		r, api, _ := newRelease(t)
		r.FirstClaim = `{"metadata": {"name": "data-set-0"}}`
		if leftOver {
			api.Put(old, claimOf("8Gi"))
		}
		for range 2 {
			if err := r.Prepare(t.Context()); (err != nil) != leftOver || (api.Get(first) == nil) != leftOver {
				t.Errorf("an old volume: %v; the first claim: %v; %v", leftOver, api.Get(first), err)
			}
		}
	}
}
