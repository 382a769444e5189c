package textfile

import (
	"fmt"
	"strings"
)

// Passwords returns the passwords in a file, one per line, with any spaces around them. It skips
// blank lines and comments, which are a # on its own or followed by a space. A line such as #word
// could be either, so it is a password if the file has no other, and an error otherwise. No error
// contains a password.
func Passwords(name string) ([]string, error) {
	text, err := Read(name)
	if err != nil {
		return nil, err
	}
	var passwords []string
	ambiguous := 0
	for i, line := range strings.Split(string(text), "\n") {
		words := strings.Fields(line)
		if len(words) == 0 || strings.Trim(words[0], "#") == "" {
			continue
		}
		if words[0][0] == '#' && ambiguous == 0 {
			ambiguous = i + 1
		}
		passwords = append(passwords, strings.TrimRight(line, "\r"))
	}
	if ambiguous > 0 && len(passwords) > 1 {
		return nil, fmt.Errorf("%s: line %d could be a comment or a password that starts with #: "+
			"put a space after the # of a comment, or move the password to a file of its own", name, ambiguous)
	}
	return passwords, nil
}
