package fsm_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/resp"
)

// These tests give a node a history that its snapshot does not record, and then run the
// commands that could reveal it.

// pageLength is how many elements a full page of a list or stream holds.
const pageLength = 128 * 128

// A script writes, and then loops until it is near the work limit. It must commit on all
// nodes or on none, although the list has eight pages on some and seven on others.
func TestScriptNearWorkLimit(t *testing.T) {
	t.Parallel()
	const script = "redis.call('INCR', 'n') for i = 1, ARGV[1] do redis.call('LINDEX', 'l', 0) end"
	live := fsmtest.New(t).LeastWorkLimit()
	live.Checks = false
	live.Do(1, repeated(114_688, "x", "RPUSH", "l")...)
	live.Do(1, "LPUSH", "l", "x")
	live.Do(1, "RPOP", "l")
	live.Do(1, "EVAL", script, "0", "0")
	restarted := *live
	restarted.State = fsmtest.Restored(t, live.State)

	// The steps grow linearly with the rounds, so two runs tell how many fit.
	steps := func(rounds int) int {
		args := fsmtest.Bulks("EVAL", script, "0", strconv.Itoa(rounds))
		live.Write(1, 0, fsm.Lookup("EVAL"), args, nil)
		return int(restarted.Write(1, 0, metered[fsm.Lookup("EVAL")], args, nil).Elems[1].Int)
	}
	base := steps(0)
	most := (cost.Limit - base) / ((steps(100) - base) / 100)

	// The counter is at 3. The first script commits, and the second is rolled back.
	for _, rounds := range []int{most - 1, most + 1} {
		for name, m := range map[string]*fsmtest.Machine{"live": live, "restarted": &restarted} {
			v := m.Do(1, "EVAL", script, "0", strconv.Itoa(rounds))
			if n := m.Do(1, "GET", "n").Str; n != "4" || v.IsError() != (rounds > most) {
				t.Fatalf("%d rounds on the %s node: the counter is %s, want 4; the reply is %q", rounds, name, n, v.Str)
			}
		}
	}
}

func TestHistoryIsInvisible(t *testing.T) {
	t.Parallel()
	const maxID = "18446744073709551615-18446744073709551615"
	lines := func(text ...string) (all [][]string) {
		for _, line := range text {
			all = append(all, strings.Fields(line))
		}
		return all
	}
	eval := func(script string) []string { return []string{"EVAL", script, "0"} }
	// Each level of this recursion is a protected call that fills its thread's stack.
	const nestedCalls = `local big = {} for i = 1, 7000 do big[i] = i end
		local depth = 0
		local function down(...) depth = depth + 1 pcall(function() down(unpack(big)) end) end
		down() return depth`
	// The order in which the targets of this assignment are evaluated depends on the level.
	const orderedLibrary = `#!lua name=order
		local name, k = '', 100
		local function note(letter) name = name .. letter return {} end
		note('a').x, note('b')[k] = 1, 2
		redis.register_function(name, function() return 1 end)`

	for _, tt := range []struct {
		name          string
		before, after [][]string // one replica restarts in between
	}{
		{
			"pages of a list",
			append([][]string{repeated(7*pageLength, "x", "RPUSH", "l")}, lines("LPUSH l y", "RPOP l")...),
			lines("LINDEX l 5", "LRANGE l 0 1", "LSET l 0 z", "COPY l m", "RENAME m n", "MOVE n 1", "LTRIM l 0 -2", "LINSERT l AFTER z y"),
		},
		{
			"pages of a stream",
			[][]string{eval(fmt.Sprintf("for i = 1, %d do redis.call('XADD', 's', i, 'f', 'v') end", pageLength+1)), {"XTRIM", "s", "MAXLEN", "2"}},
			lines("COPY s t", "RENAME t u", "MOVE u 1"),
		},
		{"KEYS in an emptied database", lines("SET k v", "DEL k"), lines("KEYS *")},
		{"SCAN in an emptied database", lines("SET k v", "DEL k"), lines("SCAN 0")},
		{
			"first node of a stream that ends with the last ID",
			lines("XADD s 1 f v", "XADD s MAXLEN ~ 1 "+maxID+" f v"),
			lines("XTRIM s MAXLEN ~ 0", "XLEN s"),
		},
		{
			"last ID of a stream set below a remembered message",
			lines("XADD s IDMP p a * f v", "XTRIM s MAXLEN 0", "XSETID s 0-0"),
			lines("XADD s IDMP q b * f v", "XADD s IDMP p a * f v", "XINFO|STREAM STREAM s"),
		},
		{
			"key pattern that allows everything",
			lines("ACL|SETUSER SETUSER u on +@all &* %R~* %W~*"),
			append([][]string{{"TX|AS", "u", "EVAL", "return redis.call('GET', 'k')", "0"}}, lines("ACL|SETUSER SETUSER u ~a")...),
		},
		{
			"key pattern that allows everything, among others",
			lines("ACL|SETUSER SETUSER u on +@all ~a %RW~* ~b (%RW~* ~c)"),
			[][]string{{"TX|AS", "u", "EVAL", "return redis.call('GET', 'k')", "0"}},
		},
		{
			"stack that an earlier script has grown",
			[][]string{eval(`local big = {} for i = 1, 7000 do big[i] = i end
				local function down(n, ...) if n > 0 then down(n - 1, unpack(big)) end return n end
				return down(15)`)},
			[][]string{eval(nestedCalls)},
		},
		{
			"addresses in errors",
			nil,
			[][]string{
				eval("return select(2, pcall(loadstring('local t return t[{}]')))"),
				eval("loadstring('local t t[pcall] = 1', '=name')()"),
				eval("return select(2, coroutine.resume(coroutine.create(loadstring('return (1)[function() end]'))))"),
			},
		},
		{"functions of a library", [][]string{{"FUNCTION|LOAD", "LOAD", orderedLibrary}}, lines("FUNCTION|LIST LIST", "FCALL ba 0")},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			r := newReplicas(t, fsm.NewestLevel)
			r.prepare(func() {
				for _, words := range tt.before {
					r.do(words...)
				}
			})
			r.restart()
			for _, words := range tt.after {
				r.write(r.steady.Now(), 0, fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
			}
			r.verify()
			r.restart()
		})
	}
}

// The order of keys in a shard's table depends on the order in which they came. It must not
// decide in which order a command removes the expired keys that it finds.
func TestExpiredKeysGoInOrder(t *testing.T) {
	t.Parallel()
	for _, words := range [][]string{{"KEYS", "*"}, {"SCAN", "0", "COUNT", "100000"}, {"RANDOMKEY"}, {"SLOT|COUNTS", "0", "16383"}} {
		r := newReplicas(t, fsm.NewestLevel)
		r.do("EVAL", "for i = 1, ARGV[1] do redis.call('SET', i, '', 'PX', 5) end", "0", strconv.Itoa(6*exec.MaxExpiredPerEntry))
		r.restart()
		if v := r.write(10, 0, fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil); v.Kind == resp.Error {
			t.Fatalf("%s: %s", words[0], v.Str)
		}
		r.verify()
	}
}
