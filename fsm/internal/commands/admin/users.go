package admin

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/resp"
)

var errDefaultUser = resp.Err("ERR The 'default' user cannot be removed")

// setUser accepts unknown commands and categories: the node that was asked has checked
// them, and it may be newer.
func setUser(tx *exec.Tx, args [][]byte) resp.Value {
	tx.ChargeAtOnce(tx.Store().Users.EditWork(string(args[2]), args[3:]))
	rules := make([]string, 0, len(args)-3)
	for _, arg := range args[3:] {
		rules = append(rules, string(arg))
	}
	users, fault := edit(tx, string(args[2]), rules)
	if fault != "" {
		return resp.Err("ERR " + fault)
	}
	if tx.Write {
		tx.Store().Users = users
	}
	return resp.OK
}

func edit(tx *exec.Tx, name string, rules []string) (_ *acl.Users, fault string) {
	if !tx.Has(level.UserDatabases) {
		return tx.Store().Users.EditWithoutDatabases(name, rules)
	}
	return tx.Store().Users.Edit(name, rules, nil)
}

func delUser(tx *exec.Tx, args [][]byte) resp.Value {
	if slices.ContainsFunc(args[2:], func(arg []byte) bool { return string(arg) == acl.Default }) {
		return errDefaultUser
	}
	users := tx.Store().Users
	tx.Charge(cost.Times(len(args)-2, cost.Lookup))
	deleted := int64(0)
	for _, arg := range args[2:] {
		name := string(arg)
		if users.Get(name) != nil {
			tx.Charge(cost.Times(len(users.Names()), cost.Push)) // for the copy of the list
			users = users.Without(name)
			deleted++
			if tx.Write {
				tx.Store().Deleted = append(tx.Store().Deleted, name)
			}
		}
	}
	if tx.Write {
		tx.Store().Users = users
	}
	return resp.Int(deleted)
}

// SameRules reports whether a user is the same in both.
func SameRules(a, b *acl.Users, name string) bool {
	return strings.Join(a.Get(name).Rules(), "\x00") == strings.Join(b.Get(name).Rules(), "\x00")
}

func describeSetUser(tx *exec.Tx, args [][]byte, before *exec.Overview) exec.Action {
	name := string(args[2])
	if before.Users.Get(name) != nil && SameRules(before.Users, tx.Store().Users, name) {
		return exec.Action{}
	}
	return exec.Action{Name: "ACL SETUSER", Target: userTarget(name)}
}

func describeDelUser(tx *exec.Tx, _ [][]byte, before *exec.Overview) exec.Action {
	if before.Users == tx.Store().Users {
		return exec.Action{}
	}
	gone := slices.DeleteFunc(slices.Clone(before.Users.Names()), func(name string) bool { return tx.Store().Users.Get(name) != nil })
	return exec.Action{Name: "ACL DELUSER", Target: userTarget(gone...)}
}

// userTarget lists users. It hides a name that holds a password because the real name, or the
// space after it, was left out.
func userTarget(names ...string) string {
	shown := slices.Clone(names)
	for i, name := range names {
		if acl.HoldsPassword(name) || strings.Contains(name, ">") {
			shown[i] = "(redacted)"
		}
	}
	return strings.Join(shown, " ")
}
