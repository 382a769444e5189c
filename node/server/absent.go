package server

import (
	"slices"
	"strings"
)

// absentCommands are the commands of Redis 8.8 that trivet lacks. ACL rules may name them, so
// that rules from a Redis work unchanged while a typo is still an error. The rules are stored, so
// a denial takes effect if a later version adds the command.
var absentCommands = strings.Fields(`
	arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset
	arnext arop arring arscan arseek arset
	cluster|addslots cluster|addslotsrange cluster|bumpepoch cluster|count-failure-reports
	cluster|delslots cluster|delslotsrange cluster|failover cluster|flushslots cluster|forget
	cluster|meet cluster|migration cluster|replicate cluster|reset cluster|saveconfig
	cluster|set-config-epoch cluster|setslot cluster|syncslots
	hotkeys hotkeys|get hotkeys|help hotkeys|reset hotkeys|start hotkeys|stop
	migrate module|load module|loadex module|unload pfdebug pfselftest psync replconf replicaof
	restore-asking slaveof sync trimslots xidmprecord
	vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim
`)

// absentModules are the prefixes of the commands of the modules that Redis bundles, as in json.set.
var absentModules = []string{"_ft", "bf", "cf", "cms", "ft", "json", "search", "tdigest", "timeseries", "topk", "ts"}

// isAbsent reports whether a lower-case name is a command that only Redis has.
func isAbsent(name string) bool {
	module, command, _ := strings.Cut(name, ".")
	return slices.Contains(absentCommands, name) || command != "" && !strings.HasSuffix(name, "|") && slices.Contains(absentModules, module)
}
