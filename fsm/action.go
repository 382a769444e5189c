package fsm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/replication"
	"github.com/trivetdb/trivet/fsm/internal/settings"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// An Action is a change that operators must be able to trace: a flush, a restore, or a change of
// users, settings or the link. It is not replicated, and recording it is not charged.
type Action struct {
	Name   string // "FLUSHALL", "ACL SETUSER"
	Target string // databases, users, settings, backup or primary; never a password or its hash
	Keys   int    // that it deleted or replaced

	Script  bool // a script or function called it
	Primary bool // it came from the primary that the cluster follows

	Origin Origin // of the batch
	Seq    uint64 // of the batch
	Group  int    // in the batch, from 0
}

// TakeActions returns the actions that have taken effect since the last call.
func (s *State) TakeActions() []Action {
	actions := s.actions
	s.actions = nil
	return actions
}

// A describer compares the state with what it was before a command that has succeeded. It returns
// an Action without a Name if there is nothing to report.
type describer func(tx *Tx, args [][]byte, before *overview) Action

// An overview has the parts of the state that actions change.
type overview struct {
	keys     int
	users    *acl.Users
	settings *settings.Settings
	link     replication.Link
	loads    uint64
	loading  *loading
}

func (s *State) overview() *overview {
	o := &overview{users: s.users, settings: s.settings, link: s.link, loads: s.loads, loading: s.loading}
	for db := range keyspace.Databases {
		o.keys += s.Len(db)
	}
	return o
}

// describers has all commands that are actions.
var describers = map[string]describer{
	"FLUSHALL":                deletion("FLUSHALL"),
	"FLUSHDB":                 describeFlushDB,
	"FLUSH":                   describeFlushDB,
	"CLASSIC|FLUSH":           describeFlushDB,
	"SIMPLEDB|FLUSH":          describeFlushDB,
	"SIMPLEDB|FLUSHALL":       describeFlushDB,
	"SIMPLEDB|FLUSH_SCHEDULE": deletion("FLUSH_SCHEDULE"),
	"FUNCTION|FLUSH":          deletion("FUNCTION FLUSH"),
	"FUNCTION|RESTORE":        deletion("FUNCTION RESTORE"),
	"SWAPDB":                  describeSwap,
	"ACL|SETUSER":             describeSetUser,
	"ACL|DELUSER":             describeDelUser,
	"SETTINGS|SET":            describeSettings,
	"LOAD|END":                describeLoad,
	"LINK|FOLLOW":             describeLink,
	"LINK|END":                describeLink,
	"LINK|CLEAR":              deletion(fullSync),
}

const fullSync = "FULL SYNC"

// recordingActions wraps the function of a command that is an action. Clients, scripts and the
// primary all go through the wrapper, and other commands pay nothing for it.
func recordingActions(name string, run func(*Tx, [][]byte) resp.Value) func(*Tx, [][]byte) resp.Value {
	describe := describers[name]
	if describe == nil {
		return run
	}
	return func(tx *Tx, args [][]byte) resp.Value {
		if !tx.Write {
			return run(tx, args)
		}
		before := tx.st.overview()
		v := run(tx, args)
		if v.IsError() {
			return v
		}
		if a := describe(tx, args, before); a.Name != "" {
			a.Script, a.Primary = tx.InScript, tx.fromPrimary || a.Name == fullSync
			a.Origin, a.Seq, a.Group = tx.batch.Origin, tx.batch.Seq, tx.group
			tx.st.actions = append(tx.st.actions, a)
		}
		return v
	}
}

func deletion(name string) describer {
	return func(tx *Tx, _ [][]byte, before *overview) Action {
		return Action{Name: name, Keys: before.keys - tx.st.overview().keys}
	}
}

func describeFlushDB(tx *Tx, args [][]byte, before *overview) Action {
	a := deletion("FLUSHDB")(tx, args, before)
	a.Target = fmt.Sprint("db", tx.db)
	return a
}

func describeSwap(_ *Tx, args [][]byte, _ *overview) Action {
	if string(args[1]) == string(args[2]) {
		return Action{}
	}
	return Action{Name: "SWAPDB", Target: fmt.Sprintf("db%s db%s", args[1], args[2])}
}

func describeSetUser(tx *Tx, args [][]byte, before *overview) Action {
	name := string(args[2])
	if before.users.Get(name) != nil && sameRules(before.users, tx.st.users, name) {
		return Action{}
	}
	return Action{Name: "ACL SETUSER", Target: userTarget(name)}
}

func describeDelUser(tx *Tx, _ [][]byte, before *overview) Action {
	if before.users == tx.st.users {
		return Action{}
	}
	gone := slices.DeleteFunc(slices.Clone(before.users.Names()), func(name string) bool { return tx.st.users.Get(name) != nil })
	return Action{Name: "ACL DELUSER", Target: userTarget(gone...)}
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

func describeSettings(tx *Tx, _ [][]byte, before *overview) Action {
	changes := settings.Changes(before.settings, tx.st.settings)
	if changes == nil {
		return Action{}
	}
	return Action{Name: "CONFIG SET", Target: strings.Join(changes, " ")}
}

func describeLoad(tx *Tx, args [][]byte, before *overview) Action {
	switch {
	case tx.st.loads != before.loads && before.link.Follows():
		return Action{Name: fullSync, Keys: before.keys}
	case tx.st.loads != before.loads:
		return Action{Name: "RESTORE", Target: backupTarget(before.loading), Keys: before.keys}
	case string(args[2]) == loadMerge && tx.st.loading != before.loading:
		return Action{Name: "MERGE", Target: backupTarget(before.loading)}
	}
	return Action{} // it was sent again
}

// backupTarget names a state that has just been loaded by the index at which it was saved.
func backupTarget(l *loading) string {
	d := value.NewDecoder(&partReader{parts: l.parts}, ErrDamaged)
	if decodeHeader(d) != nil {
		return ""
	}
	return fmt.Sprint("backup@", d.Fixed64())
}

func describeLink(tx *Tx, _ [][]byte, before *overview) Action {
	switch now := &tx.st.link; {
	case now.Session == before.link.Session:
		return Action{}
	case now.Follows():
		return Action{Name: "FOLLOW", Target: now.Addr}
	}
	return Action{Name: "UNFOLLOW", Target: before.link.Addr}
}
