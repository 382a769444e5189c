package deploy

import (
	"fmt"
	"strings"
	"testing"
)

// TestPreStop gives the guard its time and its permissions, without slowing down the probes' restarts.
func TestPreStop(t *testing.T) {
	for _, c := range []struct{ values, hook, grace, probeGrace string }{
		{"", "/trivet kubernetes pre-stop trivet --delay=5s --max-wait=3600s", "3660", "60"},
		{"rollout: {maxWaitSeconds: 2000000}\nterminationGracePeriodSeconds: 90\npreStopSleepSeconds: 0", "--delay=0s --max-wait=2000000s", "2.00009e+06", "90"},
		{"livenessProbe: {terminationGracePeriodSeconds: 5}", "pre-stop", "3660", "5"},
		{"rollout: {maxWaitSeconds: 0}", "sleep", "60", "<nil>"},
		{"leaderService: {enabled: false}", "sleep", "60", "<nil>"}, // no token
	} {
		o := objects(t, mustRender(t, c.values))
		pod := at(t, o["StatefulSet/trivet"], "spec", "template", "spec")
		container := at(t, pod, "containers", 0)
		hook, grace := fmt.Sprint(at(t, container, "lifecycle", "preStop")), fmt.Sprint(at(t, pod, "terminationGracePeriodSeconds"))
		probeGrace := fmt.Sprint(at(t, container, "livenessProbe").(map[string]any)["terminationGracePeriodSeconds"])
		if !strings.Contains(hook, c.hook) || grace != c.grace || probeGrace != c.probeGrace {
			t.Errorf("%q: hook %s, %s s to stop, %s s after a failed probe", c.values, hook, grace, probeGrace)
		}
		if c.hook == "sleep" {
			continue
		}
		rules := at(t, o["Role/trivet-leader"], "rules")
		if got := fmt.Sprint(at(t, rules, 0, "verbs"), at(t, rules, 1, "resources"), at(t, rules, 1, "verbs")); got != "[get patch] [statefulsets] [get]" {
			t.Errorf("%q: the pods may %s", c.values, got)
		}
	}
}

// TestPodChecksum tells the prepare Job whether an upgrade replaces the pods.
func TestPodChecksum(t *testing.T) {
	checksum := func(o map[string]map[string]any) any {
		return at(t, o["StatefulSet/trivet"], "metadata", "annotations", "trivet.dev/pod-template")
	}
	before := checksum(objects(t, mustRender(t, "")))
	for _, c := range []struct {
		values          string
		changes, paused bool
	}{
		{values: "persistence: {size: 16Gi}\nauth: {password: x}\nreplicas: 5\nbackup: {enabled: true}"},
		{values: "image: {tag: next}", changes: true},
		{values: "podAnnotations: {a: b}", changes: true},
		{values: "rollout: {paused: true}", paused: true},
		{values: "recover: {pod: trivet-0, token: x}", changes: true, paused: true},
	} {
		o := objects(t, mustRender(t, c.values))
		if changes := checksum(o) != before; changes != c.changes {
			t.Errorf("%q: the checksum changes: %v", c.values, changes)
		}
		strategy, passed := "map[rollingUpdate:map[partition:0] type:RollingUpdate]", checksum(o)
		if c.paused {
			strategy, passed = "map[type:OnDelete]", ""
		}
		if got := fmt.Sprint(at(t, o["StatefulSet/trivet"], "spec", "updateStrategy")); got != strategy {
			t.Errorf("%q: the strategy is %s", c.values, got)
		}
		if got := env(t, o["Job/trivet-prepare"])["TRIVET_POD_TEMPLATE"]; got != passed {
			t.Errorf("%q: the Job gets %q, want %q", c.values, got, passed)
		}
	}
}
