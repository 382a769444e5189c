package deploy

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// rules returns the rules that the chart makes of values, by the alert's name.
func rules(t *testing.T, values string) map[string][]map[string]any {
	t.Helper()
	found := map[string][]map[string]any{}
	for _, group := range at(t, objects(t, mustRender(t, values))["PrometheusRule/trivet"], "spec", "groups").([]any) {
		for _, rule := range at(t, group, "rules").([]any) {
			name := at(t, rule, "alert").(string)
			found[name] = append(found[name], rule.(map[string]any))
		}
	}
	return found
}

// tuned returns values that have all alerts, with these changes.
func tuned(alerts string) string {
	return "backup: {enabled: true}\narchive: {enabled: true}\nmetrics: {prometheusRule: {enabled: true, alerts: {" + alerts + "}}}"
}

// TestThresholds has each threshold replace one number of its alert, the one that docs/alerts.md gives.
func TestThresholds(t *testing.T) {
	var thresholds map[string]string
	if err := yaml.UnmarshalStrict([]byte(readFile(t, chartDir+"/files/thresholds.yaml")), &thresholds); err != nil {
		t.Fatal(err)
	}
	var rows, changes []string
	for _, name := range sortedKeys(thresholds) {
		product := 1.0
		for factor := range strings.SplitSeq(strings.TrimLeft(thresholds[name], "<>= "), " * ") {
			n, err := strconv.ParseFloat(factor, 64)
			if err != nil {
				t.Fatal(err)
			}
			product *= n
		}
		rows = append(rows, fmt.Sprintf("| %s | %v |", name, product))
		changes = append(changes, name+": {threshold: 0.125}")
	}
	if got := regexp.MustCompile(`(?m)^\| Trivet\w+ \| \S+ \|`).FindAllString(readFile(t, "../docs/alerts.md"), -1); !slices.Equal(got, rows) {
		t.Errorf("docs/alerts.md has\n%v, want\n%v", got, rows)
	}
	before, after := rules(t, tuned("")), rules(t, tuned(strings.Join(changes, ", ")))
	for name, old := range thresholds {
		operator, _, _ := strings.Cut(old, " ")
		left, right, _ := strings.Cut(at(t, before[name][0], "expr").(string), old)
		if got := at(t, after[name][0], "expr"); got != left+operator+" 0.125"+right || right != "" && right[0] != ' ' {
			t.Errorf("%s: %s", name, got)
		}
	}
}

// TestEachAlertCanBeChanged disables all alerts, and gives all another delay and severity.
func TestEachAlertCanBeChanged(t *testing.T) {
	var off, changed []string
	before := rules(t, tuned(""))
	for name := range before {
		off = append(off, name+": {enabled: false}")
		changed = append(changed, name+": {for: 7m, labels: {severity: info, team: ops}, annotations: {runbook_url: mine}}")
	}
	if left := rules(t, tuned(strings.Join(off, ", "))); len(left) > 0 || len(before) < 40 {
		t.Errorf("of %d alerts, these are left: %v", len(before), left)
	}
	after := rules(t, tuned(strings.Join(changed, ", ")))
	for name, all := range before {
		for i, rule := range all {
			rule["for"], rule["labels"] = "7m", map[string]any{"severity": "info", "team": "ops"}
			rule["annotations"].(map[string]any)["runbook_url"] = "mine"
			if fmt.Sprint(after[name][i]) != fmt.Sprint(rule) {
				t.Errorf("%s is %v, want %v", name, after[name][i], rule)
			}
		}
	}
}

// TestExceptions lets an exception undo what is set for the whole alert.
func TestExceptions(t *testing.T) {
	got := rules(t, tuned("TrivetJobsAbandoned: {enabled: false, threshold: 5, except: [{match: {db: 0, queue: 'a$1'}, enabled: true, threshold: 0}]}"))["TrivetJobsAbandoned"]
	want := ` > 0) and on (db, queue) label_replace(label_replace(vector(1), "db", "0", "", ""), "queue", "a$$1", "", "")`
	if len(got) != 1 || !strings.HasSuffix(got[0]["expr"].(string), want) {
		t.Errorf("got %v", got)
	}
}

func TestBackupAlertHours(t *testing.T) {
	for _, values := range []string{
		tuned("TrivetBackupOld: {threshold: 12}"),
		"{backup: {enabled: true, alertAfterHours: 12}, metrics: {prometheusRule: {enabled: true}}}",
	} {
		if got := fmt.Sprint(rules(t, values)["TrivetBackupOld"]); !strings.Contains(got, "> 12 * 3600") || !strings.Contains(got, "older than 12 hours") {
			t.Errorf("%s: %s", values, got)
		}
	}
}

// TestTunedGolden renders the example of docs/alerts.md, which monitoring/tuned_test.yaml evaluates with Prometheus.
func TestTunedGolden(t *testing.T) {
	example := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(readFile(t, "../docs/alerts.md"))
	all := rules(t, example[1])
	text, err := yaml.Marshal(map[string]any{"groups": []any{map[string]any{
		"name": "tuned", "rules": slices.Concat(all["TrivetSharedMachine"], all["TrivetDatabaseNearQuota"], all["TrivetJobsWaiting"]),
	}}})
	if err != nil {
		t.Fatal(err)
	}
	compareGolden(t, "tuned", text)
}

func TestRejectsAlerts(t *testing.T) {
	rejects(t, map[string]string{
		tuned("TrivetJobWaiting: {enabled: false}"):                                                              "alerts.TrivetJobWaiting: there is no such alert",
		tuned("TrivetJobsWaiting: {treshold: 1}"):                                                                "'treshold' not allowed",
		tuned("TrivetJobsWaiting: {threshold: 15m}"):                                                             "TrivetJobsWaiting/threshold'",
		tuned("TrivetJobsWaiting: {for: 5}"):                                                                     "TrivetJobsWaiting/for'",
		tuned("TrivetJobsWaiting: {except: [{enabled: false}]}"):                                                 "missing property 'match'",
		tuned("TrivetJobsWaiting: {except: [{match: {name: a}}]}"):                                               "has no label name",
		tuned("TrivetNoLeader: {except: [{match: {instance: a}}]}"):                                              "has no label instance",
		tuned("TrivetNoLeader: {threshold: 1}"):                                                                  "has no threshold",
		tuned("TrivetDatabaseNearQuota: {threshold: 80}"):                                                        "is a fraction",
		tuned("TrivetDiskFilling: {except: [{match: {instance: a}, threshold: 5}]}"):                             "is a fraction",
		"{backup: {alertAfterHours: 5}, metrics: {prometheusRule: {alerts: {TrivetBackupOld: {threshold: 6}}}}}": "are the same setting",
	})
}
