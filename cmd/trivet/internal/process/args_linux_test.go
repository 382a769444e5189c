package process

import (
	"strings"
	"testing"
)

func TestRedactArgs(t *testing.T) {
	const line = "serve --password one --name n --addr=redis://joe:two@h --password=three --password"
	args := strings.Fields(strings.Clone(line)) // writable, like os.Args
	if got := strings.Join(RedactArgs(args, "--password"), " "); got != line {
		t.Errorf("the copy is %q", got)
	}
	if got := strings.Join(args, " "); got != "serve --password *** --name n --addr=redis://*******@h --password=***** --password" {
		t.Errorf("the original is %q", got)
	}
}
