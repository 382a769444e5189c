package spec

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/internal/level"
)

// TestFacts has each row state what has no safe default, and nothing that does not apply to it.
func TestFacts(t *testing.T) {
	for _, r := range All() {
		for _, fact := range []struct {
			field          string
			stated, needed bool
		}{
			{"Memory", r.Memory != 0, r.Flags&Local == 0},
			{"Role", r.Role != 0, r.Flags&Write != 0},
			{"Propagation", r.Propagation != 0, r.Flags&(Write|Logged) != 0 && r.Flags&Container == 0},
		} {
			if fact.needed && !fact.stated {
				t.Errorf("%s: the row needs a %s", r.Name, fact.field)
			} else if fact.stated && !fact.needed {
				t.Errorf("%s: a %s means nothing for this row", r.Name, fact.field)
			}
		}
	}
}

// TestReleased keeps the level, Memory and Role of released commands as they are, and all others off at released
// levels. Even a Local command must wait, since the error of a script that calls it is replicated.
func TestReleased(t *testing.T) {
	text, err := os.ReadFile("testdata/released.txt")
	if err != nil {
		t.Fatal(err)
	}
	released := map[string]string{}
	for line := range strings.Lines(string(text)) {
		if name, facts, _ := strings.Cut(strings.TrimSpace(line), " "); name != "#" {
			released[name] = facts
		}
	}
	for _, r := range All() {
		facts := fmt.Sprint(r.Feature.Level(), r.Memory, r.Role)
		switch want, ok := released[r.Name]; {
		case !ok && r.Feature.On(level.Released):
			t.Errorf("%s is new, so its row needs Feature: level.NewCommands", r.Name)
		case ok && facts != want:
			t.Errorf("%s: its level, Memory and Role are %s, and were released as %s", r.Name, facts, want)
		}
		delete(released, r.Name)
	}
	for name := range released {
		t.Errorf("%s was released, and has no row", name)
	}
}
