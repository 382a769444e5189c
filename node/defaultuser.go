package node

import (
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// lockedDefault stands among the names of a users file once its line for the default user is gone, for as long as no
// password has taken its place. No user has a space in the name.
const lockedDefault = "default locked"

// A defaultChange takes from the default user what the configuration gave it and has no more.
type defaultChange struct {
	inFile     bool     // the users file has a line for it, which decides everything
	names      []string // that the users file had before
	configured []string // hashes of the configured passwords
	before     []string // fingerprints of those that were configured before
}

// rules returns what is to be applied to the default user, and whether it is locked afterwards.
func (c defaultChange) rules(u *acl.User) (rules []string, locked bool) {
	hadLine := slices.Contains(c.names, acl.Default)
	stillLocked := slices.Contains(c.names, lockedDefault) && !u.NoPass && len(u.Passwords) == 0
	switch {
	case c.inFile:
		return nil, false
	case (hadLine || stillLocked) && len(c.configured) > 0:
		return append([]string{"reset"}, acl.NewUsers().Get(acl.Default).Rules()...), false
	case hadLine && u.Open():
		return []string{acl.Configured}, false
	case hadLine: // without a password to return to, the cluster would be open
		return []string{"resetpass"}, true
	}
	return c.passwordRules(u), stillLocked
}

// passwordRules replaces configured passwords that have become the user's own, as they do when ACL SETUSER adds another.
func (c defaultChange) passwordRules(u *acl.User) (rules []string) {
	wasConfigured := func(hash string) bool { return slices.Contains(c.before, fingerprint(hash)) }
	if !slices.ContainsFunc(u.Passwords, wasConfigured) {
		return nil
	}
	removed := slices.DeleteFunc(slices.Clone(u.Passwords), func(hash string) bool {
		return !wasConfigured(hash) || slices.Contains(c.configured, hash)
	})
	if len(c.configured) == 0 && len(removed) == len(u.Passwords) {
		return nil // ACL SETUSER has taken the place of the flag
	}
	for _, hash := range c.configured {
		if len(removed) > 0 || !wasConfigured(hash) {
			rules = append(rules, "#"+hash)
		}
	}
	for _, hash := range removed {
		rules = append(rules, "#"+hash, "!"+hash) // another node may remove it first
	}
	return rules
}

// fingerprint identifies a password's hash. The hash itself would yield a peer secret.
func fingerprint(hash string) string { return acl.Hash([]byte(hash)) }

func fingerprints(hashes []string) (all []string) {
	for _, hash := range hashes {
		all = append(all, fingerprint(hash))
	}
	return all
}

// A passwordRecord is the file in the data directory that says which passwords the node was last configured with.
type passwordRecord struct {
	files vfs.FS
	path  string
}

const passwordRecordName = "passwords.seen"

func (r passwordRecord) read() (fingerprints []string, err error) {
	text, err := vfs.ReadFile(r.files, r.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return strings.Fields(string(text)), err
}

func (r passwordRecord) write(hashes []string) error {
	now := fingerprints(hashes)
	if before, err := r.read(); err == nil && slices.Equal(before, now) {
		return nil
	}
	return vfs.Replace(r.files, r.path, []byte(strings.Join(now, "\n")+"\n"))
}
