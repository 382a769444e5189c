package fsm

import "github.com/trivetdb/trivet/fsm/internal/exec"

// streamCommands has the code for the rows of package spec.
var streamCommands = exec.Family{
	"XADD":                  {Run: xadd, Rewrite: recordedAlready},
	"XLEN":                  {Run: xlen},
	"XRANGE":                {Run: xrange},
	"XREVRANGE":             {Run: xrange},
	"XDEL":                  {Run: xdel},
	"XTRIM":                 {Run: xtrim, Rewrite: recordedAlready},
	"XSETID":                {Run: xsetid},
	"XCFGSET":               {Run: xcfgset, Rewrite: lossy(asAttempt("XCFGSET"))},
	"XIDMPRECORD":           {Run: xidmpRecord, Rewrite: lossy(asAttempt("XIDMPRECORD"))},
	"XREAD":                 {Run: xread, Wait: waitForEntries, Blocks: readBlocks},
	"XREADGROUP":            {Run: xreadGroup, Rewrite: lossy(asDeliveries), Wait: waitForEntries, Blocks: readBlocks},
	"TX|LAST":               {Run: txLast},
	"XGROUP":                {Run: exec.NoSubcommand},
	"XGROUP|CREATE":         {Run: xgroupCreate},
	"XGROUP|SETID":          {Run: xgroupSetID},
	"XGROUP|DESTROY":        {Run: xgroupDestroy},
	"XGROUP|CREATECONSUMER": {Run: xgroupCreateConsumer, Rewrite: lossy(asNewConsumer)},
	"XGROUP|DELCONSUMER":    {Run: xgroupDelConsumer},
	"XGROUP|HELP":           {Run: help(xgroupHelpText)},
	"XACK":                  {Run: xack},
	"XPENDING":              {Run: xpending},
	"XCLAIM":                {Run: xclaim, Rewrite: lossy(asClaims)},
	"XAUTOCLAIM":            {Run: xautoClaim, Rewrite: lossy(asAutoClaims)},
	"XDELEX":                {Run: xdelex, Rewrite: lossy(asDeletions)},
	"XACKDEL":               {Run: xackdel, Rewrite: lossy(asAckedDeletions)},
	"XNACK":                 {Run: xnack, Rewrite: lossy(asReleases)},
	"XINFO":                 {Run: exec.NoSubcommand},
	"XINFO|STREAM":          {Run: xinfoStream},
	"XINFO|GROUPS":          {Run: xinfoGroups},
	"XINFO|CONSUMERS":       {Run: xinfoConsumers},
	"XINFO|HELP":            {Run: help(xinfoHelpText)},
}
