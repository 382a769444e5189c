package fsm_test

import (
	"os"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
)

// TestMain leaves the heap as it is for the children of the hostile tests, which measure time and memory.
func TestMain(m *testing.M) {
	if os.Getenv(hostileTaskEnv) != "" {
		m.Run()
		return
	}
	fsmtest.Main(m)
}
