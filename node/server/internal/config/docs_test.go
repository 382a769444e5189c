package config

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
)

var rewriteConfig = flag.Bool("rewrite-config", false, "write docs/config.md")

// settingDocs has what the code cannot tell. Defaults come from parameters, and ranges from the parsers. A flag is named if that differs.
var settingDocs = map[string]struct{ flag, values, about string }{
	"acllog-max-len":             {about: "Entries in each node's ACL LOG"},
	"client-output-buffer-limit": {values: "`normal` or `pubsub`, a size, `0 0`", about: "[Replies queued](limits.md) for one client. There are no soft limits"},
	fsm.DatabaseCount:            {about: "How many [databases](teams.md#more-databases) there are. It can only be raised"},
	fsm.DatabaseMemory:           {values: "`DB=SIZE` for each database, with 0 for no quota. After a first word `+`, the others stay, and `DB=` removes one", about: "The [quotas](teams.md#quotas) of databases"},
	fsm.DatabasePolicy:           {values: "`DB=POLICY` in the same way: `noeviction`, `volatile-ttl`, `volatile-lrm` or `allkeys-lrm`", about: "Which of its own keys a [cache](teams.md#caches) evicts at its quota"},
	"latency-monitor-threshold":  {about: "Milliseconds from which LATENCY records an event; 0 for none"},
	"maxclients":                 {flag: "--max-clients", about: "[Connections](limits.md#connections) to each node"},
	"maxmemory":                  {flag: "--max-memory", values: "A size", about: "Limit on keys and values, in memory or on disk; 0 for none"},
	"maxmemory-clients":          {flag: "--max-client-memory", values: "A size", about: "Each node's [memory for clients](limits.md). The default is 3/32 of its memory"},
	"maxmemory-policy":           {values: "`noeviction`, `volatile-ttl`", about: "Whether keys with a time to live are deleted, from any database, when the cluster is full"},
	"notify-keyspace-events":     {values: "Redis's letters", about: "Which keyspace events are published"},
	"protected-mode":             {values: "`yes`, `no`", about: "Whether only [local clients](security.md) are accepted while there is no password"},
	fsm.SentinelName:             {values: "One word", about: "The group's name for [Sentinel clients](clients.md#sentinel), instead of `mymaster`"},
	fsm.QueueLimits:              {values: "`QUEUE=JOBS` or `QUEUE=JOBS/SIZE`, up to 256. QUEUE is a pattern, or `@DB/KEY` for one queue. After a first word `+`, the others stay, and `QUEUE=` removes one", about: "The [limits of queues](queues.md#limits)"},
	fsm.SentinelSaved:            {values: "Text", about: "What a cutover keeps of the sentinels' configuration. It has no flag"},
	"slowlog-log-slower-than":    {about: "Microseconds from which SLOWLOG records a command; -1 for none"},
	"slowlog-max-len":            {about: "Entries in each node's SLOWLOG"},
	"stream-idmp-duration":       {about: "Seconds for which a new stream remembers idempotent IDs"},
	"stream-idmp-maxsize":        {about: "How many it remembers for each producer"},
	"timeout":                    {flag: "--idle-timeout", about: "Seconds after which an idle client is disconnected; 0 for never"},
	"undelivered-pops":           {values: "`return` or `drop`, then exceptions", about: "What happens to a [job that did not reach its worker](jobs.md#configuration)"},
	"work-limit":                 {values: "Steps, then `user:NAME=STEPS`", about: "The [work](limits.md#work) of one request"},
	"worker-users":               {values: "Names of users, separated by spaces", about: "Who the [workers](limits.md#when-the-cluster-is-full) are. All other users are producers. Here `default` is the user of that name, and an empty value returns to the configuration"},
	"work-memory":                {values: "A size", about: "The [memory](limits.md#work) of one request; 0 derives it from the node's"},
}

var configPage = strings.ReplaceAll(`# Settings

Keep settings in the configuration file, where you can review them. Use the same on all nodes:

    db-maxmemory: "2=8mb 3=1gb"
    db-maxmemory-policy: "2=allkeys-lrm"
    slowlog-max-len: 1000

Each setting is also a flag of 'trivet serve' with a variable, such as '--db-maxmemory' and 'TRIVET_DB_MAXMEMORY'. In the chart, put it under
'settings'. A change takes effect once you have restarted the nodes, one at a time.

To change a setting at once, run 'CONFIG SET NAME VALUE' on any node. **That wins over the configuration on all nodes, also after a restart.**
'trivet doctor' reports each configured value that is overridden in this way. 'CONFIG SET NAME default' returns to the configuration.
Quotas, their policies and the limits of queues are overridden one by one, so the configuration still applies to the others.

Settings that decide what a write does, such as quotas, must be the same everywhere. A new value of such a setting applies to all nodes once the leader and a majority
are configured with it, and the log then shows it as 'NAME-flag'. 'trivet doctor' reports nodes that differ. During an
[upgrade](upgrading.md), only 'maxmemory' and 'queue-limits' of those apply before the cluster has level 6. A backup or a standby takes along
what CONFIG SET has set, but not the configuration.

A size is a number of bytes, or has a unit as in redis.conf, such as 100mb. This page is generated by 'go generate ./node/server/...'.

| Setting | Default | Values | Meaning |
|---|---|---|---|
%s
CONFIG GET also shows these, for tools that ask for them. They cannot be changed: %s.
`, "'", "`")

func TestConfigDocs(t *testing.T) {
	var rows strings.Builder
	var fixed []string
	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		_, err := fsm.ParseSetting(name, strconv.FormatInt(math.MinInt64, 10))
		d, described := settingDocs[name]
		if errors.Is(err, fsm.ErrUnknownSetting) == described {
			t.Fatalf("%s must be in settingDocs if, and only if, it can be set", name)
		}
		if !described {
			fixed = append(fixed, "`"+name+"`")
			continue
		}
		if d.values == "" {
			var least, most int64
			if _, err := fmt.Sscanf(fmt.Sprint(err), "argument must be between %d and %d inclusive", &least, &most); err != nil {
				t.Fatalf("%s is no number, so settingDocs must name its values", name)
			}
			if d.values = fmt.Sprintf("%d to %d", least, most); most >= math.MaxInt32 {
				d.values = fmt.Sprintf("%d or more", least)
			}
		}
		if d.flag != "" {
			d.about += ". Its flag is `" + d.flag + "`"
		}
		usual := Default(name)
		if usual != "" {
			usual = "`" + usual + "`"
		}
		fmt.Fprintf(&rows, "| `%s` | %s | %s | %s |\n", name, usual, d.values, d.about)
	}
	const path = "../../../../docs/config.md"
	page := fmt.Sprintf(configPage, rows.String(), strings.Join(fixed, ", "))
	if *rewriteConfig {
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if text, err := os.ReadFile(path); err != nil || string(text) != page {
		t.Errorf("docs/config.md differs from the code (%v): run go generate ./node/server/...", err)
	}
}

// What CONFIG shows has a value, and what can be set is shown.
func TestParametersAreSettings(t *testing.T) {
	p := &Parameters{Settings: new(atomic.Pointer[fsm.Settings]), Users: acl.NewUsers, RedisAddr: "localhost:6379"}
	p.Settings.Store(new(fsm.Settings))
	for name := range parameters {
		value := p.Value(name)
		if form, err := fsm.ParseSetting(name, value); err == nil && form != value {
			t.Errorf("%s is %q, and reads as %q", name, value, form)
		}
	}
	if len(parameters) < 10 {
		t.Error("too few parameters")
	}
}
