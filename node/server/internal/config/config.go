// Package config has the parameters that CONFIG GET shows, and checks the arguments of CONFIG SET.
package config

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/server/internal/latency"
	"github.com/trivetdb/trivet/node/server/internal/netio"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

//go:generate go test -run TestConfigDocs -rewrite-config

// The defaults are Redis's, except for MaxReplies: there Redis has no limit.
const (
	DefaultACLMaxLen  = 128
	DefaultMaxClients = 10000
	MaxMessages       = 32 << 20                       // unread bytes of a subscriber or monitor
	MaxReplies        = fsm.MaxReply + netio.MaxUnread // of others: the largest reply behind those that may wait
)

// Parameters are the cluster's settings, and the node's own values where there is none.
type Parameters struct {
	Settings *atomic.Pointer[fsm.Settings]
	Backend  backend.Backend
	Users    func() *acl.Users

	ClientMemory int64
	RedisAddr    string
}

// A parameter is one that CONFIG GET shows. If package fsm can parse its value, it is a
// setting of the cluster: CONFIG SET sends it through the log, and it overrides the configuration
// of all nodes until it is set to "default". The others are there because Redis's tools ask
// for them; their values are true of this node, too.
//
// The function returns the value if none is set.
type parameter = func(*Parameters) string

var parameters = map[string]parameter{
	"acllog-max-len":             constant(strconv.Itoa(DefaultACLMaxLen)),
	"appendfsync":                constant("always"),
	"appendonly":                 constant("yes"),
	"client-output-buffer-limit": constant(fsm.BufferLimits(MaxReplies, MaxMessages)),
	fsm.DatabaseCount:            constant(strconv.Itoa(fsm.FirstDatabases)),
	fsm.DatabaseMemory:           constant(""),
	fsm.DatabasePolicy:           constant(""),
	"hash-max-listpack-entries":  constant("512"),
	"hash-max-listpack-value":    constant("64"),
	"hash-max-ziplist-entries":   constant("512"),
	"hash-max-ziplist-value":     constant("64"),
	"latency-monitor-threshold":  constant("0"),
	"list-max-listpack-size":     constant("-2"),
	"list-max-ziplist-size":      constant("-2"),
	"maxclients":                 constant(strconv.Itoa(DefaultMaxClients)),
	"maxmemory":                  constant("0"),
	"maxmemory-clients":          func(p *Parameters) string { return strconv.FormatInt(p.ClientMemory, 10) },
	"maxmemory-policy":           constant("noeviction"),
	"notify-keyspace-events":     constant(""),
	"port":                       func(p *Parameters) string { return backend.PortOf(p.RedisAddr) },
	"proto-max-bulk-len":         constant(strconv.Itoa(resp.DefaultLimits.Bulk)),
	"protected-mode":             constant("yes"),
	fsm.QueueLimits:              constant(""),
	"requirepass":                hiddenPassword,
	"save":                       constant(""),
	fsm.SentinelName:             constant(""),
	fsm.SentinelSaved:            constant(""),
	"set-max-intset-entries":     constant("512"),
	"set-max-listpack-entries":   constant("128"),
	"set-max-listpack-value":     constant("64"),
	"slowlog-log-slower-than":    constant(strconv.Itoa(latency.DefaultSlowerThan)),
	"slowlog-max-len":            constant(strconv.Itoa(latency.DefaultSlowMaxLen)),
	"stream-idmp-duration":       constant("100"),
	"stream-idmp-maxsize":        constant("100"),
	"stream-node-max-bytes":      constant("4096"),
	"stream-node-max-entries":    constant("100"),
	"timeout":                    constant("0"),
	"undelivered-pops":           constant("return"),
	"work-limit":                 constant(strconv.Itoa(fsm.DefaultWorkLimit)),
	fsm.WorkerUsers:              constant(""),
	"work-memory":                constant("0"),
	"zset-max-listpack-entries":  constant("128"),
	"zset-max-listpack-value":    constant("64"),
	"zset-max-ziplist-entries":   constant("128"),
	"zset-max-ziplist-value":     constant("64"),
}

// hiddenPassword shows whether the default user has a password, but not which.
func hiddenPassword(p *Parameters) string {
	if u := p.Users().Get(acl.Default); u != nil && !u.NoPass {
		return "(redacted)"
	}
	return ""
}

func constant(value string) parameter { return func(*Parameters) string { return value } }

// Value returns the value that applies now.
func (p *Parameters) Value(name string) string {
	if value, ok := p.Settings.Load().Get(name); ok {
		return value
	}
	return parameters[name](p)
}

// Default returns the value of a setting that nothing has given one, or "" if that depends on the node.
func Default(name string) string {
	if name == "maxmemory-clients" {
		return ""
	}
	return parameters[name](nil)
}

// Parse returns the canonical form of a value that is to replace the present one, of which it may keep parts.
func Parse(name, present, text string) (string, error) {
	if name == "client-output-buffer-limit" && text != fsm.Unset && len(strings.Fields(text)) > 0 {
		text = present + " " + text // classes that are not named keep their limits
	}
	return fsm.ParseSetting(name, text)
}

// Get answers CONFIG GET.
func (p *Parameters) Get(args [][]byte) resp.Value {
	found := map[string]string{} // name as shown -> parameter
	names := fsm.NewMatcher(cost.Limit)
	for _, arg := range args[2:] {
		pattern := strings.ToLower(string(arg))
		if parameters[pattern] != nil {
			found[string(arg)] = pattern // Redis repeats a plain name as it came
			continue
		}
		for name := range parameters {
			if names.Match(pattern, name) {
				found[name] = name
			}
		}
		if fail := names.Err(); fail.IsError() {
			return fail
		}
	}
	d := resp.Dict()
	for _, name := range slices.Sorted(maps.Keys(found)) {
		d.Elems = append(d.Elems, resp.Str(name), resp.Str(p.Value(found[name])))
	}
	return d
}

// Changes returns the arguments of SETTINGS|SET for the pairs of a CONFIG SET, and OK. If any pair is wrong, it
// returns only the error.
func (p *Parameters) Changes(ctx context.Context, pairs [][]byte) ([][]byte, resp.Value) {
	if len(pairs)%2 == 1 {
		return nil, reply.Syntax
	}
	if fail := settable(pairs); fail.IsError() {
		return nil, fail
	}
	changes := [][]byte{nil}
	for i := 0; i < len(pairs); i += 2 {
		name := strings.ToLower(string(pairs[i]))
		value, err := Parse(name, p.Value(name), string(pairs[i+1]))
		if err == nil {
			err = p.check(name, value)
		}
		switch {
		case err == nil && !backend.Reached(ctx, p.Backend, fsm.SettingLevel(name, value)):
			return nil, errConfigSet(pairs[i], fmt.Sprintf("this value needs cluster level %d: finish the upgrade first", fsm.SettingLevel(name, value)))
		case err == nil:
			changes = append(changes, []byte(name), []byte(value))
		case !errors.Is(err, fsm.ErrUnknownSetting):
			return nil, errConfigSet(pairs[i], err.Error())
		case string(pairs[i+1]) != p.Value(name):
			return nil, errConfigSet(pairs[i], "this setting cannot be changed in trivet")
		}
	}
	return changes, resp.OK
}

// settable returns the error for a name that cannot be set.
func settable(pairs [][]byte) resp.Value {
	seen := map[string]bool{}
	for i := 0; i < len(pairs); i += 2 {
		name := strings.ToLower(string(pairs[i]))
		switch {
		case name == "requirepass" && len(pairs[i+1]) > 0:
			return errConfigSet(pairs[i], "passwords are not part of the configuration: give each node the flag --password")
		case parameters[name] == nil:
			return errConfigUnknown(pairs[i])
		case seen[name]:
			return errConfigSet(pairs[i], "duplicate parameter")
		}
		seen[name] = true
	}
	return resp.Nil
}

func errConfigUnknown(name []byte) resp.Value {
	return resp.Err(fmt.Sprintf("ERR Unknown option or number of arguments for CONFIG SET - '%s'", reply.Shown(name, reply.MaxShown)))
}

func errConfigSet(name []byte, reason string) resp.Value {
	return resp.Err(fmt.Sprintf("ERR CONFIG SET failed (possibly related to argument '%s') - %s", reply.Shown(name, reply.MaxShown), reason))
}

// check returns why the cluster, as it is, cannot have a value that is well formed.
func (p *Parameters) check(name, value string) error {
	switch name {
	case fsm.WorkerUsers:
		return p.checkUsers(value)
	case fsm.DatabaseCount:
		present := p.Settings.Load().Databases()
		if n, _ := strconv.Atoi(value); n < present && value != fsm.Unset {
			return fmt.Errorf("the cluster has %d databases, and cannot go back to fewer; unused ones cost nothing", present)
		}
	}
	return nil
}

// checkUsers refuses a misspelled worker, who would count as a producer.
func (p *Parameters) checkUsers(names string) error {
	for name := range strings.FieldsSeq(names) {
		if p.Users().Get(name) == nil {
			return fmt.Errorf("there is no user %.80q; create it with ACL SETUSER first", name)
		}
	}
	return nil
}
