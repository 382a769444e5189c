package node

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/backend"
)

// Restore restores a backup without asking for its users.
func (n *Node) Restore(ctx context.Context, f io.ReadSeeker, force bool) (backup.Header, error) {
	done, err := n.RestoreBackup(ctx, f, backend.RestoreOptions{Force: force})
	return done.Header, err
}

// logins returns those of the candidates, each "user:password", that can log in. "open" stands for no login at all.
func (m *member) logins(candidates ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(candidates), func(c string) bool {
		if c == "open" {
			return m.reply("tcp", m.conf.Redis, "PING") != "+PONG"
		}
		return m.reply("tcp", m.conf.Redis, "AUTH "+strings.Replace(c, ":", " ", 1)) != "+OK"
	}), " ")
}

func (m *member) mustAs(user, password string, args ...any) any {
	m.c.t.Helper()
	v, err := m.client(login(user, password)).Do(m.c.t.Context(), args...).Result()
	if err != nil {
		m.c.t.Fatal(args, err)
	}
	return v
}

// TestRestoreAndAccess restores each kind of backup into each kind of cluster, with each choice.
func TestRestoreAndAccess(t *testing.T) {
	t.Parallel()
	const refused = "refused"
	for _, c := range []struct {
		source, password string // a rule for the backup's default user; the target's configured password
		level            string
		want             [3]string // unasked, none, all
	}{
		{"nopass", "conf", "", [3]string{"default:conf ours:pw", "default:conf ours:pw", "default:conf theirs:pw"}},
		{">old", "conf", "", [3]string{"default:conf ours:pw", "default:conf ours:pw", "default:conf theirs:pw"}},
		{"off", "conf", "", [3]string{"default:conf ours:pw", "default:conf ours:pw", "default:conf theirs:pw"}},
		{">old", "", "", [3]string{refused, "open default:conf default:old ours:pw", "default:old theirs:pw"}},
		{"on", "", "", [3]string{refused, "open default:conf default:old ours:pw", "open default:conf default:old theirs:pw"}},
		{"nopass", "conf", "5", [3]string{refused, refused, refused}},
		{"on", "conf", "5", [3]string{refused, refused, "default:conf theirs:pw"}},
	} {
		for i, users := range []acl.Import{acl.ImportUnasked, acl.ImportNone, acl.ImportAll} {
			t.Run(fmt.Sprint(c.source, ",", c.password, ",", c.level, ",", users), func(t *testing.T) {
				simulate(t, func(t *testing.T) {
					m := newCluster(t, 1, func(conf *Config) { conf.MaxLevel = c.level }).members[0]
					start := func() {
						m.start()
						until(t, "the node serves", func() bool { return m.Serves() && m.Level() == min(m.cfg.maxLevel(), fsm.NewestLevel) })
					}
					start()
					m.acl("SETUSER", "theirs", "on", ">pw", "~*", "+@all")
					m.must("CONFIG", "SET", "protected-mode", "no")
					m.acl("SETUSER", "default", c.source)
					file := m.backupBytes()
					m.stop()
					m.conf.DataDir, m.conf.Password = t.TempDir(), c.password
					start()
					m.mustAs("default", "conf", "ACL", "SETUSER", "ours", "on", ">pw")
					all := []string{"open", "default:conf", "default:old", "ours:pw", "theirs:pw"}
					want := m.logins(all...)
					done, err := m.RestoreBackup(t.Context(), bytes.NewReader(file), backend.RestoreOptions{Users: users})
					if (err != nil) != (c.want[i] == refused) {
						t.Fatalf("got %v, want %s", err, c.want[i])
					}
					if err == nil {
						want = c.want[i]
					}
					if got := m.logins(all...); got != want {
						t.Errorf("these can log in: %s; want %s", got, want)
					}
					if err == nil && slices.Contains(done.LeftOut, "theirs") == (users == acl.ImportAll) {
						t.Errorf("left out: %q", done.LeftOut)
					}
					if mode := m.external.policy.present().ProtectedMode; mode != "" && c.level == "" {
						t.Errorf("protected-mode is set to %s", mode)
					}
				})
			})
		}
	}
}

// A backup's nopass must not beat a password that is configured later, either.
func TestRestoredNoPassYields(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		m := startCluster(t, 1, nil).members[0]
		m.acl("SETUSER", "default", "nopass")
		if _, err := m.RestoreBackup(t.Context(), bytes.NewReader(m.backupBytes()), backend.RestoreOptions{Users: acl.ImportAll}); err != nil {
			t.Fatal(err)
		}
		m.stop()
		m.conf.Password = "conf"
		m.start()
		until(t, "the node serves", m.Serves)
		if got := m.logins("open", "default:conf"); got != "default:conf" {
			t.Errorf("these can log in: %s", got)
		}
	})
}

// filesWith returns the files below a directory that contain a text.
func filesWith(t *testing.T, dir, text string) (paths []string) {
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			if b, _ := os.ReadFile(path); bytes.Contains(b, []byte(text)) { // it may be gone
				paths = append(paths, path)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// TestStandbyAndAccess follows a primary first without its users, and then with them.
func TestStandbyAndAccess(t *testing.T) {
	t.Parallel()
	const secret = "the-password-of-the-link"
	primary := startCluster(t, 1, nil).members[0]
	primary.acl("SETUSER", "default", "nopass")
	primary.acl("SETUSER", "link", "on", ">"+secret, "~*", "+@all")
	primary.acl("SETUSER", "early", "on", ">pw")
	c := startCluster(t, 3, func(conf *Config) { conf.Password = "conf" })
	leader := c.settled()
	m, late := c.others(leader)[0], c.others(leader)[1]
	m.mustAs("default", "conf", "ACL", "SETUSER", "ours", "on", ">pw")
	syncs := 0
	check := func(want string) {
		t.Helper()
		syncs++
		primary.must("SET", "k", syncs)
		until(t, "the standby has caught up", func() bool { return m.peek("k") == fmt.Sprint(syncs) })
		if got := m.logins("open", "default:conf", "ours:pw", "early:pw", "later:pw"); got != want {
			t.Errorf("step %d: these can log in: %s; want %s", syncs, got, want)
		}
	}
	follow := []any{"RAFT", "FOLLOW", primary.conf.Redis, "AUTH", "link", secret}
	late.stop()
	m.mustAs("default", "conf", follow...)
	late.start()
	check("default:conf ours:pw")
	primary.acl("SETUSER", "later", "on", ">pw")
	primary.acl("DELUSER", "ours", "early")
	check("default:conf ours:pw")
	keys := func(m *member) []string {
		paths, _ := filepath.Glob(filepath.Join(m.conf.DataDir, "link-*.key"))
		return paths
	}
	until(t, "the node that was down has the key", func() bool { return len(keys(late)) == 1 })

	m.mustAs("default", "conf", append(follow, "USERS", "ALL")...)
	check("default:conf later:pw")
	m.mustAs("default", "conf", "SAVE")
	m.stop()
	m.start()
	primary.acl("SETUSER", "early", "on", ">pw")
	primary.acl("DELUSER", "later")
	primary.acl("SETUSER", "default", "resetpass", "nopass")
	check("default:conf early:pw")
	c.sameState()

	if bytes.Contains(m.backupBytes(), []byte(sealedPrefix)) {
		t.Error("a backup has the encrypted password")
	}
	for _, m := range c.members {
		if paths := filesWith(t, m.conf.DataDir, secret); paths != nil {
			t.Errorf("the password is in %q", paths)
		}
	}
	last, _ := cutSealed(m.replica.Link().Password)
	m.mustAs("default", "conf", "REPLICAOF", "NO", "ONE")
	until(t, "the key is gone", func() bool { return leader.external.keys.load(last) == nil })
}

// An open cluster does not become the standby of a protected one unless somebody has chosen what happens to the users.
func TestOpenStandbyOfProtectedPrimary(t *testing.T) {
	t.Parallel()
	primary := startCluster(t, 1, nil).members[0]
	primary.must("SET", "k", "v")
	primary.acl("SETUSER", "default", ">pw")
	for users, want := range map[string]string{"no": "stopped", "yes": "up"} {
		c := newCluster(t, 1, func(conf *Config) {
			conf.StandbyOf, conf.Primary.PasswordFile, conf.Primary.Users = primary.conf.Redis, saveFile(t, "pw\n"), users
		})
		m := c.members[0]
		m.start()
		until(t, "the link is "+want, func() bool { return m.replica.Link().State == want })
		if m.logins("open") != "" && m.peek("k") == "v" {
			t.Errorf("with --standby-users %s, anybody can read the data", users)
		}
	}
}

// TestRemovedCredentials takes each kind of credential out of the configuration, while the node runs and while it is down.
func TestRemovedCredentials(t *testing.T) {
	t.Parallel()
	const (
		app     = "user app on >pw ~* +@all\n"
		ownLine = "user default on >old ~* &* +@all\n" + app
		noFile  = "-"
	)
	type config struct{ users, passwords string }
	all := []string{"open", "default:old", "default:new", "default:added", "app:pw"}
	for name, c := range map[string]struct {
		steps   []config
		added   bool // ACL SETUSER adds a password after the first step
		restart bool // the change needs one
		want    string
	}{
		"the last user":     {steps: []config{{app, "old"}, {"# nobody\n", "old"}}, want: "default:old"},
		"an empty file":     {steps: []config{{app, "old"}, {"", "old"}}, want: "default:old"},
		"the whole file":    {steps: []config{{app, "old"}, {noFile, "old"}}, restart: true, want: "default:old"},
		"the default line":  {steps: []config{{ownLine, "old"}, {app, "new"}}, want: "default:new app:pw"},
		"the only password": {steps: []config{{ownLine, ""}, {app, ""}}, want: "app:pw"},
		"a later password":  {steps: []config{{ownLine, ""}, {app, ""}, {app, "new"}}, restart: true, want: "default:new app:pw"},
		"a kept password":   {steps: []config{{noFile, "old"}, {noFile, "new"}}, added: true, want: "default:new default:added"},
		"an overlap":        {steps: []config{{noFile, "old"}, {noFile, "old\nnew"}, {noFile, "new"}}, added: true, want: "default:new default:added"},
		"the flag":          {steps: []config{{noFile, "old"}, {noFile, ""}}, added: true, restart: true, want: "default:added"},
	} {
		for _, down := range slices.Compact([]bool{true, c.restart}) {
			t.Run(fmt.Sprint(name, ", down ", down), func(t *testing.T) {
				simulate(t, func(t *testing.T) {
					users, passwords := saveFile(t, ""), saveFile(t, "")
					configure := func(conf *Config, to config) {
						conf.UsersFile, conf.PasswordFiles = "", nil
						if to.users != noFile {
							conf.UsersFile = users
						}
						if to.passwords != "" {
							conf.PasswordFiles = []string{passwords}
						}
						if os.WriteFile(users, []byte(to.users), 0o600) != nil || os.WriteFile(passwords, []byte(to.passwords+"\n"), 0o600) != nil {
							t.Fatal("cannot write the files")
						}
					}
					m := startCluster(t, 1, func(conf *Config) { configure(conf, c.steps[0]) }).members[0]
					until(t, "the node serves", m.Serves)
					if c.added {
						m.mustAs("default", "old", "ACL", "SETUSER", "default", ">added")
					}
					for _, step := range c.steps[1:] {
						if down {
							m.kill()
						}
						configure(&m.conf, step)
						if down {
							m.start()
						}
						if step.users == "" {
							time.Sleep(emptyGrace / 2)
							if m.logins("app:pw") == "" {
								t.Error("an empty file counts at once")
							}
							time.Sleep(emptyGrace / 2)
						}
						time.Sleep(5 * reloadPeriod)
					}
					if got := m.logins(all...); got != c.want || m.users.isPending() {
						t.Errorf("these can log in: %s; want %s; pending: %v", got, c.want, m.users.isPending())
					}
				})
			})
		}
	}
}
