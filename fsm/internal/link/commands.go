package link

import "github.com/trivetdb/trivet/fsm/internal/exec"

// Commands has the handlers of this family.
var Commands = exec.Family{
	"FEED|KEEP":   {Run: feedKeep},
	"FEED|OPEN":   {Run: feedOpen},
	"LINK|FOLLOW": {Run: linkFollow, Describe: describeLink},
	"LINK|END":    {Run: linkEnd, Describe: describeLink},
	"LINK|OPEN":   {Run: linkOpen},
	"LINK|STATUS": {Run: inSession(linkStatus)},
	"LINK|ACCEPT": {Run: inSession(linkAccept)},
	"LINK|CLEAR":  {Run: exec.Recorded(inSession(linkClear), exec.Deletion(exec.FullSync))},
	"LINK|LOAD":   {Run: inSession(linkLoad)},
	"LINK|AT":     {Run: inSession(linkAt)},
	"LINK|APPLY":  {Run: inSession(linkApply)},
}
