package command

import (
	"slices"
	"strings"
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
