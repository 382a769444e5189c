package store

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

const (
	userNames    = "users.json"
	usersOutline = "users.outline"
)

// UserNames returns what SetUserNames recorded last, nil for nothing.
func (d *Dir) UserNames() (names []string, err error) {
	b, err := d.readFile(userNames)
	if err == nil && b != nil {
		err = json.Unmarshal(b, &names)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", userNames, err)
	}
	return names, nil
}

// SetUserNames records durably which users came from a file, so that those that are removed
// from the file can be deleted even after a restart.
func (d *Dir) SetUserNames(names []string) error {
	old, err := d.UserNames()
	if err == nil && slices.Equal(old, names) {
		return nil
	}
	b, err := json.Marshal(names)
	if err != nil {
		return err
	}
	return vfs.Replace(d.files, d.at.join(userNames), append(b, '\n'))
}

// UsersOutline returns what SetUsersOutline recorded last, "" for nothing.
func (d *Dir) UsersOutline() (string, error) {
	b, err := d.readFile(usersOutline)
	if err != nil {
		return "", fmt.Errorf("read %s: %w", usersOutline, err)
	}
	return string(b), nil
}

// SetUsersOutline records durably the text of the users file, with its secrets masked by the caller,
// so that a truncated file is recognized even after a restart.
func (d *Dir) SetUsersOutline(outline string) error {
	if old, err := d.UsersOutline(); err == nil && old == outline {
		return nil
	}
	return vfs.Replace(d.files, d.at.join(usersOutline), []byte(outline))
}
