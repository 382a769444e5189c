package deploy

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

func TestOfflineRestore(t *testing.T) {
	all := objects(t, mustRender(t, `
replicas: 5
resources: {limits: {memory: 3Gi}}
persistence: {size: 30Gi, storageClass: fast}
restore: {offline: true, source: /, existingClaim: old-archive, at: latest, users: take}`))
	job := all["Job/trivet-restore"]
	pod := at(t, job, "spec", "template", "spec")
	prepare := at(t, all["Job/trivet-prepare"], "spec", "template", "spec", "containers", 0, "args")
	for _, c := range []struct {
		got  any
		want string
	}{
		{at(t, job, "metadata", "annotations", "helm.sh/hook"), "pre-install"},
		{at(t, pod, "containers", 0, "args"), "--name trivet-0 --data /data --bootstrap-expect 1 --restore /restore/ --restore-at latest --restore-users take]"},
		{at(t, pod, "containers", 0, "resources", "limits", "memory"), "3Gi"},
		{at(t, pod, "containers", 0, "env"), "TRIVET_PASSWORD_FILE"},
		{at(t, pod, "volumes"), "claimName:old-archive"},
		{at(t, pod, "volumes"), "claimName:data-trivet-0"},
		{prepare, `"name":"data-trivet-0"`},
		{prepare, `"resources":{"requests":{"storage":"30Gi"}},"storageClassName":"fast"`},
		{at(t, all["Role/trivet-prepare"], "rules"), "resources:[persistentvolumeclaims] verbs:[create]"},
		// The empty nodes would be enough to create a cluster of their own.
		{env(t, all["StatefulSet/trivet"])["TRIVET_BOOTSTRAP_EXPECT"], "0"},
	} {
		if !strings.Contains(fmt.Sprint(c.got), c.want) {
			t.Errorf("no %s in %v", c.want, c.got)
		}
	}
}

func TestBackupVolumeHoldsAllBackups(t *testing.T) {
	for values, want := range map[string]string{
		"backup: {enabled: true}": "64Gi",
		"backup: {enabled: true, keep: 2}\npersistence: {size: 1500Mi}": "5Gi",
		"backup: {enabled: true, persistence: {size: 3Gi}}":             "3Gi",
	} {
		args := at(t, objects(t, mustRender(t, values))["Job/trivet-prepare"], "spec", "template", "spec", "containers", 0, "args")
		if !strings.Contains(fmt.Sprint(args), `{"storage":"`+want+`"}`) {
			t.Errorf("%q: %v", values, args)
		}
	}
}

// archiveSize returns the size of the archive's claim, in a namespace that has a claim of 20Gi with the given name.
func archiveSize(t *testing.T, existing, values string) any {
	t.Helper()
	parsed := map[string]any{}
	if err := yaml.UnmarshalStrict([]byte(values), &parsed); err != nil {
		t.Fatal(err)
	}
	files, err := upgrade(t, map[string]any{
		"apiVersion": "v1", "kind": "PersistentVolumeClaim",
		"metadata": map[string]any{"name": existing, "namespace": "queues"},
		"spec":     map[string]any{"resources": map[string]any{"requests": map[string]any{"storage": "20Gi"}}},
	}, parsed)
	if err != nil {
		t.Fatal(err)
	}
	return archiveSizeIn(t, files["trivet/templates/archive.yaml"])
}

func archiveSizeIn(t *testing.T, manifest string) any {
	t.Helper()
	claim := objects(t, map[string]string{"archive": manifest})["PersistentVolumeClaim/trivet-archive"]
	return at(t, claim, "spec", "resources", "requests", "storage")
}

// An archive of n days has up to n+2 bases, and the changes.
func TestArchiveVolumeHoldsAFullBacklog(t *testing.T) {
	for values, want := range map[string]string{
		"archive: {enabled: true}":                                             "80Gi",
		"archive: {enabled: true}\npersistence: {size: 100Gi}":                 "1000Gi",
		"archive: {enabled: true, retain: 30d}":                                "264Gi",
		"archive: {enabled: true, retain: 25h}":                                "40Gi",
		"archive: {enabled: true, retain: 90min}\npersistence: {size: 1500Mi}": "6Gi",
		"archive: {enabled: true, persistence: {size: 3Gi}}":                   "3Gi",
	} {
		if got := archiveSize(t, "other", values); got != want {
			t.Errorf("%q: it has %v", values, got)
		}
	}
}

// Kubernetes refuses another size unless the class allows expansion, and that would fail the upgrade.
func TestArchiveVolumeGrowsOnlyIfAsked(t *testing.T) {
	for values, want := range map[string]string{
		"archive: {enabled: true}":                            "20Gi",
		"archive: {enabled: true, persistence: {size: 50Gi}}": "50Gi",
	} {
		if got := archiveSize(t, "trivet-archive", values); got != want {
			t.Errorf("%q: it has %v", values, got)
		}
		if got := archiveSizeIn(t, mustRender(t, values)["archive.yaml"]); got != want {
			t.Errorf("%q: without a cluster it has %v", values, got)
		}
	}
}

func TestArchiverPod(t *testing.T) {
	for values, want := range map[string]string{
		"archive: {enabled: true}":                                                                         "1Gi",
		"archive: {enabled: true}\nresources: {limits: {memory: 512Mi}}":                                   "1Gi",
		"archive: {enabled: true}\nresources: {limits: {memory: 8Gi}}":                                     "8Gi",
		"archive: {enabled: true, resources: {limits: {memory: 2Gi}}}\nresources: {limits: {memory: 8Gi}}": "2Gi",
	} {
		container := at(t, objects(t, mustRender(t, values))["Deployment/trivet-archive"], "spec", "template", "spec", "containers", 0)
		if got := at(t, container, "resources", "limits", "memory"); got != want {
			t.Errorf("%q: it has %v", values, got)
		}
	}
	archiver := objects(t, mustRender(t, "archive: {enabled: true, destination: 's3://a/b/'}"))["Deployment/trivet-archive"]
	port := at(t, archiver, "spec", "template", "spec", "containers", 0, "readinessProbe", "httpGet", "port")
	if got := env(t, archiver)["TRIVET_READY_HTTP"]; got != fmt.Sprint(":", port) {
		t.Errorf("the probe asks at %v, and the archiver listens at %q", port, got)
	}
}
