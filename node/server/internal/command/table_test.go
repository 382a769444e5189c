package command

import (
	"bytes"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/spec"
)

func TestTable(t *testing.T) {
	for _, r := range NewTable().All {
		if len(r.Name) > maxName {
			t.Errorf("%s: its name is longer than %d bytes", r.Name, maxName)
		}
		runs := r.Runs() || len(r.Subs) > 0
		if local := r.Flags&spec.Local != 0; !runs || local == (r.Command != nil) && r.Flags&spec.Container == 0 {
			t.Errorf("%s: nothing answers it, or two do", r.Name)
		}
	}
}

func TestFindDoesNotAllocate(t *testing.T) {
	table := NewTable()
	names := [][]byte{[]byte("get"), []byte("INCRBYFLOAT"), []byte("nosuch"), bytes.Repeat([]byte("x"), 100)}
	if n := testing.AllocsPerRun(100, func() {
		for _, name := range names {
			table.Find(name, true)
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestDocs(t *testing.T) {
	var b strings.Builder
	if err := WriteDocs(&b, "mymaster"); err != nil {
		t.Fatal(err)
	}
	text := b.String()
	for _, s := range NewTable().All {
		name := strings.ToUpper(strings.ReplaceAll(s.FullName(), "|", " "))
		if s.Flags&spec.Container == 0 && !strings.Contains(text, "| "+name+" |") {
			t.Errorf("%s is missing", name)
		}
	}
	for _, part := range []string{"## Strings", "## Classic", "## Differences from Redis", "| RAFT TRANSFER | `[name]` |"} {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing", part)
		}
	}
}

// TestAbsentCommandsAreAbsent fails once trivet has one of them. As an alias it would even run
// although a rule denies it.
func TestAbsentCommandsAreAbsent(t *testing.T) {
	table := NewTable()
	for _, group := range absentCommands {
		for _, name := range group.names {
			if table.FindPath([]byte(name)) != nil {
				t.Errorf("%s is a command: remove it from absentCommands", name)
			}
		}
	}
	for _, r := range table.All {
		if IsAbsent(r.Full) {
			t.Errorf("%s counts as absent", r.Full)
		}
	}
}
