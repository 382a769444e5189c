package textfile

import (
	"fmt"
	"regexp"
	"strings"
)

// variable matches what shells, Docker Compose, Kubernetes, Windows and template engines replace. It
// is narrow, because passwords may have any of these characters.
var variable = regexp.MustCompile(`^(\$\{[A-Za-z_]\w*(:?[-?=].*)?\}|\$\{?\{.+\}\}|\{\{.+\}\}|\$\([A-Za-z_][\w ./-]*\)|\$[A-Z_][A-Z0-9_]+|%[A-Z_][A-Z0-9_]+%)$|\$\{[A-Z_][A-Z0-9_]{2,}\}`)

// IsVariable reports whether a secret looks like a variable that nothing has expanded, such as
// ${PASSWORD}. Anyone who sees the template could guess it.
func IsVariable(secret string) bool { return variable.MatchString(secret) }

// CheckComplete returns an error if a file's new text is its old text, cut off inside a line. A full
// disk or an interrupted copy leaves that, and a part of a password or of a user's rules is often valid.
func CheckComplete(name, before, now string) error {
	rest, shortened := strings.CutPrefix(before, now)
	switch {
	case !shortened || now == "" || rest == "" || strings.HasSuffix(now, "\n"):
	case strings.TrimLeft(strings.SplitN(rest, "\n", 2)[0], " \t") == "": // its last line is whole
	case rest[0] == ' ' && !strings.HasSuffix(before, "\n"): // an edit of a file that never had a last newline
	default:
		return fmt.Errorf("%s looks truncated: it ends inside line %d of its previous version; if that is intended, end it with a newline",
			name, 1+strings.Count(now, "\n"))
	}
	return nil
}
