package fsm

import (
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// userCode has the commands that change users. The node answers those that show them,
// since it also knows the password from its flags.
var userCode = code{
	"ACL|DELUSER": delUser,
	"ACL|SETUSER": setUser,
	"TX|AS":       txAs,
}

// Users returns the users. The value is immutable: after a change there is another one.
func (s *State) Users() *acl.Users { return s.users }

// setUser accepts unknown commands and categories: the node that was asked has checked
// them, and it may be newer.
func setUser(tx *Tx, args [][]byte) resp.Value {
	tx.ChargeAtOnce(tx.st.users.EditWork(string(args[2]), args[3:]))
	rules := make([]string, 0, len(args)-3)
	for _, arg := range args[3:] {
		rules = append(rules, string(arg))
	}
	users, fault := tx.st.users.Edit(string(args[2]), rules, nil)
	if fault != "" {
		return resp.Err("ERR " + fault)
	}
	if tx.Write {
		tx.st.users = users
	}
	return resp.OK
}

func delUser(tx *Tx, args [][]byte) resp.Value {
	if slices.ContainsFunc(args[2:], func(arg []byte) bool { return string(arg) == acl.Default }) {
		return errDefaultUser
	}
	users := tx.st.users
	tx.Charge(cost.Times(len(args)-2, cost.Lookup))
	deleted := int64(0)
	for _, arg := range args[2:] {
		name := string(arg)
		if users.Get(name) != nil {
			tx.Charge(cost.Times(len(users.Names()), cost.Push)) // for the copy of the list
			users = users.Without(name)
			deleted++
			if tx.Write {
				tx.st.deleted = append(tx.st.deleted, name)
			}
		}
	}
	if tx.Write {
		tx.st.users = users
	}
	return resp.Int(deleted)
}

// TakeDeleted returns the users that were deleted since the last call. They may have been
// created again since.
func (s *State) TakeDeleted() []string {
	deleted := s.deleted
	s.deleted = nil
	return deleted
}

var errDefaultUser = resp.Err("ERR The 'default' user cannot be removed")

// RunsScript reports whether a command runs a script. Only these need the user when they
// are applied: nobody knows before which commands a script calls.
func RunsScript(c *Command) bool {
	return c != nil && c.Group == "scripting" && c.CountAt() > 0
}

// As wraps a command that runs a script, so that it runs with the permissions of a user.
func As(user string, c *Command, args [][]byte) (*Command, [][]byte) {
	return findRow("TX|AS"), append([][]byte{nil, []byte(user), []byte(c.Name)}, args[1:]...)
}

// txAs runs a script with the permissions of a user. If the user was deleted meanwhile,
// nothing is permitted.
func txAs(tx *Tx, args [][]byte) resp.Value {
	c := findRow(string(args[2]))
	if !RunsScript(c) || !c.ArityOK(len(args)-2) {
		return errs.Syntax
	}
	tx.become(string(args[1]))
	defer func() { tx.user = nil }()
	return c.Run(tx, args[2:])
}

// become applies the permissions of a user to everything after it.
func (tx *Tx) become(name string) {
	switch tx.user = tx.st.users.Get(name); {
	case tx.user == nil:
		tx.user = acl.Nobody(name)
	case tx.user.Everything():
		tx.user = nil
	}
}

// permit returns an error if the script's user must not call this.
func (tx *Tx) permit(c *Command, args [][]byte) resp.Value {
	if tx.user == nil {
		return resp.Nil
	}
	tx.Charge(cost.Times(len(args), cost.Element))
	call := tx.callOf(c, args)
	why, at, steps := tx.user.CheckWithin(call, tx.AtOnce())
	tx.ChargeAtOnce(steps)
	switch {
	case why == acl.Allowed:
		return resp.Nil
	case why == acl.DeniedPattern && tx.Has(level.ScriptPermissions):
		return SortDenied(args)
	case why == acl.DeniedPattern:
		why = acl.DeniedKey
	}
	tx.refuse(tx.user.Refuse(call, why, at))
	return errScriptDenied[why]
}

// callOf describes a script's call for the ACL check, as it was at the cluster's level.
func (tx *Tx) callOf(c *Command, args [][]byte) *acl.Call {
	call := c.CallOf(args, tx.categoriesOf(c))
	if c.Name == "DELEX" && !tx.Has(level.Redis8Permissions) { // it was a read even without a condition
		call.Keys[0].Access = acl.Read | acl.Write
	}
	if tx.Has(level.ScriptPermissions) {
		return call
	}
	if c.Name == "SET" && !spec.Said(args, 3, "GET") { // below level 3, only GET made SET a read
		call.Keys[0].Access = acl.Write
	}
	return call
}

// categoriesOf returns the ACL categories of a command that a script calls, or nil if they
// are those of its row.
func (tx *Tx) categoriesOf(c *Command) []string {
	if before := categoriesBefore[c.Name]; before != nil && !tx.Has(level.ScriptPermissions) {
		return before
	}
	if c.Group == spec.Queue && !tx.Has(level.Redis8Permissions) { // they were not in @list
		return slices.DeleteFunc(c.ACLCategories(), func(name string) bool { return name == "@list" })
	}
	if c.Name == "WAIT" && !tx.Has(level.Redis8Permissions) { // it was not in @blocking
		return []string{"@slow", "@connection"}
	}
	return scriptCategories[c.Name]
}

// scriptCategories are the categories of scriptRows.
var scriptCategories = map[string][]string{
	"PING": {"@fast", "@connection"}, "ECHO": {"@fast", "@connection"},
	"SELECT": {"@fast", "@connection"}, "TIME": {"@fast"}, "WAIT": {"@slow", "@blocking", "@connection"},
	"WAITAOF": {"@slow", "@blocking", "@connection"},
}

// categoriesBefore are the categories that level 3 has changed, as they were before.
var categoriesBefore = map[string][]string{
	"OBJECT|HELP": {"@keyspace", "@read", "@slow"}, "MEMORY|USAGE": {"@keyspace", "@read", "@slow"},
	"XGROUP|HELP": {"@read", "@stream", "@slow"}, "XINFO|HELP": {"@read", "@stream", "@slow"},
}

var errScriptDenied = map[acl.Reason]resp.Value{
	acl.DeniedCommand: resp.Err("ERR The user executing the script can't run this command or subcommand"),
	acl.DeniedKey:     resp.Err("ERR The user executing the script can't access at least one of the keys mentioned in the command arguments"),
	acl.DeniedChannel: resp.Err("ERR The user executing the script can't publish to the channel mentioned in the command"),
}

// maxRefusals bounds how many denied calls are recorded per entry.
const maxRefusals = 128

// A Refused is a call that a script's user was denied, for ACL LOG. It is not replicated.
type Refused struct {
	acl.Refusal
	Origin uint64 // the node whose client ran the script
}

// TakeRefusals returns the denied calls since the last call.
func (s *State) TakeRefusals() []Refused {
	refused := s.refused
	s.refused = nil
	return refused
}

// refuse records a denied call. Reads run concurrently and record nothing.
func (tx *Tx) refuse(r acl.Refusal) {
	if tx.Write && len(tx.st.refused) < maxRefusals {
		tx.st.refused = append(tx.st.refused, Refused{r, tx.batch.Origin.ID})
	}
}

func encodeUsers(e *value.Encoder, f *Frozen) {
	e.Uvarint(uint64(len(f.users.Names())))
	for _, name := range f.users.Names() {
		rules := f.users.Get(name).Rules()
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
	s.users = users
}
