package server

import (
	"flag"
	"testing"
)

// TestMain lets more parallel tests run at once than there are cores, unless -parallel says
// otherwise: most of them wait for timeouts of the server or of TCP.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "8"); err != nil {
		panic(err)
	}
	m.Run()
}
