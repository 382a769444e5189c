package native

import (
	"reflect"
	"strconv"
	"testing"

	lua "github.com/yuin/gopher-lua"

	"github.com/trivetdb/trivet/test/random"
)

// rawSet leaves every field of a table as gopher-lua would.
func TestRawSet(t *testing.T) {
	rng := random.New(t)
	for range 1000 {
		got, want := NewTable(0, 4), NewTable(0, 4)
		for i := range 12 {
			var key, v lua.LValue = lua.LString(strconv.Itoa(rng.IntN(8))), lua.LNumber(i)
			switch rng.IntN(10) {
			case 0:
				key = lua.LNumber(i) / 2
			case 1:
				v = lua.LNil
			}
			rawSet(got, key, v)
			if want.RawSet(key, v); !reflect.DeepEqual(got, want) {
				t.Fatalf("got %+v, want %+v", *got, *want)
			}
		}
	}
}
