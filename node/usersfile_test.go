package node

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/textfile"
)

func TestOutline(t *testing.T) {
	t.Parallel()
	hash := acl.Hash([]byte("pw"))
	whole := "# was s3cr3t\n\n #" + hash + " s3cr3t\nuser a on\u00a0>s3cr3té <s3cr3té ~* # or s3cr3t\nuser b #" + hash + " !" + hash + " +get\nuser c on >s3cr3t\n"
	saved := outline(whole)
	if strings.Contains(saved, "3") || !strings.Contains(saved, "+get") {
		t.Errorf("the outline is\n%s", saved)
	}
	for n := range len(whole) {
		exact, masked := textfile.CheckComplete("f", whole, whole[:n]), textfile.CheckComplete("f", saved, outline(whole[:n]))
		if fmt.Sprint(exact) != fmt.Sprint(masked) {
			t.Errorf("%q: got %v, want %v", whole[:n], masked, exact)
		}
	}
}

func TestRestartWithTruncatedUsersFile(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		const (
			cut   = "user app on >pw ~* +@all\nuser ops on >Sekr3tops "
			two   = cut + "~* +@all"
			whole = two + "\nuser lim on >pw ~* +get\n"
		)
		file := saveFile(t, whole)
		m := startCluster(t, 1, func(conf *Config) { conf.UsersFile = file }).members[0]
		until(t, "the file is applied", m.Serves)
		all := fmt.Sprint(m.acl("LIST"))
		for i, step := range []struct {
			text    string
			restart bool
			users   string // "" if the file must be rejected
		}{
			{cut, true, ""},
			{cut, true, ""},
			{cut[:len(cut)-4], false, ""},
			{"", true, ""},
			{cut, false, ""},
			{whole, false, "[app default lim ops]"},
			{whole + "user new on >pw\n", false, "[app default lim new ops]"},
			{whole[:len(whole)-1], true, "[app default lim ops]"},
			{two, true, "[app default ops]"},
			{two, true, "[app default ops]"},
			{two + "\nuser new on >pw", true, "[app default new ops]"},
		} {
			if step.restart {
				m.kill()
			}
			if err := os.WriteFile(file, []byte(step.text), 0o600); err != nil {
				t.Fatal(err)
			}
			if step.restart {
				m.start()
			}
			until(t, "the node serves", m.Serves)
			time.Sleep(5 * reloadPeriod)
			if faulty := m.metric(`trivet_file_faulty{file="users"}`); (faulty == "1") != (step.users == "") {
				t.Errorf("step %d: faulty is %s", i, faulty)
			}
			what, want := "USERS", step.users
			if want == "" {
				what, want = "LIST", all
			}
			if got := fmt.Sprint(m.acl(what)); got != want {
				t.Fatalf("step %d: got %s, want %s", i, got, want)
			}
		}
		saved, err := m.dir.UsersOutline()
		if err != nil || saved == "" || strings.Contains(saved, "Sekr3t") {
			t.Errorf("the data directory has %q, %v", saved, err)
		}
	})
}
