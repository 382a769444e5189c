package access

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/server/internal/command"
)

func TestParseUsers(t *testing.T) {
	users, err := ParseUsers("# people\n\nuser joe on >pw ~* +@read (+set ~x)\n  user ann off\n")
	want := []UserLine{{"joe", []string{"on", ">pw", "~*", "+@read", "(+set", "~x)"}}, {"ann", []string{"off"}}}
	if err != nil || !reflect.DeepEqual(users, want) {
		t.Errorf("got %v, %v", users, err)
	}
	_, err = ParseUsers("user joe on +nosuch\nhunter2\nuser ann <hunter2\nuser\nuser bob #hunter2\nuser joe off\nuser eve on >hunter2 oops\n")
	if err == nil {
		t.Fatal("no error")
	}
	lines := strings.Split(err.Error(), "\n")
	for i, want := range []string{
		"line 1, user joe: word 4, +nosuch: Unknown command",
		"line 2 does not start with: user name",
		"line 3, user ann: word 3: The password",
		"line 4 does not start with: user name",
		"line 5, user bob: word 3: The password hash",
		"line 6: user joe is there twice",
		"line 7, user eve: word 5: Syntax error; if it belongs to the password",
	} {
		if i >= len(lines) || !strings.HasPrefix(lines[i], want) {
			t.Errorf("no %q at %d in:\n%v", want, i, err)
		}
	}
	if len(lines) != 7 || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got:\n%v", err)
	}
}

// TestParseUsersShowsNoPassword puts a password, with and without its sign, at each place of a line.
func TestParseUsersShowsNoPassword(t *testing.T) {
	words := strings.Fields("user joe on ~* (+get ~x) +@read")
	for _, password := range []string{"s3cr3t", "s3cr3t'", "': As3cr3t", "(s3cr3t", "+s3cr3t", "%s3cr3t", "=s3cr3t", "a s3cr3t", "a -s3cr3t", "a (s3cr3t"} {
		for _, sign := range []string{"", ">", "> ", "<", "#", "!"} {
			for at := 2; at <= len(words); at++ {
				line := strings.Join(slices.Insert(slices.Clone(words), at, sign+password), " ")
				if _, err := ParseUsers(line); err != nil && strings.Contains(err.Error(), "3cr3t") {
					t.Errorf("%s: %v", line, err)
				}
			}
		}
	}
	for line, want := range map[string]string{
		"user joe on s3cr3t ~* +@all": "line 1, user joe: word 4 is not a valid rule; a password needs > in front of it",
		"user joe>s3cr3t on x":        "line 1 has no space between the user name and the > of a password",
	} {
		if _, err := ParseUsers(line); err == nil || err.Error() != want {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestParseUsersWithoutName(t *testing.T) {
	hash := acl.Hash([]byte("s3cr3t"))
	for _, first := range []string{">s3cr3t on", "<s3cr3t", "#" + hash + " on", "!" + hash, "#" + strings.ToUpper(hash), "on >s3cr3t", "OFF >s3cr3t", ">s3cr3t oops",
		"~* on >s3cr3t", "+@all on", "-@all on", "&* on", "%R~x on", "reset on", "ALLKEYS on",
	} {
		_, err := ParseUsers("user " + first + " ~* +@all")
		if err == nil || err.Error() != `line 1 has no user name: the word after "user" is a rule` {
			t.Errorf("%s: %v", first, err)
		}
	}
	for line, want := range map[string]string{"user ann>s3cr3t on": "no space", "user ann on >s3cr3t\x00\x00": "zero byte"} {
		if _, err := ParseUsers(line); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cr3t") {
			t.Errorf("%q: %v", line, err)
		}
	}
	if _, err := ParseUsers("user resetter on\nuser on on >pw\nuser off off\nuser #ops on\nuser !x\n"); err != nil {
		t.Errorf("unusual names: %v", err)
	}
}

func TestUserChange(t *testing.T) {
	f := &Control{cfg: Config{Table: command.NewTable()}}
	users := acl.NewUsers()
	args, err := f.UserChange(users, UserLine{"joe", []string{"on", ">pw", "+get", "(+set ~x)"}})
	want := "SETUSER joe reset on #" + acl.Hash([]byte("pw")) + " +get (+set ~x)"
	if got := string(bytes.Join(args, []byte(" "))); got != " "+want || err != nil {
		t.Fatalf("%q, %v", got, err)
	}
	users, _ = users.Edit("joe", strings.Fields(want)[2:], nil)
	if args, err := f.UserChange(users, UserLine{"joe", []string{"on", "+get", ">pw", "(", "+set", "~x", ")"}}); args != nil || err != nil {
		t.Errorf("no change: %q, %v", args, err)
	}
	if args, err := f.UserChange(users, UserLine{"joe", []string{"off", "+get", ">pw", "(+set ~x)"}}); args == nil || err != nil {
		t.Errorf("a change: %q, %v", args, err)
	}
	if _, err := f.UserChange(users, UserLine{"joe", []string{"+nosuch"}}); err == nil {
		t.Error("a rule about no command")
	}
}
