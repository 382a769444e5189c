package server

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
)

// TestRecentCommands has the commands refused that not all nodes know yet: in the log they would
// stop the others.
func TestRecentCommands(t *testing.T) {
	f := start(t, Options{})
	w := dial(t, f.redis)
	for _, r := range spec.All() {
		level := r.Feature.Level()
		if level == 0 || r.Flags&(spec.Internal|spec.ClassicOnly) != 0 {
			continue
		}
		f.node.set(func() { f.node.state = fsm.NewStateAt(level - 1) })
		if v := w.value(strings.ReplaceAll(r.Name, "|", " ") + strings.Repeat(" 1", 9)); !strings.HasPrefix(v.Str, "ERR unknown ") {
			t.Errorf("%s: %v", r.Name, v)
		}
	}
}
