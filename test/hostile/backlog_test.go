//go:build hostile

package hostile

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/resp"
)

// backlogs are scripts that first earn all the steps there are, and then try to fill the memory of
// nodes that hold much data already.
var backlogs = group{name: "backlogs", inputs: []input{
	hoarding("strings", false, `t[i] = string.rep('x', 1000000) .. i`),
	hoarding("tables", false, `local x = {} x.a = i t[i] = x`),
	hoarding("numbers", true, `local n = i for j = 1, 32 do n = n + 0.5 end t[i] = n`),
	hoarding("coroutines", true, `coroutine.wrap(function() coroutine.yield() end)()`),
	hoarding("one decoded document", true, `cjson.decode('[' .. string.rep('{"a":1},', 7000000) .. '1]')`),
	hoarding("new keys", false, `redis.call('SET', 'new' .. i, i)`),
	hoarding("deleted values", true, `redis.call('SET', 'new', string.rep('x', 1000000)) redis.call('DEL', 'new')`),
	hoarding("sorted set members", true, `redis.call('ZADD', 'new', i, i)`),
	hoarding("stream entries", true, `redis.call('XADD', 'new', '*', 'a', 1)`),
	hoarding("copies of the backlog", true, `t[i] = redis.call('LRANGE', 'l', 0, -1)`),
	hoarding("messages", true, `redis.call('PUBLISH', 'c', string.rep('x', 10000))`),
	{name: "a loop beside a backlog", setup: backlog, want: refused, send: eval(`while redis.call('LLEN', 'l') > 0 do end`)},
	{name: "a search without end", data: true, long: true, setup: list(100_000), want: refusedFor("work-limit"), also: undone("undone"),
		send: eval(`redis.call('SET', 'undone', 1) while true do redis.call('LPOS', 'l', 'none') end`)},
}}

// hoarding is a script that repeats a statement for ever.
func hoarding(what string, long bool, statement string) input {
	return input{
		name: "hoarding " + what, data: true, long: long, setup: backlog, want: refusedFor("work-"), also: undone("new"),
		send: eval(`local n, t = #redis.call('LRANGE', 'l', 0, 50000), {} for i = 1, 1e12 do ` + statement + ` end`),
	}
}

// backlog prepares the list l with 250 MB of jobs.
func backlog(s *scene) {
	for at := 0; at < 250_000; at += 10_000 {
		s.must("EVAL", `local job = string.rep('x', 960) for i = ARGV[1], ARGV[1] + 9999 do redis.call('RPUSH', 'l', job .. i) end`, "0", strconv.Itoa(at))
	}
}

// refusedFor wants an error that names a setting.
func refusedFor(setting string) func(resp.Value, error) string {
	return func(v resp.Value, err error) string {
		if err == nil && v.IsError() && !strings.Contains(v.Str, "the setting "+setting) {
			return fmt.Sprintf("it was refused for another reason: %.200s", v.Str)
		}
		return refused(v, err)
	}
}
