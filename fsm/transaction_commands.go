package fsm

import "github.com/trivetdb/trivet/fsm/internal/exec"

// transactionCommands has the code for the rows of package spec.
var transactionCommands = exec.Family{
	"TX|WATCH":       {Run: txWatch},
	"TX|SELECT":      {Run: txSelect},
	"TX|ADMIT":       {Run: txAdmit},
	"TX|REVISION":    {Run: txRevision},
	"TX|POP":         {Run: txPop},
	"TX|DELIVERED":   {Run: txDelivered},
	"TX|UNDELIVERED": {Run: txUndelivered},
	"TX|LOST":        {Run: txLost},
	"TX|WOKEN":       {Run: txWoken},
}
