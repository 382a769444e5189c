package node

import (
	"errors"
	"fmt"
	"slices"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/replica"
)

// An importPolicy decides which users the cluster takes from a backup or a primary.
type importPolicy struct {
	replica *replica.Replica
	cfg     *Config
}

// configured reports whether this node's flags or users file say how the default user logs in.
func (p importPolicy) configured() bool {
	return p.cfg.hasPassword() || p.cfg.files.users.has(acl.Default)
}

// grant returns what the log records for an operator's choice.
func (p importPolicy) grant(asked acl.Import) acl.Import {
	if asked == acl.ImportAll && p.configured() {
		return acl.ImportNamed
	}
	return asked
}

func (p importPolicy) present() (own fsm.Access) {
	p.replica.View(func(s *fsm.State) { own = s.Access() })
	return own
}

// suffix returns what a restore appends to the last argument of its commands.
func (p importPolicy) suffix(users acl.Import) string {
	if !fsm.FeatureOwnUsers.On(p.replica.Level()) {
		return ""
	}
	return users.Suffix()
}

// check refuses data that would change who can log in without consent, or that would lose its protection.
func (p importPolicy) check(data fsm.Access, users acl.Import) error {
	own, level := p.present(), p.replica.Level()
	wanted := own.Users.Imported(data.Users, users)
	switch {
	case p.exposes(own.Users, data, users):
		return errors.New(spec.ErrorID("users-exposed").Text())
	case fsm.FeatureOwnUsers.On(level), users == acl.ImportAll:
		return nil
	// Below that level the state machine takes all, so all must be what is wanted.
	case len(wanted.Differing(data.Users)) > 0, users != acl.ImportNamed && own.ProtectedMode != data.ProtectedMode:
		return errUsersLevel(level)
	}
	return nil
}

// exposes reports whether data that needed a password would be open to all, although nobody has chosen that.
func (p importPolicy) exposes(own *acl.Users, data fsm.Access, users acl.Import) bool {
	return users == acl.ImportUnasked && !p.configured() && own.Get(acl.Default).Open() && addsPasswords(own, data.Users)
}

func errUsersLevel(level uint64) error {
	return errors.New(spec.ErrorID("users-level").Text(level, fsm.FeatureOwnUsers.Level()))
}

// addsPasswords reports whether the data was guarded by a login that the cluster lacks.
func addsPasswords(own, data *acl.Users) bool {
	return slices.ContainsFunc(data.Names(), func(name string) bool {
		return !data.Get(name).Open() && (name == acl.Default || own.Get(name) == nil)
	})
}

// usersLeftOut names the users of the data that the cluster will not have as they are there. A default user that nobody
// has changed is not worth naming.
func usersLeftOut(own *acl.Users, data fsm.Access, users acl.Import) []string {
	theirs := data.Users.UnderConfiguredPassword()
	changed := theirs.Differing(acl.NewUsers())
	missing := own.Imported(theirs, users).Differing(theirs)
	return slices.DeleteFunc(missing, func(name string) bool { return !slices.Contains(changed, name) })
}

// link returns what the log records for the users of a link.
func (p importPolicy) link(asked acl.Import) (acl.Import, error) {
	switch level := p.replica.Level(); {
	case fsm.FeatureOwnUsers.On(level):
		return p.grant(asked), nil
	case asked == acl.ImportNone:
		return 0, errUsersLevel(level)
	}
	return acl.ImportUnasked, nil
}

// checkSync is check for the full sync of a link. Only the first can be refused: a standby that is in use must not stop
// because its primary has got another user.
func (p importPolicy) checkSync(data fsm.Access) error {
	l := p.replica.Link()
	if l.AsOf > 0 {
		return nil
	}
	if err := p.check(data, p.grant(l.Users)); err != nil {
		return fmt.Errorf("%w; to choose, run trivet import --follow with --users or --skip-users", err)
	}
	return nil
}
