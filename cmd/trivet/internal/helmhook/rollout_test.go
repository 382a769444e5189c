package helmhook

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/kubeapi"
)

// putPods stores a pod for each letter, from set-0 on: Ready, Down, ready and Terminating, the same and Waiting,
// down and terminating (X), or none (-). All are of the revision "old".
func putPods(api *kubeapi.Server, states string) {
	for i, state := range states {
		if state != '-' {
			api.Put(fmt.Sprint("pods/set-", i), podOf(state))
		}
	}
}

func podOf(state rune) kubeapi.Object {
	metadata, ready := kubeapi.Object{"uid": "u", "labels": kubeapi.Object{"controller-revision-hash": "old"}}, "False"
	if strings.ContainsRune("RTW", state) {
		ready = "True"
	}
	if state == 'W' {
		metadata["annotations"] = kubeapi.Object{waitingAnnotation: "set-9"}
	}
	if strings.ContainsRune("TWX", state) {
		metadata["deletionTimestamp"] = "2026-01-01T00:00:00Z"
	}
	return kubeapi.Object{"metadata": metadata, "status": kubeapi.Object{"conditions": []any{kubeapi.Object{"type": "Ready", "status": ready}}}}
}

// rollingSet returns a StatefulSet whose controller works towards a revision.
func rollingSet(replicas int, strategy, revision string) kubeapi.Object {
	return kubeapi.Object{
		"metadata": kubeapi.Object{"generation": 2, "annotations": kubeapi.Object{templateAnnotation: "same"}},
		"spec":     kubeapi.Object{"replicas": replicas, "updateStrategy": kubeapi.Object{"type": strategy}},
		"status":   kubeapi.Object{"observedGeneration": 2, "updateRevision": revision},
	}
}

// TestPrepareRollout refuses exactly those upgrades in which the controller would delete a ready pod
// while another is down.
func TestPrepareRollout(t *testing.T) {
	for _, c := range []struct {
		pods, template, strategy string
		replicas                 int
		refusal                  string
	}{
		{"RRR", "new", "RollingUpdate", 3, ""},
		{"DRR", "new", "RollingUpdate", 3, "restart set-2 while these pods are not ready: set-0."},
		{"R-R", "new", "RollingUpdate", 3, "restart set-2 while these pods are not ready: set-1."},
		{"TRR", "new", "RollingUpdate", 3, "not ready: set-0."},
		{"DRRRD", "new", "RollingUpdate", 5, "restart set-3 while these pods are not ready: set-0."},
		{"DRR", "new", "RollingUpdate", 5, "not ready: set-0."},
		{"DRR", "same", "OnDelete", 3, "not ready: set-0."}, // the end of a pause
		{"RRR", "same", "OnDelete", 3, ""},
		{"DRR", "same", "RollingUpdate", 3, ""},  // a new password, or larger volumes
		{"DRR", "", "RollingUpdate", 3, ""},      // paused
		{"RRD", "new", "RollingUpdate", 3, ""},   // the broken pod goes first, as in a rollback
		{"RRRDR", "new", "RollingUpdate", 3, ""}, // it is scaled away
		{"DDD", "new", "RollingUpdate", 3, ""},
	} {
		r, api, _ := newRelease(t)
		api.Put("statefulsets/set", rollingSet(len(c.pods), c.strategy, "old"))
		putPods(api, c.pods)
		r.Replicas, r.CheckScale, r.Rollout.Template = c.replicas, false, c.template
		err := r.Prepare(t.Context())
		if (err != nil) != (c.refusal != "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%+v: %v", c, err)
		}
		if err != nil && api.Get("secrets/set") != nil {
			t.Errorf("%+v: something was changed before the refusal", c)
		}
	}
}
