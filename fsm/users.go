package fsm

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// setUser accepts unknown commands and categories: the node that was asked has checked
// them, and it may be newer.
func setUser(tx *exec.Tx, args [][]byte) resp.Value {
	tx.ChargeAtOnce(tx.Store().Users.EditWork(string(args[2]), args[3:]))
	rules := make([]string, 0, len(args)-3)
	for _, arg := range args[3:] {
		rules = append(rules, string(arg))
	}
	users, fault := tx.Store().Users.Edit(string(args[2]), rules, nil)
	if fault != "" {
		return resp.Err("ERR " + fault)
	}
	if tx.Write {
		tx.Store().Users = users
	}
	return resp.OK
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

var errDefaultUser = resp.Err("ERR The 'default' user cannot be removed")

// As wraps a command that runs a script, so that it runs with the permissions of a user.
func As(user string, c *exec.Command, args [][]byte) (*exec.Command, [][]byte) {
	return exec.Lookup("TX|AS"), append([][]byte{nil, []byte(user), []byte(c.Name)}, args[1:]...)
}

func encodeUsers(e *value.Encoder, f *Frozen) {
	e.Uvarint(uint64(len(f.fields.Users.Names())))
	for _, name := range f.fields.Users.Names() {
		rules := f.fields.Users.Get(name).Rules()
		e.String(name)
		e.Uvarint(uint64(len(rules)))
		for _, rule := range rules {
			e.String(rule)
		}
	}
}

// unchanged reports whether there is only the default user, as it is in an empty state.
func unchanged(users *acl.Users) bool {
	return len(users.Names()) == 1 && sameRules(users, acl.NewUsers(), acl.Default)
}

func sameRules(a, b *acl.Users, name string) bool {
	return strings.Join(a.Get(name).Rules(), "\x00") == strings.Join(b.Get(name).Rules(), "\x00")
}

func decodeUsers(d *value.Decoder, s *State) {
	users := &acl.Users{}
	last := ""
	for n, i := d.Uvarint(), uint64(0); i < n && d.Err == nil; i++ {
		name := d.String()
		var rules []string
		for n := d.Uvarint(); n > 0 && d.Err == nil; n-- {
			rules = append(rules, d.String())
		}
		if d.Err != nil {
			return
		}
		var fault string
		if users, fault = users.Edit(name, rules, nil); fault != "" || i > 0 && name <= last {
			d.Fail("user that is wrong")
			return
		}
		if strings.Join(users.Get(name).Rules(), "\x00") != strings.Join(rules, "\x00") {
			d.Fail("user that is not as it was written")
		}
		last = name
	}
	if d.Err == nil && (users.Get(acl.Default) == nil || unchanged(users)) {
		d.Fail("list of users that is wrong")
		return
	}
	s.store.Users = users
}

func describeSetUser(tx *exec.Tx, args [][]byte, before *exec.Overview) exec.Action {
	name := string(args[2])
	if before.Users.Get(name) != nil && sameRules(before.Users, tx.Store().Users, name) {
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
