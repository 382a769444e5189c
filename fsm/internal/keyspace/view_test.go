package keyspace

import (
	"runtime"
	"testing"
	"weak"
)

// A deferred call or a replica's connection may keep a view reachable long after its release.
func TestReleasedViewKeepsNoKeys(t *testing.T) {
	s := Empty()
	o, _ := s.Put(s.DBs.Open(0), []byte("key"), &Object{Kind: String, Str: "value"})
	s.Measure(nil)
	key, view := weak.Make(o), s.Freeze()
	s = Empty()
	if runtime.GC(); key.Value() == nil {
		t.Fatal("the view has lost its key")
	}
	view.Release()
	if runtime.GC(); key.Value() != nil {
		t.Error("the key is still in memory")
	}
	runtime.KeepAlive(&view)
}
