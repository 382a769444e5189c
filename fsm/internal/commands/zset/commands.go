package zset

import (
	"github.com/trivetdb/trivet/fsm/internal/commands/blocking"
	"github.com/trivetdb/trivet/fsm/internal/commands/rewrite"
	"github.com/trivetdb/trivet/fsm/internal/exec"
)

// Commands has the handlers of this family.
var Commands = exec.Family{
	"ZADD":             {Run: zadd},
	"ZINCRBY":          {Run: zincrby},
	"ZREM":             {Run: zrem},
	"ZCARD":            {Run: zcard},
	"ZSCORE":           {Run: zscore},
	"ZMSCORE":          {Run: zmscore},
	"ZRANK":            {Run: zrank},
	"ZREVRANK":         {Run: zrevrank},
	"ZCOUNT":           {Run: countRange(byScore)},
	"ZLEXCOUNT":        {Run: countRange(byLex)},
	"ZSCAN":            {Run: zscan},
	"ZRANDMEMBER":      {Run: zrandmember},
	"ZPOPMIN":          {Run: zpopmin},
	"ZPOPMAX":          {Run: zpopmax},
	"ZMPOP":            {Run: zmpop},
	"ZRANGE":           {Run: listRange(byRank, false)},
	"ZRANGESTORE":      {Run: zrangestore, Rewrite: rewrite.ValuesWith("ZRANGESTORE", "BYLEX")}, // its result is not defined if the scores differ
	"ZREVRANGE":        {Run: listRange(byRank, true)},
	"ZRANGEBYSCORE":    {Run: listRange(byScore, false)},
	"ZREVRANGEBYSCORE": {Run: listRange(byScore, true)},
	"ZRANGEBYLEX":      {Run: listRange(byLex, false)},
	"ZREVRANGEBYLEX":   {Run: listRange(byLex, true)},
	"ZREMRANGEBYRANK":  {Run: removeRange("zremrangebyrank", byRank)},
	"ZREMRANGEBYSCORE": {Run: removeRange("zremrangebyscore", byScore)},
	"ZREMRANGEBYLEX":   {Run: removeRange("zremrangebylex", byLex)},
	"ZUNION":           {Run: listCombined("zunion", true, (*combination).union)},
	"ZINTER":           {Run: listCombined("zinter", true, (*combination).inter)},
	"ZDIFF":            {Run: listCombined("zdiff", false, (*combination).diff)},
	"ZINTERCARD":       {Run: zintercard},
	"ZUNIONSTORE":      {Run: storeCombined("zunionstore", true, (*combination).union), Rewrite: rewrite.ValuesWith("ZUNIONSTORE", "COUNT")},
	"ZINTERSTORE":      {Run: storeCombined("zinterstore", true, (*combination).inter), Rewrite: rewrite.ValuesWith("ZINTERSTORE", "COUNT")},
	"ZDIFFSTORE":       {Run: storeCombined("zdiffstore", false, (*combination).diff)},
	"BZPOPMIN":         blocking.Pop(blocking.KeysThenTimeout(exec.WaitZSet), popMember(false), blocking.AsPop("ZPOPMIN")),
	"BZPOPMAX":         blocking.Pop(blocking.KeysThenTimeout(exec.WaitZSet), popMember(true), blocking.AsPop("ZPOPMAX")),
	"BZMPOP":           blocking.MultiPop("ZMPOP", zmpop, exec.WaitZSet, "MIN", "MAX"),
}
