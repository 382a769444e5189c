package backlog

import (
	"fmt"
	"testing"
)

func TestParseAttributes(t *testing.T) {
	got, err := parseAttributes([]byte(`=== RUN   TestFourFifths/list
=== ATTR  TestFourFifths/list percent 80.05
    volumes_linux_test.go:116: serve --restore took 209 MiB of memory
=== ATTR  TestFourFifths/list start-seconds 59.5
=== ATTR  TestFourFifths/archive-keys percent 80.2
PASS
`))
	if want := "[{list map[percent:80.05 start-seconds:59.5]} {archive-keys map[percent:80.2]}]"; err != nil || fmt.Sprint(got) != want {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := parseAttributes([]byte("testing: warning: no tests to run\nPASS\n")); err == nil {
		t.Error("a run without the test passes")
	}
}
