package support

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/cmd/trivet/internal/doctor"
)

// Numbers go into a bundle, and texts only if they are listed here. So a new field, setting, label or check is withheld
// until somebody has made sure that it never has a name of a queue, a key or a user.
const withheld = "(withheld)"

var (
	// numbers matches values such as 12, 1.5M and calls=3,usec=40.
	numbers = regexp.MustCompile(`^(([a-z0-9_.]+=)?-?[0-9.]+[A-Z%]?(,|$))*$`)

	// number matches a setting such as 12. In a pair such as mail=5, the name is the user's.
	number = regexp.MustCompile(`^-?[0-9.]*$`)

	settingTexts = strings.Fields(`appendfsync appendonly client-output-buffer-limit db-maxmemory db-maxmemory-policy maxmemory-policy notify-keyspace-events protected-mode`)
	statusTexts  = strings.Fields(`addr check classic cluster configuration http id ignored_primary leader_id leader_redis machine overridden_settings paused peer policy previous_id primary
		redis redis_plain redis_tls refused role sentinel_plain sentinel_tls state strangers version`)
	// nodeNames are the objects of the status whose name is a node's.
	nodeNames = []string{"node", "members"}
	infoTexts = regexp.MustCompile(`^(role|os|executable|monotonic_clock|multiplexing_api|process_supervised|paused_actions|heap_pressure|` +
		`maxmemory_policy|mem_allocator|redis_(mode|git_sha1)|master_(host|failover_state)|link_(primary|state)|raft_role|node_name|voter|` +
		`\w+_(version|status|id|replid2?)|(listener|member|slave|database_)\d+)$`)
	labelTexts = strings.Fields(`certificate command db file le peer_id quantile reason result rpcType version`)
	checkTexts = []string{
		"archive", "backup", "certificates", "clock", "configured files", "databases", "disk", "disks", "level", "log sync", "machines", "members", "memory",
		"metrics", "open files", "password", "peer port", "pinned memory", "processor", "replicas", "requests", "round trip", "settings", "snapshots",
		"versions", "voters", "network",
	}

	label = regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
)

func maskSetting(name, value string) string {
	if number.MatchString(value) || slices.Contains(settingTexts, name) {
		return value
	}
	return withheld
}

func maskInfo(info string) string {
	var kept strings.Builder
	for line := range strings.Lines(info) {
		name, value, isField := strings.Cut(strings.TrimSpace(line), ":")
		if isField && !numbers.MatchString(value) && !infoTexts.MatchString(name) {
			line = name + ":" + withheld + "\r\n"
		}
		kept.WriteString(line)
	}
	return kept.String()
}

// maskMetrics drops the series that have other labels than the listed ones.
func maskMetrics(metrics string) string {
	unlisted := func(match []string) bool { return !slices.Contains(labelTexts, match[1]) }
	var kept strings.Builder
	for line := range strings.Lines(metrics) {
		if !slices.ContainsFunc(label.FindAllStringSubmatch(line, -1), unlisted) {
			kept.WriteString(line)
		}
	}
	return kept.String()
}

func maskStatus(text string) (string, error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	var status any
	if err := d.Decode(&status); err != nil {
		return "", err
	}
	masked, err := json.MarshalIndent(maskJSON(status, "", ""), "", "  ")
	return string(masked) + "\n", err
}

// maskJSON takes a value, the name of its field, and that of the object around it.
func maskJSON(value any, field, object string) any {
	switch v := value.(type) {
	case map[string]any:
		for name := range v {
			v[name] = maskJSON(v[name], name, field)
		}
	case []any:
		for i := range v {
			v[i] = maskJSON(v[i], field, object)
		}
	case string:
		namesNode := field == "name" && slices.Contains(nodeNames, object)
		if v != "" && !namesNode && !slices.Contains(statusTexts, field) {
			return withheld
		}
	}
	return value
}

func maskFindings(findings []doctor.Finding) {
	for i, f := range findings {
		if !slices.Contains(checkTexts, f.Check) {
			findings[i].Detail, findings[i].Advice = withheld, ""
		}
	}
}

// A reply is an error that a node has sent.
type reply interface {
	error
	RedisError()
}

// maskError keeps only the code of a reply, since NOPERM names the user.
func maskError(err error) error {
	if r, ok := errors.AsType[reply](err); ok {
		code, _, _ := strings.Cut(r.Error(), " ")
		return fmt.Errorf("%s %s", code, withheld)
	}
	return err
}
