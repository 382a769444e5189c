package wide

import (
	"crypto/sha1"
	"fmt"
)

var scripts = map[string]string{
	"unlock": `if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0`,
	"limit": `local n = redis.call('INCR', KEYS[1])
		if n == 1 then redis.call('EXPIRE', KEYS[1], 60) end
		return n`,
	"calls": `for i = 1, 20 do redis.call('HSET', KEYS[1], 'f' .. i, i) end`,
	"reads": `local n = 0 for i = 1, 20 do n = n + redis.call('EXISTS', KEYS[1]) end return n`,
	"json": `local job = cjson.decode('{"id":12,"name":"mail","data":{"to":"a@example.com","tags":[1,2,3]},"tries":0}')
		job.tries = job.tries + 1
		return redis.call('SET', KEYS[1], cjson.encode(job))`,
	"msgpack": `return #cmsgpack.unpack(cmsgpack.pack({1, 'two', {three = 3}, ARGV[1]}))`,
	"sum":     `local n = 0 for i = 1, 1000 do n = n + i * 2 end return n`,
	"modulo":  `local n = 0 for i = 1, 1000 do n = (n + i) % 97 end return n`,
	"functions": `local function add(a, b) return a + b end
		local n = 0 for i = 1, 200 do n = add(n, 1) end return n`,
	"pcall": `local n = 0 for i = 1, 50 do if pcall(tonumber, i) then n = n + 1 end end return n`,
	"tables": `local t = {} for i = 1, 200 do table.insert(t, 'id' .. i) end
		local n = 0 for _, id in ipairs(t) do n = n + #id end
		return n + #table.concat(t, ',')`,
	"sort":   `local t = {} for i = 1, 100 do t[i] = i * 7919 % 101 end table.sort(t) return t[1]`,
	"gsub":   `return (string.gsub(ARGV[1], '[aeiou]', '_'))`,
	"format": `local s for i = 1, 20 do s = string.format('%s:%d:%.2f', KEYS[1], i, i / 3) end return s`,
	"library": `#!lua name=wide
		local function count(keys) return redis.call('INCR', keys[1]) end
		redis.register_function('count', count)`,

	// What the queue tools do, as plain scripts for Redis. Each call takes 1,000 jobs.
	"retry": `local ids = redis.call('ZRANGE', 'bull:q:failed', 0, 999)
		for _, id in ipairs(ids) do
			redis.call('HDEL', 'bull:q:' .. id, 'failedReason', 'finishedOn', 'processedOn')
			redis.call('XADD', 'bull:q:events', 'MAXLEN', '~', 10000, '*', 'event', 'waiting', 'jobId', id, 'prev', 'failed')
			redis.call('ZREM', 'bull:q:failed', id)
			redis.call('LPUSH', 'bull:q:wait', id)
		end
		redis.call('ZADD', 'bull:q:marker', 0, 0)`,
	"purge": `for _, id in ipairs(redis.call('RPOP', 'bull:q:wait', 1000)) do
			local key = 'bull:q:' .. id
			redis.call('DEL', key, key .. ':logs', key .. ':dependencies', key .. ':processed', key .. ':failed', key .. ':unsuccessful')
			redis.call('XADD', 'bull:q:events', 'MAXLEN', '~', 10000, '*', 'event', 'removed', 'jobId', id, 'prev', 'wait')
		end`,
}

func digest(source string) string { return fmt.Sprintf("%x", sha1.Sum([]byte(source))) }

func scriptOperations() []Operation {
	script := func(what, name string) Operation {
		return pipelined.row("Lua: "+what, "SCRIPT LOAD @"+name, "EVALSHA @sha-"+name+" 1 k# $200")
	}
	return []Operation{
		script("release of a lock that is gone", "unlock"),
		script("a rate limit", "limit"),
		single.row("Lua: a rate limit by EVAL, not pipelined", "", "EVAL @limit 1 k#"),
		script("20 writes", "calls"),
		script("20 reads", "reads"),
		script("cjson", "json"),
		script("cmsgpack", "msgpack"),
		script("a sum of 1,000", "sum"),
		script("1,000 times %", "modulo"),
		script("200 function calls", "functions"),
		script("50 pcalls", "pcall"),
		script("a table of 200", "tables"),
		script("table.sort of 100", "sort"),
		script("gsub", "gsub"),
		script("string.format", "format"),
		pipelined.row("FCALL", "FUNCTION LOAD @library", "FCALL count 1 k#"),
	}
}
