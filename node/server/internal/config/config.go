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
	DefaultACLMaxLen = 128
	MaxMessages      = 32 << 20                       // unread bytes of a subscriber or monitor
	MaxReplies       = fsm.MaxReply + netio.MaxUnread // of others: the largest reply behind those that may wait
)

// Parameters are the cluster's settings, and the node's own values where there is none.
type Parameters struct {
	Settings *atomic.Pointer[fsm.Settings]
	Backend  backend.Backend
	Users    func() *acl.Users

	MaxClients   int
	ClientMemory int64
	RedisAddr    string
	Unprotected  bool
	WorkerUsers  string
}

// A parameter is one that CONFIG GET shows. If package fsm can parse its value, it is a
// setting of the cluster: CONFIG SET sends it through the log, and it overrides the flags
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
	"databases":                  constant(strconv.Itoa(fsm.Databases)),
	"hash-max-listpack-entries":  constant("512"),
	"hash-max-listpack-value":    constant("64"),
	"hash-max-ziplist-entries":   constant("512"),
	"hash-max-ziplist-value":     constant("64"),
	"latency-monitor-threshold":  constant("0"),
	"list-max-listpack-size":     constant("-2"),
	"list-max-ziplist-size":      constant("-2"),
	"maxclients":                 func(p *Parameters) string { return strconv.Itoa(p.MaxClients) },
	"maxmemory":                  func(p *Parameters) string { return strconv.FormatUint(p.Settings.Load().MaxMemory(), 10) },
	"maxmemory-clients":          func(p *Parameters) string { return strconv.FormatInt(p.ClientMemory, 10) },
	"maxmemory-policy":           constant("noeviction"),
	"notify-keyspace-events":     constant(""),
	"port":                       func(p *Parameters) string { return backend.PortOf(p.RedisAddr) },
	"proto-max-bulk-len":         constant(strconv.Itoa(resp.DefaultLimits.Bulk)),
	"protected-mode":             func(p *Parameters) string { return yesOrNo(!p.Unprotected) },
	fsm.QueueLimits:              func(p *Parameters) string { return fsm.FormatQueueLimits(p.Settings.Load().QueueLimits()) },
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
	fsm.WorkerUsers:              func(p *Parameters) string { return p.WorkerUsers },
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

func yesOrNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}

func constant(value string) parameter { return func(*Parameters) string { return value } }

// Value returns the value that applies now.
func (p *Parameters) Value(name string) string {
	if value, ok := p.Settings.Load().Get(name); ok && name != fsm.QueueLimits { // which adds to its flag
		return value
	}
	return parameters[name](p)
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
		name, text := strings.ToLower(string(pairs[i])), string(pairs[i+1])
		if name == "client-output-buffer-limit" && text != fsm.Unset && len(strings.Fields(text)) > 0 {
			text = p.Value(name) + " " + text // classes that are not named keep their limits
		}
		value, err := fsm.ParseSetting(name, text)
		if err == nil && name == fsm.WorkerUsers {
			err = p.checkUsers(value)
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
		case name == "databases":
			return errConfigSet(pairs[i], "can't set immutable config")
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

// checkUsers refuses a misspelled worker, who would count as a producer.
func (p *Parameters) checkUsers(names string) error {
	for name := range strings.FieldsSeq(names) {
		if p.Users().Get(name) == nil {
			return fmt.Errorf("there is no user %.80q; create it with ACL SETUSER first", name)
		}
	}
	return nil
}
