package fsm

import "github.com/trivetdb/trivet/fsm/internal/exec"

// listCommands has the code for the rows of package spec.
var listCommands = exec.Family{
	"LPUSH":      {Run: push},
	"RPUSH":      {Run: push},
	"LPUSHX":     {Run: pushExisting},
	"RPUSHX":     {Run: pushExisting},
	"LPOP":       {Run: pop},
	"RPOP":       {Run: pop},
	"LLEN":       {Run: llen},
	"LRANGE":     {Run: lrange},
	"LINDEX":     {Run: lindex},
	"LSET":       {Run: lset},
	"LREM":       {Run: lrem},
	"LTRIM":      {Run: ltrim},
	"LINSERT":    {Run: linsert},
	"LPOS":       {Run: lpos},
	"RPOPLPUSH":  {Run: rpoplpush},
	"LMOVE":      {Run: lmove},
	"LMPOP":      {Run: lmpop},
	"BLPOP":      blockingPop(keysThenTimeout(exec.WaitList), popElement(true), asPopOfKey("LPOP")),
	"BRPOP":      blockingPop(keysThenTimeout(exec.WaitList), popElement(false), asPopOfKey("RPOP")),
	"BLMOVE":     blockingMove("LMOVE", parseBLMove, lmove),
	"BRPOPLPUSH": blockingMove("RPOPLPUSH", parseBRPopLPush, rpoplpush),
	"BLMPOP":     blockingMultiPop("LMPOP", lmpop, exec.WaitList, "LEFT", "RIGHT"),
}
