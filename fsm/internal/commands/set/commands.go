package set

import "github.com/trivetdb/trivet/fsm/internal/exec"

// Commands has the handlers of this family.
var Commands = exec.Family{
	"SADD":        {Run: Add},
	"SREM":        {Run: srem},
	"SMEMBERS":    {Run: smembers},
	"SCARD":       {Run: scard},
	"SISMEMBER":   {Run: sisMember},
	"SMISMEMBER":  {Run: smisMember},
	"SPOP":        {Run: spop, Rewrite: asRemoval},
	"SRANDMEMBER": {Run: srandMember},
	"SMOVE":       {Run: smove},
	"SSCAN":       {Run: sscan},
	"SINTER":      {Run: answer(Intersect)},
	"SUNION":      {Run: answer(Union)},
	"SDIFF":       {Run: answer(Difference)},
	"SINTERSTORE": {Run: keep("sinterstore", Intersect)},
	"SUNIONSTORE": {Run: keep("sunionstore", Union)},
	"SDIFFSTORE":  {Run: keep("sdiffstore", Difference)},
	"SINTERCARD":  {Run: sinterCard},
}
