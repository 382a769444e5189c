package command

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// absentCommands are the commands of Redis 8.8 that trivet lacks, with what their error says. ACL
// rules may name them, so that rules from a Redis work unchanged while a typo is still an error. The
// rules are stored, so a denial takes effect if a later version adds the command.
var absentCommands = []struct {
	why   string
	names []string
}{
	{"trivet does not support arrays", strings.Fields(`arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems
		arlen armget armset arnext arop arring arscan arseek arset`)},
	{"trivet does not support vector sets", strings.Fields(`vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange
		vrem vsetattr vsim`)},
	{noModules, strings.Fields(`module|load module|loadex module|unload`)},
	{"trivet has one shard with all slots, and does not support resharding", strings.Fields(`cluster|addslots cluster|addslotsrange
		cluster|bumpepoch cluster|delslots cluster|delslotsrange cluster|flushslots cluster|migration cluster|set-config-epoch
		cluster|setslot cluster|syncslots restore-asking trimslots`)},
	{"trivet manages its nodes with Raft. Try RAFT HELP.", strings.Fields(`cluster|count-failure-reports cluster|failover
		cluster|forget cluster|meet cluster|replicate cluster|reset cluster|saveconfig`)},
	{"trivet does not support it; use DUMP and RESTORE", []string{"migrate"}},
	{"trivet does not count accesses to keys", strings.Fields(`hotkeys hotkeys|get hotkeys|help hotkeys|reset hotkeys|start hotkeys|stop`)},
	{"trivet does not support it", strings.Fields(`pfdebug pfselftest`)},
}

const noModules = "trivet does not support modules"

// absentModules are the prefixes of the commands of the modules that Redis bundles, as in json.set.
var absentModules = []string{"_ft", "bf", "cf", "cms", "ft", "json", "search", "tdigest", "timeseries", "topk", "ts"}

// IsAbsent reports whether a lower-case name is a command that only Redis has.
func IsAbsent(name string) bool { return whyAbsent(name) != "" }

// whyAbsent explains such a command, and returns "" for any other name.
func whyAbsent(name string) string {
	for _, group := range absentCommands {
		if slices.Contains(group.names, name) {
			return group.why
		}
	}
	if module, command, _ := strings.Cut(name, "."); command != "" && !strings.HasSuffix(name, "|") && slices.Contains(absentModules, module) {
		return noModules
	}
	return ""
}

var (
	errKeysArguments = resp.Err("ERR Invalid arguments specified for command")
	errKeysCommand   = resp.Err("ERR Invalid command specified")
	errKeysCount     = resp.Err("ERR Invalid number of arguments specified for command")
	errKeysNone      = resp.Err("ERR The command has no key arguments")
)

// ErrUnknown is the reply to a command that is in no row.
func ErrUnknown(args [][]byte) resp.Value {
	text := fmt.Sprintf("ERR unknown command '%s'", reply.Shown(args[0], reply.MaxShown))
	if why := whyAbsent(strings.ToLower(string(reply.Shown(args[0], reply.MaxShown)))); why != "" {
		return resp.Err(text + ": " + why)
	}
	if len(args) == 1 {
		return resp.Err(text)
	}
	var rest strings.Builder
	for _, arg := range args[1:] {
		if rest.Len() >= reply.MaxShown {
			break
		}
		fmt.Fprintf(&rest, "'%s' ", reply.Shown(arg, reply.MaxShown-rest.Len()))
	}
	return resp.Err(text + ", with args beginning with: " + rest.String())
}

// ErrUnknownSubcommand is the same for a subcommand.
func ErrUnknownSubcommand(container string, sub []byte) resp.Value {
	sub = reply.Shown(sub, reply.MaxShown)
	if why := whyAbsent(strings.ToLower(container + "|" + string(sub))); why != "" {
		return resp.Err(fmt.Sprintf("ERR unknown subcommand '%s': %s", sub, why))
	}
	return resp.Err(fmt.Sprintf("ERR unknown subcommand '%s'. Try %s HELP.", sub, container))
}

// ErrUnknownClassic is the same for a classic client.
func ErrUnknownClassic(name []byte) resp.Value {
	return resp.Err("Unrecognized command: " + string(bytes.ToUpper(reply.Shown(name, reply.MaxShown))))
}

// ErrArity is the reply to a wrong number of arguments.
func (r *Row) ErrArity() resp.Value {
	return resp.Err(fmt.Sprintf("ERR wrong number of arguments for '%s' command", r.FullName()))
}
