package acl

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func userWith(t *testing.T, rules string) *User {
	t.Helper()
	users, fault := NewUsers().Edit("u", strings.Fields(rules), nil)
	if fault != "" {
		t.Fatalf("%s: %s", rules, fault)
	}
	return users.Get("u")
}

// TestEveryDatabase gives each number to a user, alone and beside its mirror image.
func TestEveryDatabase(t *testing.T) {
	for db := range MaxDatabases {
		want := []int{db, MaxDatabases - 1 - db}
		u := userWith(t, fmt.Sprintf("~* db=%d,%d", want[0], want[1]))
		slices.Sort(want)
		for _, u := range []*User{u, userWith(t, strings.Join(u.Rules(), " "))} {
			if got := slices.Collect(u.Databases().Each()); !slices.Equal(got, want) {
				t.Errorf("%s has %v, want %v", u.Line(), got, want)
			}
		}
	}
	if _, fault := NewUsers().Edit("u", []string{fmt.Sprint("db=", MaxDatabases)}, nil); !strings.HasSuffix(fault, string(faultDatabase)) {
		t.Errorf("a number past the last: %q", fault)
	}
}

func TestDatabasesOfUser(t *testing.T) {
	for rules, want := range map[string]string{
		"":                             "alldbs",
		"~* db=1 alldbs":               "alldbs",
		"~* db=1 (+config|get)":        "db=1",
		"(~a db=1) (%R~b db=2) (db=3)": "db=1,2",
		"~* db=1 (+get ~shared)":       "alldbs",
		"~* resetdbs":                  "resetdbs",
	} {
		if got := userWith(t, rules).Databases().String(); got != want {
			t.Errorf("%q: %s, want %s", rules, got, want)
		}
	}
}

func TestChannelsOfDatabases(t *testing.T) {
	u := userWith(t, "&* db=1,200")
	for _, kind := range notificationKinds {
		for db := range MaxDatabases {
			channel := fmt.Sprintf("%s@%d__:__keyspace@1__:k", kind, db)
			if got := u.HasChannel(channel, false); got != (db == 1 || db == 200) {
				t.Errorf("%s is allowed: %v", channel, got)
			}
		}
	}
	for _, channel := range []string{"news", "__redis__:invalidate", "__sentinel__:hello", "__app@2__:x", "__keyspace@2"} {
		if !u.HasChannel(channel, false) {
			t.Errorf("%s is denied", channel)
		}
	}
}
