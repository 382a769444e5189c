package link

import (
	"slices"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/resp"
)

// cutImport splits the last argument of LINK|FOLLOW. A link that only turns to another address keeps its choice.
func cutImport(tx *exec.Tx, arg []byte) (condition string, users acl.Import) {
	if !tx.Has(level.OwnUsers) {
		return string(arg), acl.ImportAll
	}
	condition, users = acl.CutImport(string(arg))
	if users == acl.ImportUnasked {
		users = tx.Store().Link.Users
	}
	return condition, users
}

// changeUsers repeats the primary's ACL SETUSER or ACL DELUSER, if the link takes those users.
func (p *playback) changeUsers(c *exec.Command, args [][]byte) resp.Value {
	if !c.ArityOK(len(args)) {
		return errBadNote
	}
	names := args[2:]
	if c.Name == "ACL|SETUSER" {
		names = names[:1]
	}
	if slices.ContainsFunc(names, func(name []byte) bool { return !p.link.Users.Takes(string(name)) }) {
		return resp.OK
	}
	v := p.run(c, args)
	if s := p.tx.Store(); string(names[0]) == acl.Default && p.link.Addr != Archive {
		s.Users = s.Users.UnderConfiguredPassword()
	}
	return v
}
