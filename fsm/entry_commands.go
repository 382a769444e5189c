package fsm

import "github.com/trivetdb/trivet/fsm/internal/exec"

// entryCommands has the code for the rows of package spec.
var entryCommands = exec.Family{
	"LOAD|BEGIN":  {Run: loadBegin},
	"LOAD|PART":   {Run: loadPart},
	"LOAD|END":    {Run: loadEnd, Describe: describeLoad},
	"LOAD|DROP":   {Run: loadDrop},
	"LARGE|BEGIN": {Run: largeBegin},
	"LARGE|PART":  {Run: largePart},
	"LARGE|RUN":   {Run: largeNested},
}
