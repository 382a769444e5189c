package node

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/node/textfile"
)

// errNoPass refuses the line that Redis's ACL SAVE writes for a default user that was never changed.
var errNoPass = errors.New("the line \"user default ... nopass\" would turn off the configured password, so clients would need none: " +
	"remove that line, or replace nopass with >PASSWORD")

// emptyGrace is how long a file without a single byte is ignored, since `render > file` leaves one while it runs, and
// if it fails.
const emptyGrace = time.Minute

var errEmptied = fmt.Errorf("the file is empty: if it stays so for %v, the users that came from it are deleted; a file with only a comment deletes them at once", emptyGrace)

// A usersFile is the parsed contents of --users-file.
type usersFile struct {
	text  string
	lines []server.UserLine
	users *acl.Users // those of a new cluster after the lines are applied

	ignored bool // it stands in for a file that was empty or truncated at the start
}

// parseUsersFile parses the file of a node that has a configured password or not.
func parseUsersFile(text []byte, hasPassword bool) (f usersFile, err error) {
	if f.lines, err = server.ParseUsers(string(text)); err != nil {
		return usersFile{}, err
	}
	f.text, f.users = string(text), acl.NewUsers()
	for _, line := range f.lines {
		if textfile.IsVariable(line.Name) {
			return usersFile{}, fmt.Errorf("the user name %s looks like a variable, and trivet does not expand those", line.Name)
		}
		if slices.ContainsFunc(line.Rules, func(rule string) bool { return rule[0] == '>' && textfile.IsVariable(rule[1:]) }) {
			return usersFile{}, fmt.Errorf("a password of user %s looks like a variable, and trivet does not expand those: write the password itself, or # and its SHA-256", line.Name)
		}
		var fault string
		if f.users, fault = f.users.Edit(line.Name, acl.Sealed(append([]string{"reset"}, line.Rules...)), nil); fault != "" {
			return usersFile{}, errors.New(fault)
		}
	}
	if u := f.users.Get(acl.Default); hasPassword && u.Open() && !u.Configured {
		return usersFile{}, errNoPass
	}
	return f, nil
}

// names returns those of the file's users, sorted.
func (f *usersFile) names() (names []string) {
	for _, line := range f.lines {
		names = append(names, line.Name)
	}
	slices.Sort(names)
	return names
}

func (f *usersFile) has(name string) bool {
	return slices.ContainsFunc(f.lines, func(line server.UserLine) bool { return line.Name == name })
}

// missing returns those of the names that the file lacks, except for the default user, who cannot
// be deleted.
func (f *usersFile) missing(names []string) []string {
	own := append(f.names(), acl.Default, lockedDefault)
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(own, name) })
}

// secretText matches the comments, passwords and hashes of a users file, also if they are cut off.
var secretText = regexp.MustCompile(`(?m)^[\s\pZ]*#.*|[<>!]\S*|#[0-9a-f]{64}|#.*`)

// outline masks the secrets in a users file, byte for byte, so the outline of a truncated file is a
// prefix of the whole file's. Hashes of all prefixes would be exact, but would give a password away
// one character at a time.
func outline(text string) string {
	return secretText.ReplaceAllStringFunc(text, func(secret string) string {
		masked := []byte(secret)
		for i := strings.IndexAny(secret, "<>!#") + 1; i < len(masked); i++ {
			if masked[i] != ' ' && masked[i] != '\t' {
				masked[i] = '*'
			}
		}
		return string(masked)
	})
}
