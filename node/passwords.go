package node

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/textfile"
)

// passwords are what --password or --password-file gives the default user.
type passwords struct {
	clean []string // without the spaces that a file has around them
	// padded are the lines that have such spaces. They are accepted too, because a client may read
	// the same file without trimming it.
	padded []string
}

// configuredPasswords reads the passwords of a configuration. It may have none.
func configuredPasswords(c *Config) (passwords, error) {
	switch {
	case len(c.PasswordFiles) > 0 && c.Password != "":
		return passwords{}, errors.New("password is given too: use one of them")
	case len(c.PasswordFiles) > 0:
		return readPasswords(c.PasswordFiles)
	case c.Password != "":
		return passwords{clean: []string{c.Password}}, nil
	}
	return passwords{}, nil
}

// readPasswords returns the passwords of all files. Having none is an error, because the node
// would be open to everybody.
func readPasswords(files []string) (p passwords, err error) {
	for _, name := range files {
		lines, err := textfile.Passwords(name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return passwords{}, err
		}
		for _, line := range lines {
			clean := strings.TrimSpace(line)
			if textfile.IsVariable(clean) {
				return passwords{}, errVariable(name, "TRIVET_PASSWORD")
			}
			if !slices.Contains(p.clean, clean) {
				p.clean = append(p.clean, clean)
			}
			if line != clean {
				p.padded = append(p.padded, line)
			}
		}
	}
	if len(p.clean) == 0 {
		return passwords{}, fmt.Errorf("no password in %s; blank lines and lines that start with \"# \" do not count", strings.Join(files, ", "))
	}
	return p, nil
}

// errVariable refuses a file of secrets that is an unexpanded template.
func errVariable(file, alternative string) error {
	return fmt.Errorf("%s has a line that looks like a variable, and trivet does not expand those: write the value itself, or set %s instead", file, alternative)
}

// accepted returns all that clients may log in with.
func (p passwords) accepted() []string { return slices.Concat(p.clean, p.padded) }

// hashes returns the clean passwords in the form in which users store theirs.
func (p passwords) hashes() (hashes []string) {
	for _, password := range p.clean {
		hashes = append(hashes, acl.Hash([]byte(password)))
	}
	return hashes
}

func (p passwords) warnOfSpaces(log *slog.Logger) {
	if len(p.padded) > 0 {
		log.Warn("a line of the password file starts or ends with a space; the password is accepted with and without it")
	}
}

// overriddenBy says why the default user's rules keep a password from taking effect, and what to
// do about it. It returns "" if they do not.
func (p passwords) overriddenBy(u *acl.User) string {
	switch {
	case len(p.clean) == 0:
		return ""
	case !u.Enabled:
		return "the default user is off, so nobody can log in with it; run ACL SETUSER default on, or remove the password from the configuration"
	case u.Configured:
		return ""
	case u.NoPass:
		return "the default user has the rule nopass, so clients need NO PASSWORD; run ACL SETUSER default '>PASSWORD'"
	case slices.ContainsFunc(p.hashes(), func(hash string) bool { return !u.Admits(hash) }):
		return "the users file or ACL SETUSER gave the default user other passwords; configure one of those, or run ACL SETUSER default '>PASSWORD'"
	}
	return ""
}

// A passwordMonitor reports when the replicated users override the configured passwords.
type passwordMonitor struct {
	log        *slog.Logger
	configured atomic.Pointer[passwords] // replaced when a password file changes
	overridden atomic.Bool
	logged     string // only check uses it
}

func newPasswordMonitor(configured passwords, log *slog.Logger) *passwordMonitor {
	m := &passwordMonitor{log: log}
	m.configured.Store(&configured)
	return m
}

// check compares the passwords with the cluster's users, and logs if the outcome has changed.
func (m *passwordMonitor) check(users *acl.Users) {
	why := m.configured.Load().overriddenBy(users.Get(acl.Default))
	m.overridden.Store(why != "")
	switch why {
	case m.logged:
	case "":
		m.log.Info("the configured password is in effect again")
	default:
		m.log.Warn("the configured password has no effect on clients", "reason", why)
	}
	m.logged = why
}
