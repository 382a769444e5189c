package keys

import (
	"github.com/trivetdb/trivet/fsm/internal/commands/rewrite"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/resp"
)

// Commands has the handlers of this family.
var Commands = exec.Family{
	"DEL":             {Run: Del},
	"DELETE":          {Run: Del, Rewrite: rewrite.As("DEL")},
	"UNLINK":          {Run: Del},
	"EXISTS":          {Run: Exists},
	"TOUCH":           {Run: Exists},
	"TYPE":            {Run: typeOf},
	"EXPIRE":          {Run: expire, Rewrite: rewrite.Deadline},
	"PEXPIRE":         {Run: expire, Rewrite: rewrite.Deadline},
	"EXPIREAT":        {Run: expire, Rewrite: rewrite.Deadline},
	"PEXPIREAT":       {Run: expire, Rewrite: rewrite.Deadline},
	"TTL":             {Run: ttl},
	"PTTL":            {Run: pttl},
	"EXPIRETIME":      {Run: expireTime},
	"PEXPIRETIME":     {Run: pexpireTime},
	"PERSIST":         {Run: persist},
	"RENAME":          {Run: rename},
	"RENAMENX":        {Run: renameNX},
	"COPY":            {Run: copyKey},
	"KEYS":            {Run: matchKeys},
	"SCAN":            {Run: scan},
	"RANDOMKEY":       {Run: randomKey},
	"OBJECT":          {Run: exec.NoSubcommand},
	"OBJECT|ENCODING": {Run: objectEncoding},
	"OBJECT|REFCOUNT": {Run: ifExists(resp.Int(1))},
	"OBJECT|IDLETIME": {Run: ifExists(resp.Int(0))},
	"OBJECT|FREQ":     {Run: ifExists(errNoFreq)},
	"OBJECT|HELP":     {Run: objectHelp},
	"MEMORY":          {Run: exec.NoSubcommand},
	"MEMORY|USAGE":    {Run: memoryUsage},
	"DUMP":            {Run: dump},
	"RESTORE":         {Run: restore, Rewrite: rewrite.Lossy(rewrite.Values)},
	"DBSIZE":          {Run: DBSize},
	"FLUSHDB":         {Run: flushDB, Describe: exec.DescribeFlushDB},
	"FLUSH":           {Run: flushDB, Describe: exec.DescribeFlushDB, Rewrite: rewrite.As("FLUSHDB")},
	"FLUSHALL":        {Run: FlushAll, Describe: exec.Deletion("FLUSHALL")},
	"MOVE":            {Run: moveKey},
	"SWAPDB":          {Run: swapDB, Describe: describeSwap},
	"SORT":            {Run: sortKey, Rewrite: rewrite.Lossy(rewrite.Values)},
	"SORT_RO":         {Run: sortKey},
	"SLOT|COUNT":      {Run: slotCount},
	"SLOT|COUNTS":     {Run: slotCounts},
	"SLOT|KEYS":       {Run: slotKeys},
}
