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
	"SINTER":      {Run: sinter},
	"SUNION":      {Run: sunion},
	"SDIFF":       {Run: sdiff},
	"SINTERSTORE": {Run: sinterStore},
	"SUNIONSTORE": {Run: sunionStore},
	"SDIFFSTORE":  {Run: sdiffStore},
	"SINTERCARD":  {Run: sinterCard},
}
