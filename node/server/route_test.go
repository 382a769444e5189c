package server

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/spec"
)

// TestLeaderAware checks which commands make a follower redirect a connection, in each mode.
func TestLeaderAware(t *testing.T) {
	t.Parallel()
	const moved = "MOVED 0 10.0.0.2:6379"
	aware := map[string]bool{
		"CLUSTER SLOTS": true, "CLUSTER SHARDS": true, "cluster nodes": true, "RESET;CLUSTER SLOTS": true,
		"CLUSTER SLOTS;RESET": false, "CLUSTER SLOTS now": false, "CLUSTER INFO": false, "CLUSTER MYID": false, "CLUSTER KEYSLOT k": false,
		"INFO cluster": false, "HELLO 2": false, "ROLE": false, "READONLY": false, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster": false,
	}
	for mode, opts := range map[string]Options{"auto": {RedirectAware: true}, "redirect": {Redirect: true}, "forward": {}} {
		f := start(t, opts)
		f.node.set(func() { f.node.follows = true })
		bystander := dial(t, f.redis)
		for lines, isAware := range aware {
			w := dial(t, f.redis)
			for line := range strings.SplitSeq(lines, ";") {
				w.value(line)
			}
			want := opts.Redirect || opts.RedirectAware && isAware
			if got := w.value("SET k v"); (got.Str == moved) != want {
				t.Errorf("%s: after %s, SET gets %q", mode, lines, got.Str)
			}
			w.value("MULTI")
			if got := w.value("SET k v"); (got.Str == moved) != want {
				t.Errorf("%s: after %s, SET in a transaction gets %q", mode, lines, got.Str)
			}
			if got := bystander.value("SET k v"); (got.Str == moved) != opts.Redirect {
				t.Errorf("%s: after %s, another connection gets %q", mode, lines, got.Str)
			}
		}
	}
}

// A client that was refused the topology has no reason to take the node for one of Redis Cluster.
func TestNotLeaderAwareAfterRefusal(t *testing.T) {
	t.Parallel()
	f := start(t, Options{RedirectAware: true})
	w := dial(t, f.redis)
	f.node.set(func() { f.node.noLeader = true })
	w.ask("CLUSTER SLOTS", "-CLUSTERDOWN The cluster is down\r\n")
	f.node.set(func() { f.node.follows, f.node.noLeader = true, false })
	w.ask("SET k v", "+OK\r\n")
	dial(t, f.classic).ask("+SET k v", ":1\r\n")
}

func TestRouteOf(t *testing.T) {
	for _, c := range []struct {
		flags spec.Flag
		away  bool
		want  route
	}{
		{spec.Local, false, toNode}, {spec.Local, true, toNode},
		{spec.Read | spec.Fast, false, toState}, {spec.Read, true, toState},
		{spec.Write, false, toLog}, {spec.Write | spec.DenyOOM, true, toOther},
		{spec.Logged | spec.MovableKeys, true, toOther}, {spec.Logged | spec.PubSub, true, toLog},
	} {
		if got := routeOf(c.flags, c.away); got != c.want {
			t.Errorf("routeOf(%v, %v) = %v", c.flags.Names(), c.away, got)
		}
	}
}
