package node

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/certs"
)

// TestPasswordFiles replaces a password while clients use the old one and the new one.
func TestPasswordFiles(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		dir := t.TempDir()
		current, other := filepath.Join(dir, "password"), filepath.Join(dir, "accepted-passwords")
		write := func(file, text string) {
			t.Helper()
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write(current, "old\n")
		c := startCluster(t, 1, func(conf *Config) { conf.PasswordFiles = []string{current, other} })
		client := func(password string) *redis.Client { return c.members[0].client(login("", password)) }
		good := func(password string) bool { return client(password).Ping(t.Context()).Err() == nil }
		stays := client("old")
		if err := stays.Ping(t.Context()).Err(); err != nil || good("") || good("new") {
			t.Fatalf("at the start: %v, none %v, new %v", err, good(""), good("new"))
		}
		write(other, "new\n")
		until(t, "both are good", func() bool { return good("old") && good("new") })
		write(current, "new")
		if err := os.Remove(other); err != nil {
			t.Fatal(err)
		}
		until(t, "the old one has ended", func() bool { return good("new") && !good("old") })
		if err := stays.Ping(t.Context()).Err(); err != nil {
			t.Errorf("a client that was logged in: %v", err)
		}
		write(current, "\n") // must not let everybody in
		untilScraped(t, "it is reported", func() bool { return c.members[0].metric(`trivet_file_faulty{file="password"}`) == "1" })
		if good("") || !good("new") {
			t.Errorf("an empty file: none %v, new %v", good(""), good("new"))
		}
		for _, conf := range []Config{{PasswordFiles: []string{current}}, {PasswordFiles: []string{current}, Password: "x"}} {
			if _, err := configuredPasswords(&conf); err == nil {
				t.Errorf("%q is accepted", conf.Password)
			}
		}
	})
}

// TestFilesCutOff truncates and empties each file of secrets while the node runs.
func TestFilesCutOff(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		files := []struct {
			label, text string
			cut         int // leaves something valid
			path        string
		}{
			{label: "password", text: "s3cret\n", cut: 1},
			{label: "users", text: "user joe on >pw ~* +@all -flushall\n", cut: len("user joe on >pw ~* +@all")},
			{label: "peer-secret", text: testSecret + "\n", cut: 20},
			{label: "gossip-key", text: strings.Repeat("MDEy", 10) + "MDE=\n", cut: 32},
		}
		for i := range files {
			files[i].path = saveFile(t, files[i].text)
		}
		m := startCluster(t, 1, func(conf *Config) {
			conf.PasswordFiles, conf.UsersFile = []string{files[0].path}, files[1].path
			conf.PeerSecret, conf.PeerSecretFile, conf.GossipKeyFile = "", files[2].path, files[3].path
		}).members[0]
		for _, f := range files {
			for _, size := range []int{f.cut, len(f.text), 0, f.cut, len(f.text)} {
				if err := os.WriteFile(f.path, []byte(f.text[:size]), 0o600); err != nil {
					t.Fatal(err)
				}
				time.Sleep(5 * reloadPeriod)
				if faulty := m.metric(`trivet_file_faulty{file="` + f.label + `"}`); (faulty == "0") != (size == len(f.text)) {
					t.Errorf("%s with %d bytes: faulty is %s", f.label, size, faulty)
				}
				if err := m.client(login("", "s3cret")).Ping(t.Context()).Err(); err != nil {
					t.Errorf("%s with %d bytes: the password gets %v", f.label, size, err)
				}
				if err := m.as("joe").FlushAll(t.Context()).Err(); !strings.HasPrefix(fmt.Sprint(err), "NOPERM") {
					t.Errorf("%s with %d bytes: joe's FLUSHALL gets %v", f.label, size, err)
				}
			}
		}
	})
}

// saveFile writes a file as it is, and returns its path.
func saveFile(t *testing.T, text string) string {
	t.Helper()
	dir := t.TempDir()
	certs.Put(t, dir, "file", []byte(text))
	return filepath.Join(dir, "file")
}

// redisUsers is what ACL SAVE writes for a Redis whose default user was never changed.
const redisUsers = "user app on #2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881 ~* resetchannels +@all -replicaof -@array\n" +
	"user default on nopass sanitize-payload ~* &* +@all\n"

// TestFilesAsSaved validates files of passwords, users and secrets as editors and Redis save them.
func TestFilesAsSaved(t *testing.T) {
	t.Parallel()
	passwordFile := func(text string) []string { return []string{saveFile(t, text)} }
	for name, c := range map[string]struct {
		conf           Config
		accepted       []string
		fault, warning string
	}{
		"comment":        {conf: Config{PasswordFiles: passwordFile("# production\ns3cret\n")}, accepted: []string{"s3cret"}},
		"BOM":            {conf: Config{PasswordFiles: passwordFile("\ufeffs3cret\r\n")}, accepted: []string{"s3cret"}},
		"trailing space": {conf: Config{PasswordFiles: passwordFile("s3cret \n")}, accepted: []string{"s3cret", "s3cret "}, warning: "ends with a space"},
		"only a comment": {conf: Config{PasswordFiles: passwordFile("# s3cret\n \n")}, fault: `lines that start with "# " do not count`},
		"comment or not": {conf: Config{PasswordFiles: passwordFile("#s3cret\nnew\n")}, fault: "line 1 could be a comment or a password"},

		"variable in a password file": {conf: Config{PasswordFiles: passwordFile("${s3cret}\n")}, fault: "set TRIVET_PASSWORD instead"},
		"variable in a secret file":   {conf: Config{PeerSecretFile: saveFile(t, "${s3cret_of_all_peers}\n")}, fault: "set TRIVET_PEER_SECRET instead"},
		"variable in a users file":    {conf: Config{UsersFile: saveFile(t, "user joe on >${s3cret}\n")}, fault: "user joe looks like a variable"},
		"variable in a flag":          {conf: Config{Password: "$(s3cret)"}, accepted: []string{"$(s3cret)"}, warning: "looks like a variable"},
		"no users":                    {conf: Config{UsersFile: saveFile(t, "")}, warning: "the users file has no users"},

		"nopass alone":        {conf: Config{UsersFile: saveFile(t, redisUsers)}},
		"nopass and password": {conf: Config{Password: "s3cret", UsersFile: saveFile(t, redisUsers)}, fault: "would turn off the configured password"},
		"nopass and file":     {conf: Config{PasswordFiles: passwordFile("s3cret"), UsersFile: saveFile(t, "user default on >a NOPASS")}, fault: "would turn off the configured password"},
		"nopass undone":       {conf: Config{Password: "s3cret", UsersFile: saveFile(t, "user default on nopass >s3cret")}, accepted: []string{"s3cret"}},
		"another password":    {conf: Config{Password: "s3cret", UsersFile: saveFile(t, "user default on >other")}, accepted: []string{"s3cret"}, warning: "overrides the configured password"},
		"default is off":      {conf: Config{Password: "s3cret", UsersFile: saveFile(t, "user default off nopass")}, accepted: []string{"s3cret"}, warning: "overrides the configured password"},
		"users with BOM":      {conf: Config{Password: "s3cret", UsersFile: saveFile(t, "\ufeffuser joe on nopass +get  # reads \r\n")}, accepted: []string{"s3cret"}},
		"gossip key with BOM": {conf: Config{GossipKeyFile: saveFile(t, "\ufeffMDEyMzQ1Njc4OWFiY2RlZg== \r\n")}},
	} {
		var log notes
		c.conf.Name, c.conf.BootstrapExpect, c.conf.Log = "a", 1, slog.New(slog.NewTextHandler(&log, nil))
		err := c.conf.Validate()
		switch said := log.b.String(); {
		case strings.Contains(fmt.Sprint(err, said), "s3cret"):
			t.Errorf("%s shows the password: %v %s", name, err, said)
		case (err == nil) != (c.fault == "") || !strings.Contains(fmt.Sprint(err), c.fault):
			t.Errorf("%s: got %v, want %q", name, err, c.fault)
		case (said == "") != (c.warning == "") || !strings.Contains(said, c.warning):
			t.Errorf("%s: logged %q, want %q", name, said, c.warning)
		case err == nil && !slices.Equal(c.conf.files.passwords.accepted(), c.accepted):
			t.Errorf("%s: accepts %q", name, c.conf.files.passwords.accepted())
		}
	}
}

// TestPasswordOverridden follows a password through a users file that would turn it off, and rules
// that do.
func TestPasswordOverridden(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		var log lockedBuffer
		users := saveFile(t, "user ops on >pw ~* &* +@all\n")
		c := startCluster(t, 1, func(conf *Config) {
			conf.Password, conf.UsersFile, conf.Log = "s3cret", users, slog.New(slog.NewTextHandler(&log, nil))
		})
		m := c.members[0]
		until(t, "the node is ready", m.Serves)
		overridden := func(want string) {
			t.Helper()
			untilScraped(t, "the metric is "+want, func() bool { return m.metric("trivet_password_overridden") == want })
		}
		certs.Put(t, filepath.Dir(users), "file", []byte("user ops on >pw ~* &* +@all\n"+redisUsers))
		untilScraped(t, "the file is refused", func() bool { return m.metric(`trivet_file_faulty{file="users"}`) == "1" })
		if m.client().Ping(t.Context()).Err() == nil || !strings.Contains(log.String(), "would turn off the configured password") {
			t.Errorf("the file has turned the password off, or the log does not say why not:\n%s", &log)
		}
		overridden("0")
		for _, step := range [][2]string{{"nopass", "NO PASSWORD"}, {"resetpass", "other passwords"}, {"off", "is off"}} {
			if err := m.as("ops").ACLSetUser(t.Context(), "default", step[0]).Err(); err != nil {
				t.Fatal(err)
			}
			until(t, "the log says "+step[1], func() bool { return strings.Contains(log.String(), step[1]) })
			overridden("1")
			if err := m.as("ops").ACLSetUser(t.Context(), "default", "on", ">s3cret").Err(); err != nil {
				t.Fatal(err)
			}
			overridden("0")
		}

		// The rule outlives the file that it came from.
		if err := m.as("ops").ACLSetUser(t.Context(), "default", "nopass").Err(); err != nil {
			t.Fatal(err)
		}
		m.stop()
		m.conf.UsersFile = ""
		m.start()
		overridden("1")
	})
}
