package fsm

import (
	"io"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/value"
)

// FeatureOwnUsers lets a cluster keep its users when it loads data.
var FeatureOwnUsers = level.OwnUsers

// FeatureUserDatabases lets rules confine a user to some databases.
var FeatureUserDatabases = level.UserDatabases

// Rules must be able to name every database.
const _ = uint(acl.MaxDatabases - Databases)

const protectedMode = "protected-mode"

// Access is the part of a state that says who can log in.
type Access struct {
	Users         *acl.Users
	ProtectedMode string // the setting; "" if it is not set
}

// Access returns that of the state.
func (s *State) Access() Access {
	mode, _ := s.store.Settings.Get(protectedMode)
	return Access{s.store.Users, mode}
}

// AccessOf reads the start of an encoded state, up to its users.
func AccessOf(r io.Reader) (Access, error) {
	d, s := value.NewDecoder(r, ErrDamaged), NewState()
	if err := decodeHeader(d); err != nil {
		return Access{}, err
	}
	s.store.Keys.Index, s.store.Now = d.Fixed64(), int64(d.Fixed64())
	decodeOrigins(d, s)
	mark := d.Byte()
	for i := 0; d.Err == nil; i++ {
		if sections[i].mark == mark {
			sections[i].decode(d, s)
			mark = d.Byte()
		}
		if sections[i].mark == markUsers {
			break
		}
	}
	return s.Access(), d.Err
}

// cutImport splits the last argument of LOAD|BEGIN and LOAD|END.
func cutImport(tx *Tx, arg []byte) (how []byte, users acl.Import) {
	if !tx.Has(level.OwnUsers) {
		return arg, acl.ImportAll
	}
	rest, users := acl.CutImport(string(arg))
	return []byte(rest), users
}

// keepAccess gives a state that is about to replace the cluster's data the access that the cluster is to have.
func keepAccess(s *exec.Store, from *State, users acl.Import) {
	from.store.Users = s.Users.Imported(from.store.Users, users)
	mode, set := s.Settings.Get(protectedMode)
	if !set {
		mode = settings.Unset
	}
	from.store.Settings = settings.With(from.store.Settings, [][]byte{[]byte(protectedMode), []byte(mode)})
}
