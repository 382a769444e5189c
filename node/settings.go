package node

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/server"
)

// Each setting of CONFIG SET has a flag. Some are declared in flags.go, with a field and a name of their own. This
// file declares the others, whose values are in Config.Settings.

// settingHelp has the help of those flags, by the names of their settings.
var settingHelp = map[string]string{
	"acllog-max-len":             "number of entries in this node's ACL LOG",
	"client-output-buffer-limit": `limits on the replies queued for one client, such as "pubsub 64mb 0 0"`,
	fsm.DatabaseCount:            "number of databases, up to 256; a cluster never goes back to fewer",
	fsm.DatabaseMemory:           `quotas of databases, such as "2=8mb 3=1gb"; at its quota, a database refuses producers or evicts its own keys`,
	fsm.DatabasePolicy:           `what databases do at their quotas, such as "2=allkeys-lrm": noeviction, volatile-ttl, volatile-lrm or allkeys-lrm`,
	"latency-monitor-threshold":  "milliseconds from which LATENCY records an event; 0 records none",
	"maxmemory-policy":           "noeviction, or volatile-ttl to delete keys with a time to live from any database when the cluster is full",
	"notify-keyspace-events":     "keyspace events to publish, in Redis's letters",
	fsm.SentinelName:             "name of the group for Sentinel clients, instead of mymaster",
	"slowlog-log-slower-than":    "microseconds from which SLOWLOG records a command; -1 records none",
	"slowlog-max-len":            "number of entries in this node's SLOWLOG",
	"stream-idmp-duration":       "seconds for which a new stream remembers idempotent IDs",
	"stream-idmp-maxsize":        "number of idempotent IDs that a new stream remembers for each producer",
	"timeout":                    "seconds after which an idle client is disconnected; 0 means never",
	"undelivered-pops":           "what happens to a job that did not reach its worker: return or drop, followed by exceptions",
	"work-limit":                 "steps that one request may take, followed by user:NAME=STEPS for users with another limit",
	"work-memory":                "memory that one request may take; 0 derives it from the nodes' memory",
}

// settingKinds has the Flag.Kind of those that have one.
var settingKinds = map[string]string{fsm.DatabaseMemory: "sizes", fsm.DatabasePolicy: "words", "work-memory": "size"}

// settingFlags returns the flags of the settings in settingHelp.
func (c *Config) settingFlags() (flags []Flag) {
	if c.Settings == nil {
		c.Settings = map[string]string{}
	}
	for _, setting := range fsm.SettingNames() {
		help, listed := settingHelp[setting]
		if !listed {
			continue
		}
		name, value := setting, SettingValue{c.Settings, setting}
		if setting == "timeout" {
			name = "idle-timeout" // other commands read TRIVET_TIMEOUT
		}
		flags = append(flags, Flag{
			Name: name, Setting: setting, Help: help + " " + describeDefault(server.DefaultSetting(setting)), Field: value, Default: "", Kind: settingKinds[setting],
			setDefault: func() {},
			check: func() []error {
				return faults(name, []string{value.String()}, []func(string) error{optional(validSetting(setting))})
			},
		})
	}
	return group("Settings that CONFIG SET overrides", flags...)
}

func describeDefault(value string) string {
	if value == "" {
		return "(default: none)"
	}
	return fmt.Sprintf("(default: %s)", value)
}

// A SettingValue is the Field of a flag whose value is in Config.Settings. It implements pflag.Value.
type SettingValue struct {
	settings map[string]string
	name     string
}

// String returns the value.
func (v SettingValue) String() string { return v.settings[v.name] }

// Type returns what the help calls the value.
func (SettingValue) Type() string { return "string" }

// Set changes the value. Config.Validate checks it.
func (v SettingValue) Set(text string) error {
	v.settings[v.name] = text
	return nil
}

// configured returns the settings that the flags give. The Config must be valid.
func (c *Config) configured() fsm.Configured {
	given := fsm.Configured{}
	for _, f := range c.Flags() {
		if f.Setting == "" {
			continue
		}
		text := f.text()
		if text == "" || text == fmt.Sprint(f.Default) || text == fsm.Unset && f.Setting != fsm.WorkerUsers {
			continue
		}
		given[f.Setting], _ = server.ParseSetting(f.Setting, text)
	}
	return given
}

// majorityAgrees reports whether most voters have this node's configured value for a setting, as far as it has heard.
func (n *Node) majorityAgrees(setting string) bool {
	voters, agreeing := peer.CountVoters(n.group.Members(), func(m peer.Member) bool {
		status, heard := n.links.peers.Last(m.ID)
		return m.ID == n.group.ID() || !heard.IsZero() && n.cfg.configuration.Agrees(status.Configuration, setting)
	})
	return 2*agreeing > voters
}
