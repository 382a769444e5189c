package hash

import "github.com/trivetdb/trivet/fsm/internal/exec"

// Commands has the handlers of this family.
var Commands = exec.Family{
	"HSET":         {Run: hset},
	"HSETNX":       {Run: hsetNX, Rewrite: AsFields(SecondArgument)},
	"HMSET":        {Run: hset},
	"HGET":         {Run: hget},
	"HMGET":        {Run: hmget},
	"HGETALL":      {Run: hgetAll},
	"HKEYS":        {Run: listAll(true)},
	"HVALS":        {Run: listAll(false)},
	"HDEL":         {Run: hdel},
	"HEXISTS":      {Run: hexists},
	"HLEN":         {Run: hlen},
	"HSTRLEN":      {Run: hstrlen},
	"HINCRBY":      {Run: hincrBy, Rewrite: AsFields(SecondArgument)},
	"HINCRBYFLOAT": {Run: hincrByFloat, Rewrite: AsFields(SecondArgument)},
	"HSCAN":        {Run: hscan},
	"HRANDFIELD":   {Run: hrandField},
	"HEXPIRE":      {Run: hexpire, Rewrite: AsFields(fieldsOfHExpire)},
	"HPEXPIRE":     {Run: hexpire, Rewrite: AsFields(fieldsOfHExpire)},
	"HEXPIREAT":    {Run: hexpire, Rewrite: AsFields(fieldsOfHExpire)},
	"HPEXPIREAT":   {Run: hexpire, Rewrite: AsFields(fieldsOfHExpire)},
	"HTTL":         {Run: httl},
	"HPTTL":        {Run: hpttl},
	"HEXPIRETIME":  {Run: hexpireTime},
	"HPEXPIRETIME": {Run: hpexpireTime},
	"HPERSIST":     {Run: hpersist, Rewrite: AsFields(listedFields)},
	"HGETEX":       {Run: hgetEX, Rewrite: AsFields(fieldsOfHGetEX)},
	"HSETEX":       {Run: hsetEX, Rewrite: AsFields(fieldsOfHSetEX)},
	"HGETDEL":      {Run: hgetDel, Rewrite: AsFields(listedFields)},
}
