package list

import (
	"github.com/trivetdb/trivet/fsm/internal/commands/blocking"
	"github.com/trivetdb/trivet/fsm/internal/exec"
)

// Commands has the handlers of this family.
var Commands = exec.Family{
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
	"BLPOP":      blocking.Pop(blocking.KeysThenTimeout(exec.WaitList), popElement(true), blocking.AsPop("LPOP")),
	"BRPOP":      blocking.Pop(blocking.KeysThenTimeout(exec.WaitList), popElement(false), blocking.AsPop("RPOP")),
	"BLMOVE":     blockingMove("LMOVE", parseBLMove, lmove),
	"BRPOPLPUSH": blockingMove("RPOPLPUSH", parseBRPopLPush, rpoplpush),
	"BLMPOP":     blocking.MultiPop("LMPOP", lmpop, exec.WaitList, "LEFT", "RIGHT"),
}
