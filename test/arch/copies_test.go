package arch

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// tools are what all tests share, each with the marks of a copy, and the files and packages that may have them.
var tools = []struct {
	use    string
	marks  *regexp.Regexp
	except []string
}{
	{
		"talk RESP with test/raw",
		regexp.MustCompile(`resp\.NewReader\(|"\*%d\\r\\n"`),
		[]string{
			"test/raw", "resp",
			"test/transcript/file.go",                  // it parses the lines of a file
			"cmd/trivet/internal/ingest/redis_test.go", // it is a server
		},
	},
	{
		"start Redis with reference.Setup",
		regexp.MustCompile(`"--(save|appendonly|unixsocket|cluster-enabled)",|exec\.Command\w*\((\w+, )?(reference\.(Server|Any)|"(redis|valkey)-(server|sentinel)")`),
		[]string{"test/reference"},
	},
}

// TestNoCopiesOfTools fails on another RESP client or starter of Redis in the tests. The module test/bench has
// its own, because its client's CPU time and its servers' processes are part of what it measures.
func TestNoCopiesOfTools(t *testing.T) {
	t.Parallel()
	for _, f := range files(t) {
		if !f.test && !matches([]string{"test/...", "node/internal/sim", "node/internal/sim/..."}, f.dir) || f.dir == "test/arch" {
			continue
		}
		text := read(t, filepath.Join(root, f.path))
		for _, tool := range tools {
			if mark := tool.marks.FindString(text); mark != "" && !matches(tool.except, f.dir) && !matches(tool.except, f.path) {
				t.Errorf("%s has %s: %s", f.path, strings.TrimSuffix(mark, ","), tool.use)
			}
		}
	}
}
