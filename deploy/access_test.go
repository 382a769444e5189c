package deploy

import (
	"fmt"
	"strings"
	"testing"
)

func TestMonitorsLogIn(t *testing.T) {
	for kind, names := range map[string][2]string{"ServiceMonitor": {"serviceMonitor", "endpoints"}, "PodMonitor": {"podMonitor", "podMetricsEndpoints"}} {
		for format, want := range map[string]string{
			"metrics: {%s}": "map[password:map[key:password name:trivet] username:map[key:username name:trivet-metrics]]",
			"auth: {existingSecret: own, passwordKey: pw}\nmetrics: {%s}": "map[password:map[key:pw name:own] username:map[key:username name:trivet-metrics]]",
			"metrics: {loginSecret: own, %s}":                             "map[password:map[key:password name:own] username:map[key:username name:own]]",
		} {
			values := fmt.Sprintf(format, names[0]+": {enabled: true}")
			all := objects(t, mustRender(t, values))
			if got := fmt.Sprint(at(t, all[kind+"/trivet"], "spec", names[1], 0, "basicAuth")); got != want {
				t.Errorf("%q: it logs in with %s", values, got)
			}
			if _, made := all["Secret/trivet-metrics"]; made != strings.Contains(want, "trivet-metrics") {
				t.Errorf("%q: the Secret with the user name exists: %v", values, made)
			}
		}
	}
}

func TestUsersComeOnlyIfAsked(t *testing.T) {
	for users, want := range map[string]string{`""`: "s3://a/b]", "take": "s3://a/b --users]", "skip": "s3://a/b --skip-users]"} {
		job := objects(t, mustRender(t, "restore: {source: s3://a/b, users: "+users+"}"))["Job/trivet-restore"]
		if got := fmt.Sprint(at(t, job, "spec", "template", "spec", "containers", 0, "args")); !strings.HasSuffix(got, want) {
			t.Errorf("restore.users %s: %s", users, got)
		}
	}
	for users, want := range map[string]string{"false": "", "true": "yes"} {
		set := objects(t, mustRender(t, "standby: {of: 'east:6379', users: "+users+"}"))["StatefulSet/trivet"]
		if got := env(t, set)["TRIVET_STANDBY_USERS"]; got != want {
			t.Errorf("standby.users %s: %q", users, got)
		}
	}
}
