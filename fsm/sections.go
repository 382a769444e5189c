package fsm

import (
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/internal/commands/admin"
	"github.com/trivetdb/trivet/fsm/value"
)

func encodeLevel(e *value.Encoder, f *Frozen) { e.Uvarint(f.fields.Level) }

func decodeLevel(d *value.Decoder, s *State) {
	again := s.store.Level > 0
	switch s.store.Level = d.Uvarint(); {
	case d.Err != nil:
	case again || s.store.Level == 0:
		d.Fail("level that is wrong")
	case s.store.Level > NewestLevel:
		d.Err = fmt.Errorf("state of level %d of the cluster, past %d: %w", s.store.Level, NewestLevel, ErrNewer)
	}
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
	return len(users.Names()) == 1 && admin.SameRules(users, acl.NewUsers(), acl.Default)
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
