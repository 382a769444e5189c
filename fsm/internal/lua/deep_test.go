package lua

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/cost"
)

// TestDeepCalls has functions call each other as deep as in Redis, also where a protected
// call lies on top, and no deeper; what takes Go's stack does so some thousand times.
func TestDeepCalls(t *testing.T) {
	const count = "local function f(n) if n == 0 then return 0 end return 1 + f(n - 1) end "
	const index = "local n = %d local t = setmetatable({}, {__index = function(t) n = n - 1 if n == 0 then return 1 end return (t.x) end}) "
	for _, tt := range []struct {
		script        string
		shallow, deep string // what the reply has in it; nothing for an error
	}{
		{count + "return tostring(f(4000))", "4000", "4000"},
		{count + "return tostring(f(15000))", "", "15000"},
		{count + "return tostring(f(19900))", "", "19900"},
		{count + "return tostring(f(20000))", "", ""},
		{count + "f(19000) f(19000) return tostring(f(15000))", "", "15000"},
		{deepCalls + "return f(15000, function() local ok, v = pcall(tostring, 7) return v end)", "", "7"},
		{strings.Replace(index, "%d", "4000", 1) + "return tostring(t.x)", "1", "1"},
		{strings.Replace(index, "%d", "6000", 1) + "return tostring(t.x)", "", ""},
	} {
		for deep, want := range map[bool]string{false: tt.shallow, true: tt.deep} {
			meter := cost.New(cost.Limit)
			p, err := Compile(tt.script, true)
			if err != nil {
				t.Fatal(err)
			}
			v := (&Machine{Meter: &meter, Deep: deep}).Run(p, &counter{}, nil, nil)
			if want == "" && !strings.Contains(v.Str, "stack overflow") || want != "" && v.Str != want {
				t.Errorf("deep %v, %s: got %.200v, want %q", deep, tt.script, v, want)
			}
		}
	}
}
