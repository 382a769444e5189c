package cluster

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
)

// The go command takes a second to find that the program is built. So the packages of one
// go test share its answers, in the work directory that go test makes for its binaries and
// removes at its end. A test binary that lies elsewhere shares nothing.

var workDir = regexp.MustCompile(`^go-build\d+$`)

// notePath returns where the output of a go command is kept, if anywhere.
func notePath(args []string) (path string, ok bool) {
	binary, err := os.Executable()
	dir := filepath.Dir(filepath.Dir(binary))
	name := fmt.Sprintf("trivet-%x", sha256.Sum256(fmt.Appendf(nil, "%q", args)))
	return filepath.Join(dir, name), err == nil && workDir.MatchString(filepath.Base(dir))
}

// recall returns the output that a package of this go test has remembered.
func recall(args []string) (out string, ok bool) {
	path, ok := notePath(args)
	if !ok {
		return "", false
	}
	text, err := os.ReadFile(path)
	return string(text), err == nil
}

// remember keeps the output of a go command. If that fails, the next package runs it again.
func remember(args []string, out string) {
	if path, ok := notePath(args); ok {
		own := fmt.Sprint(path, ".", os.Getpid())
		if os.WriteFile(own, []byte(out), 0o600) == nil {
			os.Rename(own, path)
		}
	}
}
