package fsmtest

import (
	"flag"
	"runtime"
	"testing"
)

// Main runs the tests of a package with a heap that looks large. They keep little and drop much, so the
// garbage collector would run all the time. Benchmarks get the heap as it is.
func Main(m *testing.M) {
	flag.Parse()
	var ballast []byte // never touched, so it takes no real memory
	if flag.Lookup("test.bench").Value.String() == "" {
		ballast = make([]byte, 64<<20)
	}
	m.Run()
	runtime.KeepAlive(ballast)
}
