package queue

import (
	"github.com/trivetdb/trivet/fsm/internal/commands/blocking"
	"github.com/trivetdb/trivet/fsm/internal/commands/rewrite"
	"github.com/trivetdb/trivet/fsm/internal/exec"
)

// Commands has the handlers of this family.
var Commands = exec.Family{
	"QUEUE":        {Run: exec.NoSubcommand},
	"QUEUE|ADD":    {Run: queueAdd, Rewrite: rewrite.Lossy(rewrite.Nothing)},
	"QUEUE|TAKE":   {Run: blocking.Attempt(waitForJobs, takeJobs, blocking.NullArray), Rewrite: rewrite.Lossy(rewrite.Nothing), Wait: waitForJobs, Blocks: takeBlocks},
	"QUEUE|DONE":   {Run: queueDone, Rewrite: rewrite.Lossy(rewrite.Nothing)},
	"QUEUE|BACK":   {Run: queueBack, Rewrite: rewrite.Lossy(rewrite.Nothing)},
	"QUEUE|EXTEND": {Run: queueExtend, Rewrite: rewrite.Lossy(rewrite.Nothing)},
	"QUEUE|PAUSE":  {Run: queuePause, Describe: describePause("QUEUE PAUSE"), Rewrite: rewrite.Nothing},
	"QUEUE|RESUME": {Run: queueResume, Describe: describePause("QUEUE RESUME"), Rewrite: rewrite.Nothing},
	"QUEUE|PEEK":   {Run: queuePeek},
	"QUEUE|LIMIT":  {Run: queueLimit},
	"QUEUE|SCAN":   {Run: queueScan},
	"TX|JOBS":      {Run: txJobs},
}
