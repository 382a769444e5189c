package fsm

import "github.com/trivetdb/trivet/fsm/internal/exec"

// hashCommands has the code for the rows of package spec.
var hashCommands = exec.Family{
	"HSET":         {Run: hset},
	"HSETNX":       {Run: hsetNX, Rewrite: asFields(secondArgument)},
	"HMSET":        {Run: hset},
	"HGET":         {Run: hget},
	"HMGET":        {Run: hmget},
	"HGETALL":      {Run: hgetAll},
	"HKEYS":        {Run: hkeys},
	"HVALS":        {Run: hvals},
	"HDEL":         {Run: hdel},
	"HEXISTS":      {Run: hexists},
	"HLEN":         {Run: hlen},
	"HSTRLEN":      {Run: hstrlen},
	"HINCRBY":      {Run: hincrBy, Rewrite: asFields(secondArgument)},
	"HINCRBYFLOAT": {Run: hincrByFloat, Rewrite: asFields(secondArgument)},
	"HSCAN":        {Run: hscan},
	"HRANDFIELD":   {Run: hrandField},
	"HEXPIRE":      {Run: hexpire, Rewrite: asFields(fieldsOfHExpire)},
	"HPEXPIRE":     {Run: hexpire, Rewrite: asFields(fieldsOfHExpire)},
	"HEXPIREAT":    {Run: hexpire, Rewrite: asFields(fieldsOfHExpire)},
	"HPEXPIREAT":   {Run: hexpire, Rewrite: asFields(fieldsOfHExpire)},
	"HTTL":         {Run: httl},
	"HPTTL":        {Run: hpttl},
	"HEXPIRETIME":  {Run: hexpireTime},
	"HPEXPIRETIME": {Run: hpexpireTime},
	"HPERSIST":     {Run: hpersist, Rewrite: asFields(listedFields)},
	"HGETEX":       {Run: hgetEX, Rewrite: asFields(fieldsOfHGetEX)},
	"HSETEX":       {Run: hsetEX, Rewrite: asFields(fieldsOfHSetEX)},
	"HGETDEL":      {Run: hgetDel, Rewrite: asFields(listedFields)},
}
