package lua

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// A machine that reuses the tables and strings of earlier scripts gives the replies, steps and memory estimates
// of one that allocates them all. Earlier replies stay as they were.
func TestArenaDoesNotShow(t *testing.T) {
	statements := []string{
		"t = KEYS", "t = ARGV", "t = copy({})", "t = copy({1, 'b', {c = N}})", "t = copy({a = 'N', b = {N}, [N.5] = true})",
		"t = cmsgpack.unpack('\\132\\161a\\1\\161b\\192\\161a\\192\\161a\\2')", // repeats a key, with nil in between
		"t = {} for i = 1, N do t['k' .. i] = i end t = copy(t)", "for i = 1, N do t = copy({i}) end",
		"t[N] = 'v' .. N", "t['k' .. N] = N", "t.a = nil", "rawset(t, 'a', N)", "rawset(t, 'k' .. N, nil)", "table.remove(t)",
		"for i = 1, N do t[#t + 1] = 'x' .. i .. 1e100 end", "for i = 1, N do rawset(t, 'f' .. i, i) end",
		"setmetatable(t, {__index = function() return N end})", "out[#out + 1] = t.missing", "out[#out + 1] = ('ab'):rep(N * 20):sub(N)",
		"show()", "show()", "show()", "redis.call('x')", "pcall(error, t)", "if N < 9 then error('e' .. N) end",
	}
	const prelude = "local t, out = {}, {} local function copy(v) return cmsgpack.unpack(cmsgpack.pack(v)) end " +
		"local function show() for k, v in pairs(t) do out[#out + 1] = k .. tostring(v) end out[#out + 1] = #t end "
	run := func(m *Machine, p *Program) (resp.Value, outcome) {
		meter := cost.New(cost.Limit)
		m.Meter, m.Deep, m.Redis8 = &meter, true, true
		h := &measurer{m: m}
		v := m.Run(p, h, [][]byte{[]byte("key"), []byte(p.SHA)}, nil)
		return v, outcome{fmt.Sprint(v), fmt.Sprint(h.held), meter.Spent()}
	}
	rng, reusing := random.New(t), &Machine{Exclusive: true}
	last, lastText := resp.Nil, fmt.Sprint(resp.Nil)
	for range random.Size(2000, 50_000) {
		script := prelude
		for range rng.IntN(12) {
			script += strings.ReplaceAll(statements[rng.IntN(len(statements))], "N", fmt.Sprint(1+rng.IntN(50))) + "\n"
		}
		p, err := CompileAs(script+"show() return out", Hoisted)
		if err != nil {
			t.Fatal(script, err)
		}
		v, got := run(reusing, p)
		if _, want := run(&Machine{}, p); got != want || fmt.Sprint(last) != lastText {
			t.Fatalf("%s\ngot  %v\nwant %v\nthe last reply is %v, and was %s", script, got, want, last, lastText)
		}
		last, lastText = v, got.reply
	}
}
