package stream

import (
	"github.com/trivetdb/trivet/fsm/internal/commands/rewrite"
	"github.com/trivetdb/trivet/fsm/internal/exec"
)

// Commands has the handlers of this family.
var Commands = exec.Family{
	"XADD":                  {Run: xadd, Rewrite: rewrite.Nothing},
	"XLEN":                  {Run: xlen},
	"XRANGE":                {Run: xrange},
	"XREVRANGE":             {Run: xrange},
	"XDEL":                  {Run: xdel},
	"XTRIM":                 {Run: xtrim, Rewrite: rewrite.Nothing},
	"XSETID":                {Run: xsetid},
	"XCFGSET":               {Run: xcfgset, Rewrite: rewrite.Lossy(asAttempt("XCFGSET"))},
	"XIDMPRECORD":           {Run: xidmpRecord, Rewrite: rewrite.Lossy(asAttempt("XIDMPRECORD"))},
	"XREAD":                 {Run: xread, Wait: waitForEntries, Blocks: readBlocks},
	"XREADGROUP":            {Run: xreadGroup, Rewrite: rewrite.Lossy(asDeliveries), Wait: waitForEntries, Blocks: readBlocks},
	"TX|LAST":               {Run: txLast},
	"XGROUP":                {Run: exec.NoSubcommand},
	"XGROUP|CREATE":         {Run: xgroupCreate},
	"XGROUP|SETID":          {Run: xgroupSetID},
	"XGROUP|DESTROY":        {Run: xgroupDestroy},
	"XGROUP|CREATECONSUMER": {Run: xgroupCreateConsumer, Rewrite: rewrite.Lossy(asNewConsumer)},
	"XGROUP|DELCONSUMER":    {Run: xgroupDelConsumer},
	"XGROUP|HELP":           {Run: help(xgroupHelpText)},
	"XACK":                  {Run: xack},
	"XPENDING":              {Run: xpending},
	"XCLAIM":                {Run: xclaim, Rewrite: rewrite.Lossy(asClaims)},
	"XAUTOCLAIM":            {Run: xautoClaim, Rewrite: rewrite.Lossy(asAutoClaims)},
	"XDELEX":                {Run: xdelex, Rewrite: rewrite.Lossy(asDeletions)},
	"XACKDEL":               {Run: xackdel, Rewrite: rewrite.Lossy(asAckedDeletions)},
	"XNACK":                 {Run: xnack, Rewrite: rewrite.Lossy(asReleases)},
	"XINFO":                 {Run: exec.NoSubcommand},
	"XINFO|STREAM":          {Run: xinfoStream},
	"XINFO|GROUPS":          {Run: xinfoGroups},
	"XINFO|CONSUMERS":       {Run: xinfoConsumers},
	"XINFO|HELP":            {Run: help(xinfoHelpText)},
}
