package server

import (
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/command"
)

const removedLine = "-MASTERDOWN This node was removed from the cluster: use another node. Restart this one to rejoin.\r\n"

// TestDismissed has the node removed while clients are connected in all ways:
// every connection ends, and new ones get nothing but what operators need.
func TestDismissed(t *testing.T) {
	f := start(t, Options{})
	setter := dial(t, f.redis)
	setter.ask("SET k v", "+OK\r\n")
	idle, blocked, reader, sub, queued, watcher, monitor, old := dial(t, f.redis), dial(t, f.redis), dial(t, f.redis),
		dial(t, f.redis), dial(t, f.redis), dial(t, f.redis), dial(t, f.redis), dial(t, f.classic)
	idle.ask("PING", "+PONG\r\n")
	blocked.send("BRPOP q 0\r\n")
	reader.send("XREAD BLOCK 0 STREAMS s $\r\n")
	sub.ask("SUBSCRIBE c", "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n")
	queued.ask("MULTI", "+OK\r\n")
	watcher.ask("WATCH k", "+OK\r\n")
	old.send(words("GET k"))
	old.expect("$1\r\nv\r\n")
	eventually(t, "two clients wait", func() bool { return f.counts.Blocked.Load() == 2 })
	monitor.ask("MONITOR", "+OK\r\n")
	f.Dismiss()
	for _, w := range []*wire{setter, idle, blocked, reader, sub, queued, watcher, monitor, old} {
		w.closed()
	}
	for _, line := range []string{
		"GET k", "SET k v", "BRPOP q 0", "EVAL_RO 'return 1' 0", "EVAL 'return 1' 0", "SUBSCRIBE c", "PUBLISH c m", "WATCH k",
		"MULTI", "EXEC", "PING", "WAIT 0 0", "KEYS *", "DBSIZE", "DEBUG OBJECT k", "CLUSTER COUNTKEYSINSLOT 0", "RAFT BACKUP", "CONFIG SET maxclients 9",
	} {
		w := dial(t, f.redis)
		want := removedLine
		if line == "EXEC" {
			want = "-EXECABORT Transaction discarded because of: " + removedLine[1:]
		}
		w.ask(line, want)
		w.closed()
	}
	w := dial(t, f.classic)
	w.send(words("GET k"))
	w.expect(removedLine)
	w.closed()

	w = dial(t, f.redis) // all of a pipeline is answered
	w.send("GET k\r\nCLIENT SETNAME me\r\nSET k v\r\n")
	w.expect(removedLine + "+OK\r\n" + removedLine)
	w.closed()

	w = dial(t, f.redis)
	w.ask("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", "*-1\r\n")
	w.ask("CLUSTER SLOTS", "-CLUSTERDOWN The cluster is down\r\n")
	for _, line := range []string{"HELLO 2", "INFO", "RAFT STATUS", "RAFT DIGEST", "CLIENT LIST", "CONFIG GET *", "SLOWLOG GET", "ROLE", "COMMAND COUNT"} {
		if v := w.value(line); v.IsError() {
			t.Errorf("%s: %s", line, v.Str)
		}
	}
}

// A quarantined node answers operators only, and serves again when the quarantine is lifted.
func TestQuarantine(t *testing.T) {
	f := start(t, Options{})
	idle := dial(t, f.redis)
	idle.ask("SET k v", "+OK\r\n")
	f.Quarantine(true)
	idle.closed()
	for _, line := range []string{"GET k", "SET k w", "RAFT BACKUP"} {
		w := dial(t, f.redis)
		w.ask(line, "-"+errDiverged.Str+"\r\n")
		w.closed()
	}
	operator := dial(t, f.redis)
	operator.ask("RAFT KEEP b", "+OK\r\n")
	f.Quarantine(false)
	operator.ask("GET k", "$1\r\nv\r\n")
	if got := strings.Join(f.node.asked, ","); got != "keep b" {
		t.Errorf("the node was asked to %q", got)
	}
}

// TestRowsOfRemovedNode lists what a removed node still answers, so that no new
// command is among it by accident.
func TestRowsOfRemovedNode(t *testing.T) {
	var got []string
	for _, r := range command.NewTable().All {
		if !r.MembersOnly && r.Flags&spec.Container == 0 && !strings.HasSuffix(r.Name, "|HELP") {
			got = append(got, r.Name)
		}
	}
	want := strings.Fields(`ACL|CAT ACL|DRYRUN ACL|GENPASS ACL|GETUSER ACL|LIST ACL|LOAD ACL|LOG ACL|SAVE ACL|USERS ACL|WHOAMI
		AUTH CLIENT|CACHING CLIENT|CAPA CLIENT|GETNAME CLIENT|GETREDIR CLIENT|ID CLIENT|INFO CLIENT|KILL CLIENT|LIST
		CLIENT|NO-EVICT CLIENT|NO-TOUCH CLIENT|PAUSE CLIENT|READS CLIENT|REPLY CLIENT|SETINFO CLIENT|SETNAME
		CLIENT|TRACKING CLIENT|TRACKINGINFO CLIENT|UNBLOCK CLIENT|UNPAUSE
		CLUSTER|INFO CLUSTER|KEYSLOT CLUSTER|LINKS CLUSTER|MYID CLUSTER|MYSHARDID CLUSTER|NODES CLUSTER|REPLICAS CLUSTER|SHARDS
		CLUSTER|SLAVES CLUSTER|SLOTS
		COMMAND|COUNT COMMAND|DOCS COMMAND|GETKEYS COMMAND|GETKEYSANDFLAGS COMMAND|INFO COMMAND|LIST
		CONFIG|GET CONFIG|RESETSTAT CONFIG|REWRITE ECHO FAILOVER HELLO INFO LASTSAVE
		LATENCY|DOCTOR LATENCY|GRAPH LATENCY|HISTOGRAM LATENCY|HISTORY LATENCY|LATEST LATENCY|RESET MONITOR QUIT
		RAFT|DIGEST RAFT|HISTORY RAFT|KEEP RAFT|PROMOTE RAFT|REMOVE RAFT|STATUS RAFT|TRANSFER READONLY READWRITE RESET ROLE SELECT
		SENTINEL|CKQUORUM SENTINEL|CONFIG SENTINEL|FAILOVER SENTINEL|GET-MASTER-ADDR-BY-NAME SENTINEL|GET-PRIMARY-ADDR-BY-NAME
		SENTINEL|MASTER SENTINEL|MASTERS SENTINEL|MYID
		SENTINEL|PRIMARIES SENTINEL|PRIMARY SENTINEL|REPLICAS SENTINEL|RESET SENTINEL|SENTINELS SENTINEL|SLAVES SHUTDOWN SIMPLEDB|QUIT SIMPLEDB|SHUTDOWN SLOWLOG|GET SLOWLOG|LEN SLOWLOG|RESET TIME`)
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("a removed node answers\n%q, not\n%q", got, want)
	}
}
