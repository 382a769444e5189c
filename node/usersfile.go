package node

import (
	"errors"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/server"
)

// errNoPass refuses the line that Redis's ACL SAVE writes for a default user that was never changed.
var errNoPass = errors.New("the line \"user default ... nopass\" would turn off the configured password, so clients would need none: " +
	"remove that line, or replace nopass with >PASSWORD")

// A usersFile is the parsed contents of --users-file.
type usersFile struct {
	lines []server.UserLine
	users *acl.Users // those of a new cluster after the lines are applied
}

// parseUsersFile parses the file of a node that has a configured password or not.
func parseUsersFile(text []byte, hasPassword bool) (f usersFile, err error) {
	if f.lines, err = server.ParseUsers(string(text)); err != nil {
		return usersFile{}, err
	}
	f.users = acl.NewUsers()
	for _, line := range f.lines {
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
