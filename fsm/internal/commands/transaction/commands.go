package transaction

import "github.com/trivetdb/trivet/fsm/internal/exec"

// Commands has the handlers of this family.
var Commands = exec.Family{
	"TX|WATCH":         {Run: txWatch},
	"TX|SELECT":        {Run: txSelect},
	"TX|ADMIT":         {Run: txAdmit},
	"TX|REVISION":      {Run: txRevision},
	"TX|POP":           {Run: txPop},
	"TX|DELIVERED":     {Run: txDelivered},
	"TX|DELIVEREDRUNS": {Run: txDeliveredRuns},
	"TX|UNDELIVERED":   {Run: txUndelivered},
	"TX|BROKEOFF":      {Run: txBrokeOff},
	"TX|LOST":          {Run: txLost},
	"TX|ATOMIC":        {Run: misplaced},
	"TX|WAIT":          {Run: misplaced},
	"TX|UNWAIT":        {Run: txUnwait},
	"TX|DISMISS":       {Run: txDismiss},
	"TX|WOKEN":         {Run: txWoken},
}
