package node

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/node/store"
	"github.com/trivetdb/trivet/node/textfile"
)

// A userSync brings the users of a file into the replicated state.
type userSync struct {
	file    string
	replica *replica.Replica
	front   *server.Server
	dir     *store.Dir
	log     *slog.Logger

	hasPassword bool // the configuration gives the default user one

	applied atomic.Bool // the file has been applied since the start

	// Only reload uses these.
	text  string // that was applied last
	loads uint64 // how many backups had been restored by then
}

// settle tells the server once this node's users are those of the cluster.
func (u *userSync) settle(ctx context.Context) {
	for ctx.Err() == nil && u.front.Settle(ctx) != nil {
		lead.Retry(ctx)
	}
}

// reload applies the file if it has changed. A restored backup brings users of its own, so the file
// is applied again after that, too.
func (u *userSync) reload(ctx context.Context) error {
	text, err := textfile.Read(u.file)
	if err != nil {
		return err
	}
	var loads uint64
	u.replica.View(func(s *fsm.State) { loads = s.Loads() })
	if u.applied.Load() && string(text) == u.text && loads == u.loads {
		return nil
	}
	file, err := parseUsersFile(text, u.hasPassword)
	if err != nil {
		return err
	}
	switch err := u.apply(ctx, file.lines); {
	case errors.Is(err, server.ErrNoLeader), errors.Is(err, server.ErrUnknown):
		return nil // the file is fine, and the next call tries again
	case err != nil:
		return err
	}
	u.text, u.loads = string(text), loads
	u.applied.Store(true)
	u.log.Info("applied the users file", "users", len(file.lines))
	return nil
}

// apply creates the users of the file, and deletes those that this node created from it before and
// that are gone. Their names are saved first, or a crash could leave users that nobody deletes.
func (u *userSync) apply(ctx context.Context, users []server.UserLine) error {
	before, err := u.dir.UserNames()
	if err != nil {
		u.log.Error("users removed from the file may still exist: delete them with ACL DELUSER", "err", err)
	}
	var now, gone []string
	for _, user := range users {
		now = append(now, user.Name)
	}
	slices.Sort(now)
	for _, name := range before {
		if !slices.Contains(now, name) {
			gone = append(gone, name)
		}
	}
	if err := u.dir.SetUserNames(slices.Concat(now, gone)); err != nil {
		return err
	}
	if err := u.set(ctx, users, gone); err != nil {
		return err
	}
	return u.dir.SetUserNames(now)
}

// set is Node.SetUsers.
func (u *userSync) set(ctx context.Context, lines []server.UserLine, gone []string) error {
	if err := u.replica.AwaitCurrent(ctx); err != nil {
		return err
	}
	var users *acl.Users
	u.replica.View(func(s *fsm.State) { users = s.Users() })
	var group fsm.Group
	var errs []error
	for _, line := range lines {
		args, err := u.front.UserChange(users, line)
		switch {
		case err != nil:
			errs = append(errs, err)
		case args != nil:
			group.Add(fsm.Lookup("ACL|SETUSER"), args, nil)
		}
	}
	for _, name := range gone {
		if name != acl.Default && users.Get(name) != nil {
			group.Add(fsm.Lookup("ACL|DELUSER"), [][]byte{nil, []byte("DELUSER"), []byte(name)}, nil)
		}
	}
	if len(errs) > 0 || group.Len() == 0 {
		return errors.Join(errs...)
	}
	replies, _, err := u.replica.Write(ctx, 0, &group)
	if err != nil {
		return err
	}
	for _, v := range replies {
		if v.IsError() {
			return errors.New(v.Str)
		}
	}
	return nil
}
