package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/consensus/lead"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/node/textfile"
)

// A userSync brings the users of a file into the replicated state, and takes out the credentials that the configuration
// has lost. Whenever the state may be behind, the server checks clients against the configuration itself; see
// server.PendingUsers.
type userSync struct {
	file    string // "" for none
	replica *replica.Replica
	front   *server.Server
	dir     *store.Dir
	log     *slog.Logger

	hasPassword bool // the configuration gives the default user one
	record      passwordRecord
	hashes      []string // of the configured passwords; changing it needs applying and mu

	valid   atomic.Pointer[usersFile] // the last contents that were accepted
	applied atomic.Bool               // the file has been applied since the start
	early   atomic.Pointer[error]     // why some of its lines wait for a higher level; nil if none do
	due     chan struct{}             // wakes run

	mu         sync.Mutex // guards the next two, and orders the calls of SetPendingUsers
	pending    bool
	generation int // counts the calls of invalidate

	applying task.Mutex // held while the file is applied

	// Only reload uses these.
	seen      string    // the text at the last call
	seenSince time.Time // when it last changed
}

// newUserSync must be called before the replica is opened, and its field replica set afterwards.
func newUserSync(c *Config, front *server.Server, dir *store.Dir) *userSync {
	file := c.files.users
	u := &userSync{
		file: c.UsersFile, front: front, dir: dir, log: c.Log, hasPassword: c.hasPassword(),
		due: make(chan struct{}, 1), applying: task.NewMutex(), seen: file.text,
		record: passwordRecord{c.Host.FS, filepath.Join(c.DataDir, passwordRecordName)}, hashes: c.files.passwords.hashes(),
	}
	if err := u.checkAgainstOutline(file.text); err != nil {
		u.log.Error("ignoring the users file; the cluster's users stay as they are until you fix the file", "err", err)
		file = usersFile{users: acl.NewUsers(), ignored: true}
	}
	if c.UsersFile != "" && file.text == "" {
		file.ignored = true
	}
	u.valid.Store(&file)
	u.applied.Store(len(file.lines) == 0)
	if file.text != "" {
		u.saveOutline(file.text)
	}
	if len(file.lines) > 0 || len(u.formerNames(&file)) > 0 || u.passwordsChanged() {
		u.setPending()
	}
	return u
}

// formerNames returns the users that came from a file at this node, as far as that file can judge them.
func (u *userSync) formerNames(file *usersFile) []string {
	if file.ignored {
		return nil
	}
	names, _ := u.dir.UserNames() // apply reports the error
	return names
}

// passwordsChanged reports whether the node has had other passwords. If it has had none, it records the present ones.
func (u *userSync) passwordsChanged() bool {
	before, err := u.record.read()
	if len(before) > 0 {
		return !slices.Equal(before, fingerprints(u.hashes))
	}
	if err := cmp.Or(err, u.record.write(u.hashes)); err != nil {
		u.log.Warn("cannot use the data directory, so a password that ACL SETUSER has kept may outlive its removal; check the disk", "err", err)
	}
	return false
}

// setPasswords is called when the configured passwords have changed.
func (u *userSync) setPasswords(p passwords) {
	u.applying.Lock()
	defer u.applying.Unlock()
	u.mu.Lock()
	defer u.mu.Unlock()
	u.hashes = p.hashes()
	u.setPending()
	task.Signal(u.due)
}

func (u *userSync) defaultChange(file *usersFile) defaultChange {
	before, _ := u.record.read() // passwordsChanged has reported the error
	return defaultChange{inFile: file.has(acl.Default), names: u.formerNames(file), configured: u.hashes, before: before}
}

// checkComplete returns an error if text is the last accepted file, cut off inside a line.
func (u *userSync) checkComplete(text string) error {
	if u.valid.Load().text == "" {
		return u.checkAgainstOutline(text)
	}
	return textfile.CheckComplete(u.file, u.valid.Load().text, text)
}

// checkAgainstOutline is checkComplete for a file that an earlier process accepted.
func (u *userSync) checkAgainstOutline(text string) error {
	if text == "" || strings.HasSuffix(text, "\n") {
		return nil
	}
	before, err := u.dir.UsersOutline()
	if err != nil {
		return fmt.Errorf("cannot tell whether %s is truncated; end it with a newline: %w", u.file, err)
	}
	return textfile.CheckComplete(u.file, before, outline(text))
}

// saveOutline only logs a failure, because a full disk must not keep a password from being revoked.
func (u *userSync) saveOutline(text string) {
	if err := u.dir.SetUsersOutline(outline(text)); err != nil {
		u.log.Warn("cannot write to the data directory, so a truncated users file may go unnoticed at the next start; check the disk", "err", err)
	}
}

// invalidate is called before the replicated users are replaced as a whole. It does not block.
func (u *userSync) invalidate() {
	if len(u.valid.Load().lines) == 0 {
		return
	}
	u.mu.Lock()
	u.generation++
	if !u.pending {
		u.announce(&server.PendingUsers{})
	}
	u.mu.Unlock()
	task.Signal(u.due)
}

// setPending needs mu, once the replica is open.
func (u *userSync) setPending() {
	file := u.valid.Load()
	change := u.defaultChange(file)
	u.announce(&server.PendingUsers{Gone: file.missing(change.names), Default: func(now *acl.User) []string {
		rules, _ := change.rules(now)
		return rules
	}})
}

// announce adds the file's users to p, and has the server go by it. It needs mu.
func (u *userSync) announce(p *server.PendingUsers) {
	file := u.valid.Load()
	for _, line := range file.lines {
		p.Users = append(p.Users, file.users.Get(line.Name))
	}
	u.pending = true
	u.front.SetPendingUsers(p)
}

func (u *userSync) isPending() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.pending
}

// run tells the server once this node has caught up, and then applies the file as soon as it is
// pending.
func (u *userSync) run(ctx context.Context) {
	for ctx.Err() == nil && u.front.Settle(ctx) != nil {
		lead.Retry(ctx)
	}
	for ctx.Err() == nil {
		if err := u.applyPending(ctx); err != nil && u.file == "" && ctx.Err() == nil { // otherwise reload reports it
			u.log.Error("cannot remove credentials that are no longer configured; trying again", "err", err)
		}
		if u.isPending() {
			_ = task.Sleep(ctx, reloadPeriod)
		} else {
			_ = task.Wait(ctx, u.due)
		}
	}
}

// reload applies the file if it has changed, or is still pending.
func (u *userSync) reload(ctx context.Context) error {
	return cmp.Or(u.readFile(), u.applyPending(ctx), u.resumeEarly())
}

// withoutEarly returns the lines that the cluster's level allows. The users of the others stay as they are. To keep
// the whole file pending instead would stop all scripts, and the upgrade that brings the level.
func (u *userSync) withoutEarly(ctx context.Context, lines []server.UserLine) []server.UserLine {
	var errs []error
	lines = slices.DeleteFunc(slices.Clone(lines), func(line server.UserLine) bool {
		fail := u.front.TooEarly(ctx, line.Rules)
		if fail.IsError() {
			errs = append(errs, fmt.Errorf("the line of user %s is not applied yet: %s", line.Name, fail.Str))
		}
		return fail.IsError()
	})
	u.early.Store(nil)
	if err := errors.Join(errs...); err != nil {
		u.early.Store(&err)
	}
	return lines
}

// resumeEarly has the file applied again once the level allows all its lines. Until then it returns why not.
func (u *userSync) resumeEarly() error {
	switch why := u.early.Load(); {
	case why == nil:
		return nil
	case !fsm.FeatureUserDatabases.On(u.replica.Level()):
		return *why
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.setPending()
	task.Signal(u.due)
	return nil
}

// readFile makes the file pending if it has changed and is valid. A change counts once two reads
// agree, because the file may be in the middle of being written.
func (u *userSync) readFile() error {
	raw, err := textfile.Read(u.file)
	if err != nil {
		return err
	}
	text, before := string(raw), u.seen
	u.seen = text
	if text != before || u.seenSince.IsZero() {
		u.seenSince = time.Now()
	}
	if valid := u.valid.Load(); text != before || text == valid.text && !valid.ignored {
		return nil
	}
	if err := u.checkComplete(text); err != nil {
		return err
	}
	file, err := parseUsersFile(raw, u.hasPassword)
	if err != nil {
		return err
	}
	u.applying.Lock()
	defer u.applying.Unlock()
	names, _ := u.dir.UserNames() // apply reports the error
	if text == "" && len(names) > 0 && time.Since(u.seenSince) < emptyGrace {
		return errEmptied
	}
	if text != "" {
		u.saveOutline(text)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.valid.Store(&file)
	if len(file.lines) > 0 || len(names) > 0 {
		u.setPending()
	}
	return nil
}

// applyPending applies the file if it is pending. Without a leader it stays so, which is no error.
func (u *userSync) applyPending(ctx context.Context) error {
	u.applying.Lock()
	defer u.applying.Unlock()
	u.mu.Lock()
	pending, generation := u.pending, u.generation
	u.mu.Unlock()
	if !pending {
		return nil
	}
	file := u.valid.Load()
	switch err := u.apply(ctx, file); {
	case errors.Is(err, server.ErrNoLeader), errors.Is(err, server.ErrUnknown):
		return nil
	case err != nil:
		return err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if generation == u.generation { // or the users were replaced meanwhile
		u.pending = false
		u.front.SetPendingUsers(nil)
		u.applied.Store(true)
		if u.file != "" && !file.ignored {
			u.log.Info("applied the users file", "users", len(file.lines))
		}
	}
	return nil
}

// apply creates the users of the file, and deletes those that this node created from it before and
// that are gone. Their names are saved first, or a crash could leave users that nobody deletes.
func (u *userSync) apply(ctx context.Context, file *usersFile) error {
	if err := u.replica.AwaitCurrent(ctx); err != nil {
		return err
	}
	before, err := u.dir.UserNames()
	if err != nil {
		u.log.Error("users removed from the file may still exist: delete them with ACL DELUSER", "err", err)
	}
	all := slices.Concat(before, file.names())
	slices.Sort(all)
	if err := u.dir.SetUserNames(slices.Compact(all)); err != nil {
		return err
	}
	ctx = backend.WithActor(ctx, backend.Actor{Source: "users-file"})
	change := u.defaultChange(file)
	if err := u.set(ctx, u.withoutEarly(ctx, file.lines), file.missing(change.names)); err != nil {
		return err
	}
	locked, err := u.changeDefault(ctx, change)
	if err != nil {
		return err
	}
	if _, err := u.replica.CatchUp(ctx, false); err != nil { // the leader may have applied it before this node
		return err
	}
	if err := u.record.write(u.hashes); err != nil || file.ignored {
		return err
	}
	if locked {
		u.log.Warn("the default user has no password since its line has left the users file, so nobody can log in as it; configure a password, or add the line again")
		return u.dir.SetUserNames(append(file.names(), lockedDefault))
	}
	return u.dir.SetUserNames(file.names())
}

// changeDefault applies a change, and reports whether the default user is locked.
func (u *userSync) changeDefault(ctx context.Context, change defaultChange) (locked bool, _ error) {
	var now *acl.User
	u.replica.View(func(s *fsm.State) { now = s.Users().Get(acl.Default) })
	rules, locked := change.rules(now)
	if len(rules) == 0 {
		return locked, nil
	}
	reply, err := u.replica.Do(ctx, "ACL|SETUSER", slices.Concat([]string{"SETUSER", acl.Default}, rules)...)
	if err == nil && reply.IsError() {
		err = errors.New(reply.Str)
	}
	return locked, err
}

// set creates the users that lines describe and deletes those that gone names, all in one transaction.
// Users that are already right are left alone, so all nodes may apply the same lines at their start.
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
