package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/resp"
)

var configCode = code{
	"CONFIG|GET":       upToDate(configGet),
	"CONFIG|RESETSTAT": afterWrites(configResetStat),
	"CONFIG|REWRITE":   configRewrite,
	"CONFIG|SET":       configSet,
}

// A parameter is one that CONFIG GET shows. If package fsm can parse its value, it is a
// setting of the cluster: CONFIG SET sends it through the log, and it overrides the flags
// of all nodes until it is set to "default". The others are there because Redis's tools ask
// for them; their values are true of this node, too.
type parameter struct {
	value  func(*Server) string // the value if none is set
	always bool                 // immutable, as in Redis
}

var parameters = map[string]parameter{
	"acllog-max-len":             {constant(strconv.Itoa(defaultACLMaxLen)), false},
	"appendfsync":                {constant("always"), false},
	"appendonly":                 {constant("yes"), false},
	"client-output-buffer-limit": {constant(fsm.BufferLimits(maxReplies, maxUnsent)), false},
	"databases":                  {constant(strconv.Itoa(fsm.Databases)), true},
	"hash-max-listpack-entries":  {constant("512"), false},
	"hash-max-listpack-value":    {constant("64"), false},
	"hash-max-ziplist-entries":   {constant("512"), false},
	"hash-max-ziplist-value":     {constant("64"), false},
	"latency-monitor-threshold":  {constant("0"), false},
	"list-max-listpack-size":     {constant("-2"), false},
	"list-max-ziplist-size":      {constant("-2"), false},
	"maxclients":                 {func(s *Server) string { return strconv.Itoa(s.opts.MaxClients) }, false},
	"maxmemory":                  {func(s *Server) string { return strconv.FormatUint(s.settings.Load().MaxMemory(), 10) }, false},
	"maxmemory-clients":          {func(s *Server) string { return strconv.FormatInt(s.opts.ClientMemory, 10) }, false},
	"maxmemory-policy":           {constant("noeviction"), false},
	"notify-keyspace-events":     {constant(""), false},
	"port":                       {func(s *Server) string { return backend.PortOf(s.opts.RedisAddr) }, false},
	"proto-max-bulk-len":         {constant(strconv.Itoa(resp.DefaultLimits.Bulk)), false},
	"protected-mode":             {func(s *Server) string { return yesOrNo(s.protectedMode()) }, false},
	fsm.QueueLimits:              {func(s *Server) string { return fsm.FormatQueueLimits(fsm.QueueLimitsOf(s.settings.Load())) }, false},
	"requirepass":                {hiddenPassword, false},
	"save":                       {constant(""), false},
	fsm.SentinelName:             {constant(""), false},
	fsm.SentinelSaved:            {constant(""), false},
	"set-max-intset-entries":     {constant("512"), false},
	"set-max-listpack-entries":   {constant("128"), false},
	"set-max-listpack-value":     {constant("64"), false},
	"slowlog-log-slower-than":    {constant("10000"), false},
	"slowlog-max-len":            {constant("128"), false},
	"stream-idmp-duration":       {constant("100"), false},
	"stream-idmp-maxsize":        {constant("100"), false},
	"stream-node-max-bytes":      {constant("4096"), false},
	"stream-node-max-entries":    {constant("100"), false},
	"timeout":                    {constant("0"), false},
	"undelivered-pops":           {constant("return"), false},
	"work-limit":                 {constant(strconv.Itoa(fsm.DefaultWorkLimit)), false},
	"work-memory":                {constant("0"), false},
	"zset-max-listpack-entries":  {constant("128"), false},
	"zset-max-listpack-value":    {constant("64"), false},
	"zset-max-ziplist-entries":   {constant("128"), false},
	"zset-max-ziplist-value":     {constant("64"), false},
}

// hiddenPassword shows whether the default user has a password, but not which.
func hiddenPassword(s *Server) string {
	if u := s.users.get().Get(acl.Default); u != nil && !u.NoPass {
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

func constant(value string) func(*Server) string { return func(*Server) string { return value } }

// parameter returns the value that applies now.
func (s *Server) parameter(name string) string {
	if value, ok := s.settings.Load().Get(name); ok && name != fsm.QueueLimits { // which adds to its flag
		return value
	}
	return parameters[name].value(s)
}

func configGet(s *session, args [][]byte) resp.Value {
	found := map[string]string{} // name as shown -> parameter
	names := fsm.NewMatcher(cost.Limit)
	for _, arg := range args[2:] {
		pattern := strings.ToLower(string(arg))
		if parameters[pattern].value != nil {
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
		d.Elems = append(d.Elems, resp.Str(name), resp.Str(s.srv.parameter(found[name])))
	}
	return d
}

// configResetStat resets the counts of this node alone.
func configResetStat(s *session, _ [][]byte) resp.Value {
	status := s.srv.opts.Backend.Status()
	s.srv.counts.Reset()
	s.srv.counts.ExpiredKeys.Set(status.ExpiredKeys)
	s.srv.counts.ExpiredFields.Set(status.ExpiredFields)
	s.srv.counts.EvictedKeys.Set(status.EvictedKeys)
	return resp.OK
}

// configRewrite has nothing to do: what CONFIG SET changes is in the replicated state.
func configRewrite(*session, [][]byte) resp.Value { return resp.OK }

// configSet sets all parameters or none. A follower forwards it even if it redirects other
// writes, since it is about all nodes.
func configSet(s *session, args [][]byte) resp.Value {
	pairs := args[2:]
	if len(pairs)%2 == 1 {
		return errSyntax
	}
	if fail := settable(pairs); fail.IsError() {
		return fail
	}
	changes := [][]byte{nil}
	for i := 0; i < len(pairs); i += 2 {
		name, text := strings.ToLower(string(pairs[i])), string(pairs[i+1])
		if name == "client-output-buffer-limit" && text != fsm.Unset && len(strings.Fields(text)) > 0 {
			text = s.srv.parameter(name) + " " + text // classes that are not named keep their limits
		}
		value, err := fsm.ParseSetting(name, text)
		switch {
		case err == nil && !backend.Reached(s.Ctx, s.srv.opts.Backend, fsm.SettingLevel(name, value)):
			return errConfigSet(pairs[i], fmt.Sprintf("this value needs cluster level %d: finish the upgrade first", fsm.SettingLevel(name, value)))
		case err == nil:
			changes = append(changes, []byte(name), []byte(value))
		case !errors.Is(err, fsm.ErrUnknownSetting):
			return errConfigSet(pairs[i], err.Error())
		case string(pairs[i+1]) != s.srv.parameter(name):
			return errConfigSet(pairs[i], "this setting cannot be changed in trivet")
		}
	}
	v := resp.OK
	if len(changes) > 1 {
		v, s.call.fault = s.applySettings(changes)
	}
	return v
}

// settable returns the error for a name that cannot be set.
func settable(pairs [][]byte) resp.Value {
	seen := map[string]bool{}
	for i := 0; i < len(pairs); i += 2 {
		name := strings.ToLower(string(pairs[i]))
		p := parameters[name]
		switch {
		case name == "requirepass" && len(pairs[i+1]) > 0:
			return errConfigSet(pairs[i], "passwords are not part of the configuration: give each node the flag --password")
		case p.value == nil:
			return errConfigUnknown(pairs[i])
		case p.always:
			return errConfigSet(pairs[i], "can't set immutable config")
		case seen[name]:
			return errConfigSet(pairs[i], "duplicate parameter")
		}
		seen[name] = true
	}
	return resp.Nil
}

// The rows of package fsm that settings need.
var (
	setSettings = fsm.Lookup("SETTINGS|SET")
	memoryFull  = fsm.Lookup("SETTINGS|FULL")
)

// applySettings sends settings through the log, and waits until this node has applied them.
// So a CONFIG GET that follows on this node shows them.
func (s *session) applySettings(args [][]byte) (resp.Value, error) {
	var group fsm.Group
	group.Add(setSettings, args, nil)
	replies, index, err := s.srv.opts.Backend.Write(s.Ctx, s.Who.DB, &group)
	switch {
	case errors.Is(err, ErrNoLeader):
		return resp.OK, err
	case err != nil:
		return resp.OK, errors.Join(ErrUnknown, err)
	}
	s.writes.acked = max(s.writes.acked, index)
	s.srv.full(s.Ctx) // returns once this node has applied the entry
	return replies[0], nil
}

// full reports whether the data has outgrown maxmemory, as far as this node knows. Whether
// a command is refused is decided where it is applied.
func (s *Server) full(ctx context.Context) bool {
	v, err := s.opts.Backend.Read(ctx, fsm.Request{Command: memoryFull, Args: [][]byte{nil}}, false)
	return err == nil && v.Int == 1
}

// limited reports whether maxmemory is set.
func (s *Server) limited() bool { return s.settings.Load().MaxMemory() > 0 }
