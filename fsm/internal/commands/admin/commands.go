package admin

import (
	"github.com/trivetdb/trivet/fsm/internal/commands/rewrite"
	"github.com/trivetdb/trivet/fsm/internal/exec"
)

// Commands has the handlers of this family.
var Commands = exec.Family{
	"SETTINGS|SET":     {Run: settingsSet, Describe: describeSettings, Rewrite: asSettings},
	"SETTINGS|DISK":    {Run: settingsDisk},
	"SETTINGS|WORKERS": {Run: settingsWorkers},
	"SETTINGS|FULL":    {Run: settingsFull},
	"ACL|DELUSER":      {Run: delUser, Describe: describeDelUser, Rewrite: rewrite.Lossy(rewrite.Nothing)},
	"ACL|SETUSER":      {Run: setUser, Describe: describeSetUser, Rewrite: rewrite.Lossy(rewrite.Nothing)},
	"PUBLISH":          {Run: publish},
	"SPUBLISH":         {Run: publish},
	"TX|LEVEL":         {Run: txLevel},
}
