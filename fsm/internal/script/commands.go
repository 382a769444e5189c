package script

import "github.com/trivetdb/trivet/fsm/internal/exec"

// Commands has the handlers of this family.
var Commands = exec.Family{
	"TX|AS":            {Run: txAs},
	"EVAL":             {Run: eval},
	"EVALSHA":          {Run: evalSHA},
	"EVAL_RO":          {Run: evalReadOnly},
	"EVALSHA_RO":       {Run: evalSHAReadOnly},
	"SCRIPT|LOAD":      {Run: scriptLoad},
	"SCRIPT|EXISTS":    {Run: scriptExists},
	"SCRIPT|FLUSH":     {Run: scriptFlush},
	"SCRIPT|SHOW":      {Run: scriptShow},
	"SCRIPT|READS":     {Run: scriptReads},
	"SCRIPT|KEEP":      {Run: scriptKeep},
	"FCALL":            {Run: fcall},
	"FCALL_RO":         {Run: fcallReadOnly},
	"FUNCTION|DELETE":  {Run: functionDelete},
	"FUNCTION|DUMP":    {Run: functionDump},
	"FUNCTION|FLUSH":   {Run: functionFlush, Describe: exec.Deletion("FUNCTION FLUSH")},
	"FUNCTION|LIST":    {Run: functionList},
	"FUNCTION|LOAD":    {Run: functionLoad},
	"FUNCTION|RESTORE": {Run: functionRestore, Describe: exec.Deletion("FUNCTION RESTORE"), Rewrite: asLibraries}, // its payload may be too new
	"FUNCTION|COUNTS":  {Run: functionCounts},
}
