package script_test

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/internal/script/cache"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/test/transcript"
)

// boundedMachine has a state with the bounds of work.
func boundedMachine(t testing.TB) *fsmtest.Machine {
	m := fsmtest.New(t)
	m.State = fsm.NewStateAt(fsm.NewestLevel)
	m.Checks = false
	return m
}

// restarted returns what a node finds after a restart.
func restarted(t *testing.T, s *fsm.State) *fsm.State {
	got := fsmtest.Restored(t, s)
	fsmtest.StoreOf(got).Level = fsmtest.StoreOf(s).Level
	return got
}

// Scripts answer the same with and without bounds.
func TestScriptsWithBounds(t *testing.T) {
	files, err := transcript.LoadScripts("../../testdata/scripts")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		t.Run(filepath.Base(f.Name), func(t *testing.T) {
			plain, bounded := fsmtest.New(t), boundedMachine(t)
			plain.State, plain.Checks = fsm.NewState(), false
			bounded.State = fsm.NewStateAt(fsm.LevelParts) // what later levels change stands in the files
			for _, s := range f.Scripts {
				want, got := fsmtest.EvalText(plain, s.Code), fsmtest.EvalText(bounded, s.Code)
				if got != want && !strings.Contains(s.Code, "collectgarbage") && !strings.Contains(s.Code, "gcinfo") {
					t.Errorf("%s:%d: %s\ngot\n%s\nwant\n%s", f.Name, s.Line, s.Code, got, want)
				}
			}
		})
	}
}

// What ends a command ends the script that calls it, and the script cannot catch it.
func TestScriptEndsWithItsCommand(t *testing.T) {
	for _, script := range []string{
		"while true do pcall(redis.call, 'set', 'k', string.rep('x', 1000)) end",
		"while true do redis.pcall('incr', 'k') end",
		"while true do pcall(function() end) end",
		"local t = {} for i = 1, 1000 do t[i] = ARGV[1] end return t",
		"return redis.call('eval', 'x', 0)",
	} {
		one, other := boundedMachine(t), boundedMachine(t)
		long := strings.Repeat("x", 1<<20)
		v := one.Do(1000, "EVAL", script, "0", long)
		if w := other.Do(1000, "EVAL", script, "0", long); !v.IsError() || fmt.Sprint(v) != fmt.Sprint(w) {
			t.Errorf("%s: got %.200v, then %.200v", script, v, w)
		}
		if !bytes.Equal(fsmtest.Encoded(t, one.State), fsmtest.Encoded(t, other.State)) {
			t.Errorf("%s: the states differ", script)
		}
	}
}

// The threads of protected calls within each other are paid for, also where many scripts
// of one entry have a few each.
func TestProtectedCallsTakeMemory(t *testing.T) {
	const script = "local function go(n) if n > 0 then pcall(go, n - 1) end end go(185)"
	group := &fsm.Group{Atomic: true}
	for range 500 {
		group.Add(fsm.Lookup("EVAL"), fsmtest.Bulks("EVAL", script, "0"), nil)
	}
	m := boundedMachine(t)
	if n := fsmtest.Allocated(func() { m.Entry(1, fsm.Batch{Origin: fsmtest.Origin, Seq: 1, Body: group.Append(nil, 0)}) }); n > 400<<20 {
		t.Errorf("they take %d MB", n>>20)
	}
	if v := boundedMachine(t).Do(2, "EVAL", "local n = 0 for i = 1, 3000 do if not pcall(error) then n = n + 1 end end return n", "0"); v.Int != 3000 {
		t.Errorf("faults take more than they did: %v", v)
	}
}

// What many small commands of one transaction take and drop is bounded, too.
func TestTransactionsTakeMemory(t *testing.T) {
	for name, tt := range map[string]struct {
		words []string
		n     int
	}{
		"scripts that fail": {[]string{"EVAL", "error('x')", "0"}, 30_000},
		"HSCAN":             {[]string{"HSCAN", "h", "0", "COUNT", "1000000"}, 20_000},
		"SSCAN":             {[]string{"SSCAN", "s", "0", "COUNT", "1000000"}, 20_000},
		"RESTORE of a megabyte that is not there": {[]string{"RESTORE", "k", "0", "\x00\x80\x00\x10\x00\x00\xe2t\n\x00\x97\xd2;j'\x855\xf8", "REPLACE"}, 20_000},
		"ZSCAN": {[]string{"ZSCAN", "z", "0", "COUNT", "1000000"}, 20_000},
	} {
		m := boundedMachine(t).LeastWorkLimit()
		elements := fsmtest.Numbered(60_000)
		m.Do(1, fsmtest.Join("HSET h", elements)...)
		m.Do(1, fsmtest.Join("SADD s", elements)...)
		scored := fsmtest.Join("ZADD z 1", fsmtest.Numbered(30_000, "1"))
		m.Do(1, scored[:len(scored)-1]...)
		group := &fsm.Group{Atomic: true}
		for range tt.n {
			group.Add(fsm.Lookup(tt.words[0]), fsmtest.Bulks(tt.words...), nil)
		}
		if n := fsmtest.Allocated(func() { m.Entry(1, fsm.Batch{Origin: fsmtest.Origin, Seq: m.Seq + 1, Body: group.Append(nil, 0)}) }); n > 300<<20 {
			t.Errorf("%s: they take %d MB", name, n>>20)
		}
	}
}

// Source is paid for before it is compiled, unless the cluster remembers it.
func TestCompilationIsBounded(t *testing.T) {
	m := boundedMachine(t)
	for _, body := range []string{
		"return " + strings.Repeat("a..", 1<<20) + "a",
		strings.Repeat(" ", 1<<20), strings.Repeat("{", 1<<20), strings.Repeat("(", 1<<20), strings.Repeat("f(", 1<<20),
	} {
		for _, name := range []string{"EVAL", "EVAL_RO"} {
			if v := m.Do(1, name, body, "0"); !v.IsError() {
				t.Errorf("%s %.20s: got %v", name, body, v)
			}
		}
		if v := m.DoSub(1, "SCRIPT|LOAD", body); !v.IsError() {
			t.Errorf("SCRIPT LOAD %.20s: got %v", body, v)
		}
		if v := m.Do(1, "SCRIPT|KEEP", body); !v.IsError() {
			t.Errorf("SCRIPT|KEEP %.20s: got %v", body, v)
		}
		if v := m.DoSub(1, "FUNCTION|LOAD", "#!lua name=x\n"+body); !v.IsError() {
			t.Errorf("FUNCTION LOAD %.20s: got %v", body, v)
		}
	}
	body := "local x = 1 " + strings.Repeat("x = x + 1 ", 10_000) + " return x" // 100 KB
	for range 2 {
		if v := m.Do(1, "EVAL", body, "0"); v.Int != 10_001 {
			t.Fatalf("got %.200v", v)
		}
	}
	before := m.Do(2, "EVAL", body, "0")
	m.State = restarted(t, m.State)
	if after := m.Do(2, "EVAL", body, "0"); fmt.Sprint(before) != fmt.Sprint(after) {
		t.Errorf("got %v, after a restart %v", before, after)
	}
}

// From level 6 on more scripts can be loaded than a node keeps compiled.
func TestManyScripts(t *testing.T) {
	m := boundedMachine(t)
	script := func(i int) string { return fmt.Sprintf("return %d --%s", i, strings.Repeat("x", 1000)) }
	loaded := 0
	for !m.DoSub(1, "SCRIPT|LOAD", script(loaded)).IsError() {
		loaded++
	}
	m.Do(1, "EVAL", script(loaded), "0")
	scripts, compiled := &fsmtest.StoreOf(m.State).Scripts, 0
	for i := range loaded + 1 {
		if v := m.Do(1, "EVALSHA", lua.Sum(script(i)), "0"); v.Int != int64(i) || v.IsError() {
			t.Fatalf("script %d: %v", i, v)
		}
	}
	for sha, s := range scripts.BySHA {
		if scripts.Compiled(sha) {
			compiled += cache.CodeBytes(s.Body)
		}
	}
	if loaded < 5000 || loaded > 10_000 || compiled > cache.MaxBytes || restarted(t, m.State).Bytes() != m.State.Bytes() {
		t.Errorf("%d scripts are loaded, %d bytes compiled, and %d counted", loaded, compiled, m.State.Bytes())
	}
}

// What is remembered counts, is bounded and is the same after a restart.
func TestScriptsAreBounded(t *testing.T) {
	m := boundedMachine(t)
	m.State = fsm.NewStateAt(5)
	count := func(want int) {
		t.Helper()
		n := 0
		for _, s := range fsmtest.StoreOf(m.State).Scripts.BySHA {
			n += cache.CodeBytes(s.Body)
		}
		if n != fsmtest.StoreOf(m.State).Scripts.Bytes || m.State.Bytes() != int64(n+fsmtest.StoreOf(m.State).Functions.Bytes) || n > cache.MaxBytes {
			t.Errorf("%d bytes are counted, %d remembered", fsmtest.StoreOf(m.State).Scripts.Bytes, n)
		}
		if got := restarted(t, m.State); got.Bytes() != m.State.Bytes() {
			t.Errorf("%d bytes after a restart, %d before", got.Bytes(), m.State.Bytes())
		}
		if len(fsmtest.StoreOf(m.State).Scripts.BySHA) != want {
			t.Errorf("%d scripts are remembered, want %d", len(fsmtest.StoreOf(m.State).Scripts.BySHA), want)
		}
	}
	script := func(i int) string { return fmt.Sprintf("return %d --%s", i, strings.Repeat("x", 100_000)) }
	each := cache.CodeBytes(script(10))
	for i := range 30 {
		m.Do(1, "EVAL", script(i+10), "0")
	}
	count(cache.MaxBytes / each)
	if v := m.Do(1, "EVALSHA", lua.Sum(script(10)), "0"); !v.IsError() {
		t.Errorf("got %v", v)
	}
	loaded := 0
	for i := range 30 {
		v := m.DoSub(1, "SCRIPT|LOAD", script(i+100))
		if !v.IsError() {
			loaded++
		} else if v.Str != spec.ErrorID("scripts-full").Reply().Str {
			t.Fatalf("got %v", v)
		}
	}
	if loaded != cache.MaxBytes/each {
		t.Errorf("%d were loaded", loaded)
	}
	count(loaded)
	if v := m.Do(1, "EVAL", "return 7", "0"); v.Int != 7 {
		t.Errorf("got %v", v)
	}
	m.DoSub(1, "SCRIPT|FLUSH")
	count(0)
}

// Libraries count and are bounded, too.
func TestLibrariesAreBounded(t *testing.T) {
	m := boundedMachine(t)
	library := func(i, size int) string {
		return fmt.Sprintf("#!lua name=lib%d\nredis.register_function('f%d', function() return %d end) --%s", i, i, i, strings.Repeat("x", size))
	}
	loaded := 0
	for i := range 30 {
		v := m.DoSub(1, "FUNCTION|LOAD", library(i, 100_000))
		if !v.IsError() {
			loaded++
		} else if v.Str != spec.ErrorID("libraries-full").Reply().Str {
			t.Fatalf("got %v", v)
		}
	}
	if loaded < 15 || loaded > 25 || m.State.Bytes() != int64(fsmtest.StoreOf(m.State).Functions.Bytes) || fsmtest.StoreOf(m.State).Functions.Bytes > cache.MaxBytes {
		t.Errorf("%d were loaded, %d bytes", loaded, m.State.Bytes())
	}
	if got := restarted(t, m.State); got.Bytes() != m.State.Bytes() {
		t.Errorf("%d bytes after a restart, %d before", got.Bytes(), m.State.Bytes())
	}
	if v := m.Do(1, "FCALL", "f3", "0"); v.Int != 3 {
		t.Errorf("got %v", v)
	}
	if v := m.DoSub(1, "FUNCTION|LOAD", "REPLACE", library(3, 10)); v.IsError() {
		t.Errorf("got %v", v)
	}
	m.DoSub(1, "FUNCTION|FLUSH")
	if m.State.Bytes() != 0 {
		t.Errorf("%d bytes are left", m.State.Bytes())
	}
}
