package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

// saveKeysIn returns an RDB file with a key in each of some databases.
func saveKeysIn(t *testing.T, databases ...int) string {
	const selectDB, wideLength, stringKey, endWithoutChecksum = 0xfe, 0x40, "\x00\x01k\x01v", "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	data := []byte("REDIS0009")
	for _, db := range databases {
		data = append(data, selectDB, wideLength|byte(db>>8), byte(db))
		data = append(data, stringKey...)
	}
	path := filepath.Join(t.TempDir(), "dump.rdb")
	if err := os.WriteFile(path, append(data, endWithoutChecksum...), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestImportNamesMissingDatabase(t *testing.T) {
	t.Parallel()
	nodes := cluster.Start(t, 1)
	nodes.Leveled()
	node := nodes.Leader()
	send(t, node, []any{"ACL", "SETUSER", "team", "on", ">pw", "~*", "+@all", "db=0,1"})
	for _, flags := range []string{"", "--dry-run", "--replace"} {
		command := func(file string, more ...string) []string {
			return append(append([]string{"import", file, "--addr", node.Redis}, strings.Fields(flags)...), more...)
		}
		failsWith(t, "databases 16, 20, and trivet at "+node.Redis+" has only 16 databases: first run CONFIG SET databases 21", command(saveKeysIn(t, 0, 15, 16, 20))...)
		failsWith(t, "database 256, and trivet can have only databases 0 to 255", command(saveKeysIn(t, 0, 256))...)
		failsWith(t, "database 2, which this user may not use", command(saveKeysIn(t, 0, 2), "--user", "team", "--password", "pw")...)
	}
	client := node.Client()
	defer client.Close()
	if info := client.Info(t.Context(), "keyspace").Val(); strings.Contains(info, "keys=") {
		t.Errorf("a refused import has written keys: %s", info)
	}
	contains(t, mustCall(t, "import", saveKeysIn(t, 0, 15), "--addr", node.Redis), "database 15: 1 key written")
}

func TestJobCommandsOfConfinedUser(t *testing.T) {
	t.Parallel()
	nodes := cluster.Start(t, 1)
	nodes.Leveled()
	node := nodes.Leader()
	const fill = `for db, name in pairs({[0] = 'secret', [2] = 'mail', [3] = 'secret'}) do
		redis.call('SELECT', db)
		redis.call('HSET', 'bull:' .. name .. ':meta', 'version', 'bullmq:6.7.0')
		redis.call('HSET', 'bull:' .. name .. ':1', 'name', 'send', 'timestamp', 1, 'failedReason', 'timeout')
		redis.call('ZADD', 'bull:' .. name .. ':failed', 1, 1)
	end return 1`
	send(t, node, []any{"EVAL", fill, 0}, []any{"ACL", "SETUSER", "team", "on", ">pw", "~*", "+@all", "-@dangerous", "db=2"})
	backup := filepath.Join(t.TempDir(), "all.backup")
	mustCall(t, "backup", "--output", backup, "--addr", node.Redis)
	restore := "restore " + backup + " --queue bull:mail --db 2 --yes"
	step := func(command, want string) {
		t.Helper()
		out, err := call(t, append(strings.Fields(command), "--addr", node.Redis, "--user", "team", "--password", "pw")...)
		if err != nil {
			out += err.Error()
		}
		if !strings.Contains(out, want) || strings.Contains(out, "secret") {
			t.Errorf("%s: want %q in:\n%s", command, want, out)
		}
	}
	for _, s := range [][2]string{
		{"queues", "bull:mail"},
		{"queues --db 3", "No permissions to access database 3"},
		{"peek bull:mail", "No permissions to access database 0; did you mean bull:mail with --db 2?"},
		{"peek bull:secrex --db 2", "no queue is called"},
		{"failures bull:mail --db 2", "timeout"},
		{"job bull:mail 1 --db 2", "send"},
		{"retry bull:mail 1 --db 2 --yes", "retried 1"},
		{"pause bull:mail --db 2 --yes", "paused"},
		{"purge bull:mail --db 2 --yes", "deleted 1"},
		{restore, "may not run RESTORE on the key bull:mail:1"},
	} {
		step(s[0], s[1])
	}
	send(t, node, []any{"ACL", "SETUSER", "team", "+restore"})
	step(restore, "1 failed added")
	step("failures bull:mail --db 2", "timeout")
}
