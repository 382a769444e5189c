package fsm_test

import (
	"flag"
	"os"
	"runtime"
	"testing"
)

// TestMain makes the heap look large. The tests keep little and drop much, so the garbage
// collector would run all the time. Benchmarks and the children of the hostile tests,
// which measure time and memory, get the heap as it is.
func TestMain(m *testing.M) {
	flag.Parse()
	var ballast []byte // never touched, so it takes no real memory
	if flag.Lookup("test.bench").Value.String() == "" && os.Getenv(hostileTaskEnv) == "" {
		ballast = make([]byte, 64<<20)
	}
	m.Run()
	runtime.KeepAlive(ballast)
}
