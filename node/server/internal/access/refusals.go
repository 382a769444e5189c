package access

import (
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/resp"
)

// Allows returns a test whether ACL rules let a user run a command in a database. It logs no denials.
func (c *Control) Allows(user string) func(db int, command []string) bool {
	return func(db int, command []string) bool { return c.refusal(c.named(user), db, command) == "" }
}

// Refusals returns for each command why ACL rules keep a user from it, or "" if they allow it in one of the user's databases.
func (c *Control) Refusals(user string, commands [][]string) []string {
	u := c.named(user)
	why := make([]string, len(commands))
	for i, words := range commands {
		why[i] = c.refusal(u, 0, words)
		if !u.Confined() {
			continue
		}
		for db := range u.Databases().Each() {
			if why[i] != "" {
				why[i] = c.refusal(u, db, words)
			}
		}
	}
	return why
}

// named returns a user without permissions if there is none of that name.
func (c *Control) named(user string) *acl.User {
	if u := c.KnownUsers().Get(user); u != nil {
		return u
	}
	return acl.Nobody(user)
}

func (c *Control) refusal(u *acl.User, db int, words []string) string {
	args := make([][]byte, len(words))
	for i, word := range words {
		args[i] = []byte(word)
	}
	if v := c.dryRun(u, db, args); v.Kind != resp.Simple {
		return v.Str
	}
	return ""
}
