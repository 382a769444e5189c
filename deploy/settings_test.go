package deploy

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// rejects fails unless the chart refuses each of the values with an error that has the text.
func rejects(t *testing.T, cases map[string]string) {
	t.Helper()
	for values, want := range cases {
		if _, err := render(t, current, values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", values, err, want)
		}
	}
}

// nodePod returns the template of the nodes' pods.
func nodePod(t *testing.T, all map[string]map[string]any) any {
	t.Helper()
	return at(t, all["StatefulSet/trivet"], "spec", "template", "spec")
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestSettings passes each value as it was written, whatever type YAML gives it.
func TestSettings(t *testing.T) {
	for settings, want := range map[string]string{
		`db-maxmemory: "2=8mb 3=1gb", databases: 64`: "--databases=64|--db-maxmemory=2=8mb 3=1gb",
		`maxmemory: 1000000000`:                      "--max-memory=1000000000",
		`work-limit: 1e+12`:                          "--work-limit=1000000000000",
		`work-limit: "9007199254740993"`:             "--work-limit=9007199254740993",
		`slowlog-log-slower-than: -1, timeout: 0`:    "--slowlog-log-slower-than=-1|--idle-timeout=0",
		`protected-mode: no`:                         "--protected-mode=no",
		`protected-mode: true`:                       "--protected-mode=yes",
		`notify-keyspace-events: ""`:                 "--notify-keyspace-events=",
		`notify-keyspace-events: "K$"`:               "--notify-keyspace-events=K$$",
		`queue-limits: "a: #b=1 $(POD_NAME)=2"`:      "--queue-limits=a: #b=1 $$(POD_NAME)=2",
		`timeout: null, maxclients: 5`:               "--max-clients=5",
	} {
		var got []string
		for _, arg := range at(t, nodePod(t, objects(t, mustRender(t, "settings: {"+settings+"}"))), "containers", 0, "args").([]any) {
			got = append(got, arg.(string))
		}
		if strings.Join(got, "|") != "serve|"+want {
			t.Errorf("%s: %q", settings, got)
		}
	}
	for values, want := range map[string]string{"settings: {maxclients: 5}": "", "server: {maxClients: 1000000}": "1000000"} {
		if got := env(t, objects(t, mustRender(t, values))["StatefulSet/trivet"])["TRIVET_MAX_CLIENTS"]; got != want {
			t.Errorf("%s: TRIVET_MAX_CLIENTS is %q", values, got)
		}
	}
	rejects(t, map[string]string{
		"settings: {max-memroy: 1gb}":                                          "max-memroy",
		"settings: {password: secret}":                                         "password",
		"settings: {db-maxmemory-policy: 2=allkeys-lru}":                       "'/settings/db-maxmemory-policy'",
		"settings: {timeout: 1.5}":                                             "'/settings/timeout'",
		"settings: {worker-users: [a, b]}":                                     "'/settings/worker-users'",
		"settings: {sentinel-name: on}":                                        "settings.sentinel-name: YAML has read the value as true",
		"settings: {work-limit: 9007199254740993}":                             "settings.work-limit: Helm rounds",
		"{settings: {maxmemory: 1gb}, server: {maxMemory: 1gb}}":               "settings.maxmemory and server.maxMemory",
		"{settings: {maxclients: 5}, server: {maxClients: 10000}}":             "settings.maxclients and server.maxClients",
		"{settings: {queue-limits: a=1}, server: {queueLimits: {b: {}}}}":      "settings.queue-limits and server.queueLimits",
		"{settings: {worker-users: a}, server: {workerUsers: [b]}}":            "settings.worker-users and server.workerUsers",
		"{settings: {timeout: 1}, server: {extraArgs: [--idle-timeout=2]}}":    "settings.timeout and --idle-timeout in server.extraArgs",
		"{settings: {maxmemory: 1gb}, server: {extraArgs: [--max-memory=2g]}}": "settings.maxmemory and --max-memory",
		"{settings: {protected-mode: yes}, auth: {enabled: false}}":            "would refuse every client",
	})
}

// TestSchemaKnowsSettings compares the chart's settings and their flags with the pages that are generated from the server's.
func TestSchemaKnowsSettings(t *testing.T) {
	var schema any
	if err := json.Unmarshal([]byte(readFile(t, chartDir+"/values.schema.json")), &schema); err != nil {
		t.Fatal(err)
	}
	var want []string
	flags := readFile(t, "../docs/cli-reference.md")
	for _, row := range regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\|.*?(?:Its flag is `--(.*)`|(It has no flag))? \\|$").FindAllStringSubmatch(readFile(t, "../docs/config.md"), -1) {
		name, flag := row[1], "--"+cmp.Or(row[2], row[1])
		if row[3] != "" {
			continue
		}
		want = append(want, name)
		value := cmp.Or(map[string]string{"maxmemory-policy": "volatile-ttl", "db-maxmemory-policy": "2=allkeys-lrm"}[name], "x")
		got := at(t, nodePod(t, objects(t, mustRender(t, "settings: {"+name+": "+value+"}"))), "containers", 0, "args", 1)
		if got != flag+"="+value || !strings.Contains(flags, " "+flag+" ") {
			t.Errorf("%s is passed as %s, want %s of docs/cli-reference.md", name, got, flag)
		}
	}
	slices.Sort(want)
	if got := at(t, schema, "properties", "settings", "propertyNames", "enum"); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("values.schema.json has the settings\n%v, and docs/config.md\n%v", got, want)
	}
}

// TestUsers makes a users file of the values. Nodes reload it, so a change leaves the pods alone.
func TestUsers(t *testing.T) {
	hash := strings.Repeat("0f", 32)
	all := objects(t, mustRender(t, "auth:\n  users:\n    web: on >secret db=2 ~* +@all\n    gone: null\n    billing: |\n      on #"+hash+"\n      db=1 ~* +@all\n"))
	file, err := base64.StdEncoding.DecodeString(at(t, all["Secret/trivet-users"], "data", "users.acl").(string))
	if want := "user billing on #" + hash + " db=1 ~* +@all\nuser web on >secret db=2 ~* +@all\n"; err != nil || string(file) != want {
		t.Errorf("the file is %q: %v", file, err)
	}
	for _, values := range []string{"auth: {usersSecret: trivet-users}", "auth: {users: {other: on >word}}"} {
		if want, got := fmt.Sprint(nodePod(t, objects(t, mustRender(t, values)))), fmt.Sprint(nodePod(t, all)); got != want {
			t.Errorf("the pod is\n%s\nand with %s\n%s", got, values, want)
		}
	}
	rejects(t, map[string]string{
		"auth: {users: {a: on >b}, usersSecret: mine}": "auth.users and auth.usersSecret",
		"auth: {users: {a: on >b}, enabled: false}":    "auth.users without auth.enabled",
		"auth: {users: {default: on >b}}":              "the chart's Jobs log in as this user",
		"auth: {users: {a b: on >b}}":                  "a b",
		"auth: {users: {a: 'on #HASH +@all'}}":         "auth.users.a: # must be followed by",
		"auth:\n  users:\n    a: on db=1 #" + hash:     "auth.users.a has no password",
	})
}
