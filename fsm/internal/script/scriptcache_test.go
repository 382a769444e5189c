package script_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/lua"
	"github.com/trivetdb/trivet/fsm/internal/script/cache"
)

// What EVAL brought is forgotten once much else was evaluated; what SCRIPT LOAD
// brought is not.
func TestScriptsAreForgotten(t *testing.T) {
	m := fsmtest.New(t)
	m.Checks = false
	exists := func(script string) bool { return m.DoSub(1, "SCRIPT|EXISTS", lua.Sum(script)).Elems[0].Int == 1 }
	script := func(i int) string { return fmt.Sprintf("return %d", i) }
	m.DoSub(1, "SCRIPT|LOAD", "return 'loaded'")
	m.Do(1, "EVAL", "return 'promoted'", "0")
	m.DoSub(1, "SCRIPT|LOAD", "return 'promoted'")
	for i := range cache.MaxEvaluated {
		m.Do(1, "EVAL", script(i), "0")
	}
	m.Do(1, "EVALSHA", lua.Sum(script(0)), "0") // used: it stays
	m.State = fsmtest.Restored(t, m.State)
	m.Do(1, "EVAL", script(cache.MaxEvaluated), "0")
	for s, want := range map[string]bool{
		"return 'loaded'": true, "return 'promoted'": true, script(0): true, script(1): false, script(2): true,
		script(cache.MaxEvaluated): true,
	} {
		if exists(s) != want {
			t.Errorf("%s: remembered %v", s, !want)
		}
	}
	if v := m.Do(1, "EVALSHA", lua.Sum(script(1)), "0"); !strings.HasPrefix(v.Str, "NOSCRIPT") {
		t.Errorf("got %v", v)
	}
}

// A view that was frozen keeps the scripts that it had.
func TestFrozenScripts(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(1, "EVAL", "return 1", "0")
	before := fsmtest.Encoded(t, m.State)
	frozen := m.State.Freeze()
	m.Do(2, "EVAL", "return 2", "0")
	m.Do(2, "EVAL", "return 1", "0")
	var b bytes.Buffer
	if err := frozen.Encode(&b); err != nil || !bytes.Equal(b.Bytes(), before) {
		t.Errorf("the view changed: %v", err)
	}
	m.DoSub(3, "SCRIPT|FLUSH")
	if v := m.Do(3, "EVALSHA", lua.Sum("return 1"), "0"); !v.IsError() {
		t.Errorf("got %v", v)
	}
	fsmtest.Restored(t, m.State)
}

// Reads run scripts at the same time, each on a machine of its own.
func TestConcurrentReadOnlyScripts(t *testing.T) {
	m := fsmtest.New(t)
	m.Do(1, "SET", "k", "v")
	script := "local t = redis.call('get', KEYS[1]) return {t, math.random(100), tostring(redis), cjson.encode({t})}"
	m.DoSub(1, "SCRIPT|LOAD", script)
	done := make(chan string)
	for i := range 8 {
		c, first := fsm.Lookup("EVAL_RO"), script
		if i%2 == 0 {
			c, first = fsm.Lookup("EVALSHA_RO"), lua.Sum(script)
		}
		go func() {
			got := ""
			for range 100 {
				got = fmt.Sprint(m.State.Read(fsm.Request{Command: c, Args: fsmtest.Bulks("", first, "1", "k"), Now: 1, Seed: 9}))
			}
			done <- got
		}()
	}
	want := <-done
	for range 7 {
		if got := <-done; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
