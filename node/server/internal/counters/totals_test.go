package counters

import (
	"reflect"
	"sync/atomic"
	"testing"
	"time"
)

// Reset must not miss a counter that is added later.
func TestReset(t *testing.T) {
	get := &Command{Name: "get"}
	totals := &Totals{ByCommand: []*Command{get}}
	all := map[string]*atomic.Uint64{"Ended": &totals.Ended[EndedByPatterns]}
	for _, v := range []reflect.Value{reflect.ValueOf(totals).Elem(), reflect.ValueOf(get).Elem()} {
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.Type == reflect.TypeFor[atomic.Uint64]() {
				all[v.Type().Name()+"."+f.Name] = v.Field(i).Addr().Interface().(*atomic.Uint64)
			}
		}
	}
	for _, n := range all {
		n.Store(1)
	}
	totals.Blocked.Store(2)
	totals.Ran(get, time.Millisecond, 3)
	get.AddSlow(time.Second)
	if get.Calls.Load() != 4 || get.Usec.Load() != 3001 || get.Times.Load().Total() != 3 || get.Slow() != (Slow{1, time.Second, time.Second}) {
		t.Errorf("calls %d, usec %d, slow %v", get.Calls.Load(), get.Usec.Load(), get.Slow())
	}
	totals.Reset()
	for name, n := range all {
		if n.Load() != 0 {
			t.Errorf("%s is not reset", name)
		}
	}
	if get.Times.Load() != nil || get.Slow() != (Slow{}) || totals.Blocked.Load() != 2 {
		t.Errorf("times %v, slow %v, blocked %d", get.Times.Load(), get.Slow(), totals.Blocked.Load())
	}
}
