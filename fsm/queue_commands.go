package fsm

import "github.com/trivetdb/trivet/fsm/internal/exec"

// queueCommands has the code for the rows of package spec.
var queueCommands = exec.Family{
	"QUEUE":        {Run: exec.NoSubcommand},
	"QUEUE|ADD":    {Run: queueAdd, Rewrite: lossy(recordedAlready)},
	"QUEUE|TAKE":   {Run: attempt(waitForJobs, takeJobs, nullArray), Rewrite: lossy(recordedAlready), Wait: waitForJobs, Blocks: takeBlocks},
	"QUEUE|DONE":   {Run: queueDone, Rewrite: lossy(recordedAlready)},
	"QUEUE|BACK":   {Run: queueBack, Rewrite: lossy(recordedAlready)},
	"QUEUE|EXTEND": {Run: queueExtend, Rewrite: lossy(recordedAlready)},
	"QUEUE|PEEK":   {Run: queuePeek},
	"QUEUE|SCAN":   {Run: queueScan},
	"TX|JOBS":      {Run: txJobs},
}
