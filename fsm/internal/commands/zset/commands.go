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
	"ZCOUNT":           {Run: zcount},
	"ZLEXCOUNT":        {Run: zlexcount},
	"ZSCAN":            {Run: zscan},
	"ZRANDMEMBER":      {Run: zrandmember},
	"ZPOPMIN":          {Run: zpopmin},
	"ZPOPMAX":          {Run: zpopmax},
	"ZMPOP":            {Run: zmpop},
	"ZRANGE":           {Run: zrange},
	"ZRANGESTORE":      {Run: zrangestore, Rewrite: rewrite.ValuesWith("ZRANGESTORE", "BYLEX")}, // its result is not defined if the scores differ
	"ZREVRANGE":        {Run: zrevrange},
	"ZRANGEBYSCORE":    {Run: zrangebyscore},
	"ZREVRANGEBYSCORE": {Run: zrevrangebyscore},
	"ZRANGEBYLEX":      {Run: zrangebylex},
	"ZREVRANGEBYLEX":   {Run: zrevrangebylex},
	"ZREMRANGEBYRANK":  {Run: zremrangebyrank},
	"ZREMRANGEBYSCORE": {Run: zremrangebyscore},
	"ZREMRANGEBYLEX":   {Run: zremrangebylex},
	"ZUNION":           {Run: zunion},
	"ZINTER":           {Run: zinter},
	"ZDIFF":            {Run: zdiff},
	"ZINTERCARD":       {Run: zintercard},
	"ZUNIONSTORE":      {Run: zunionstore, Rewrite: rewrite.ValuesWith("ZUNIONSTORE", "COUNT")},
	"ZINTERSTORE":      {Run: zinterstore, Rewrite: rewrite.ValuesWith("ZINTERSTORE", "COUNT")},
	"ZDIFFSTORE":       {Run: zdiffstore},
	"BZPOPMIN":         blocking.Pop(blocking.KeysThenTimeout(exec.WaitZSet), popMember(false), blocking.AsPop("ZPOPMIN")),
	"BZPOPMAX":         blocking.Pop(blocking.KeysThenTimeout(exec.WaitZSet), popMember(true), blocking.AsPop("ZPOPMAX")),
	"BZMPOP":           blocking.MultiPop("ZMPOP", zmpop, exec.WaitZSet, "MIN", "MAX"),
}
