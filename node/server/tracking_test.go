package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

// A key can change before the session has sent what it read. The client must hear of the change
// after the reply: otherwise it drops its old copy, and keeps the one that it gets then.
func TestInvalidationFollowsReply(t *testing.T) {
	for _, mode := range []string{"", " BCAST", " OPTOUT"} {
		t.Run(mode, func(t *testing.T) {
			f := start(t, Options{})
			w := dial(t, f.redis)
			w.ask("SET k 1", "+OK\r\n")
			w.value("HELLO 3")
			w.ask("CLIENT TRACKING ON"+mode, "+OK\r\n")
			f.node.set(func() { f.node.afterRead = func() { f.Changed([]fsm.Signal{{Key: "k"}}) } })
			w.ask("GET k", "$1\r\n1\r\n>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\nk\r\n")
		})
	}
}

// trackingCases have a client's options and commands, and the invalidations that it gets by them
// and by MSET k 1 j 1 of another client, which come after the slash. Commas join the keys of a message.
var trackingCases = []struct{ options, commands, want string }{
	{"", `MGET k j`, "/ k j"},
	{"NOLOOP", `MGET k j; SET k 2; GET k`, "/ k j"},
	{"NOLOOP", `GET k; MULTI; DEL k; EXEC; GET k`, "/ k"},
	{"NOLOOP", `GET k; EVAL "redis.call('SET','k',5)" 0; GET k`, "/ k"},
	{"NOLOOP BCAST PREFIX k", `SET k 2`, "/ k"},
	{"", `EVAL "return redis.call('GET','k')" 1 j`, "/ k"},
	{"", `EVAL_RO "return redis.call('GET','k')" 1 j`, "/ k"},
	{"", `EVAL_RO "return 1" 1 k`, "/"},
	{"", `FCALL get 0 k`, "/ k"},
	{"", `FCALL_RO get 0 j`, "/ j"},
	{"", `AUTH joe x; EVAL "return redis.call('GET','k')" 0`, "/ k"},
	{"", `EVAL "redis.call('GET','k') redis.call('SET','k',5)" 0`, "k /"},
	{"", `EVAL "redis.call('SET','k',5) redis.call('GET','k')" 0`, "/ k"},
	{"", `EVAL "redis.call('GET','k') redis.call('SET','k',5) redis.call('GET','k')" 0`, "k / k"},
	{"", `EVAL "redis.call('GET','k') error('x')" 0`, "/ k"},
	{"", `EVAL "redis.pcall('LLEN','k')" 0`, "/ k"},
	{"", `EVAL "for i=1,11000 do redis.call('GET','k') end" 0`, "/ k"},
	{"", `EVAL "redis.call('GETEX','k')" 0`, "/"},
	{"", `MULTI; GET k; SET k 2; EXEC`, "k /"},
	{"", `MULTI; SET k 2; GET k; EXEC`, "/ k"},
	{"", `DEL k; MULTI; GET k; EVAL_RO "return redis.call('GET','j')" 0; EXEC`, "/ k j"},
	{"", `FLUSHALL`, "* /"},
	{"OPTIN", `EVAL "return redis.call('GET','k')" 0`, "/"},
	{"OPTIN", `CLIENT CACHING YES; FCALL get 0 k; FCALL get 0 j`, "/ k"},
	{"OPTIN", `CLIENT CACHING YES; CLIENT ID; GET k`, "/ k"},
	{"OPTIN", `MULTI; GET j; CLIENT CACHING YES; GET k; EXEC`, "/ k"},
	{"OPTOUT", `CLIENT CACHING NO; FCALL get 0 k; FCALL get 0 j`, "/ j"},
	{"OPTOUT", `CLIENT CACHING NO; GET; GET k; CLIENT CACHING NO; NOSUCH; GET j`, "/ k j"},
	{"OPTOUT", `CLIENT CACHING NO; CLIENT ID x; GET k`, "/"},
	{"BCAST PREFIX k PREFIX j", `MSET k2 1 x 1 k1 1 k2 2`, "k1,k2 / j k"},
}

// invalidated sends a command, and returns the invalidations that come before its reply.
func (w *wire) invalidated(line string) (told []string) {
	w.t.Helper()
	for v := w.value(line); v.Kind == resp.Push; v = w.next() {
		keys := []string{}
		for _, key := range v.Elems[1].Elems {
			keys = append(keys, key.Str)
		}
		if len(keys) == 0 {
			keys = append(keys, "*")
		}
		told = append(told, strings.Join(keys, ","))
	}
	return told
}

// checkTracking runs trackingCases on the server that connect reaches.
func checkTracking(t *testing.T, connect func() *wire) {
	other := connect()
	other.ask("ACL SETUSER joe on >x ~* +@all -keys", "+OK\r\n")
	other.value(`FUNCTION LOAD "#!lua name=l\nredis.register_function{function_name='get', flags={'no-writes'}, callback=function(_, a) return redis.call('GET', a[1]) end}"`)
	for _, tt := range trackingCases {
		other.ask("MSET k 0 j 0", "+OK\r\n")
		w := connect()
		w.value("HELLO 3")
		w.ask("CLIENT TRACKING ON "+tt.options, "+OK\r\n")
		var told []string
		for line := range strings.SplitSeq(tt.commands+"; PING", "; ") {
			told = append(told, w.invalidated(line)...)
		}
		other.ask("MSET k 1 j 1", "+OK\r\n")
		other.ask("PING", "+PONG\r\n") // Redis broadcasts at the end of its event loop
		if got := strings.Join(slices.Concat(told, []string{"/"}, w.invalidated("PING")), " "); got != tt.want {
			t.Errorf("%s %s: told of %q, want %q", tt.options, tt.commands, got, tt.want)
		}
		w.ask("QUIT", "+OK\r\n")
	}
}

func TestTrackedKeys(t *testing.T) {
	f := start(t, Options{})
	checkTracking(t, func() *wire { return dial(t, f.redis) })
	if f.TrackedReads() != nil {
		t.Error("a command is still expected")
	}
}

// checkRedirect redirects invalidations on the server that connect reaches.
func checkRedirect(t *testing.T, connect func() *wire) {
	const keys = "*1\r\n$1\r\nk\r\n"
	for setup, want := range map[string]string{
		"HELLO 3":      ">2\r\n$10\r\ninvalidate\r\n" + keys,
		"PSUBSCRIBE x": "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n" + keys,
	} {
		w, target, other := connect(), connect(), connect()
		id := target.value("CLIENT ID").Int
		target.value(setup)
		w.value("HELLO 3")
		w.ask(fmt.Sprint("CLIENT TRACKING ON REDIRECT ", id), "+OK\r\n")
		w.value("GET k")
		other.ask("SET k 1", "+OK\r\n")
		target.expect(want)

		w.value("GET k")
		target.ask("QUIT", "+OK\r\n")
		other.ask("SET k 2", "+OK\r\n")
		w.expect(fmt.Sprintf(">2\r\n$21\r\ntracking-redir-broken\r\n:%d\r\n", id))
		if flags := w.value("CLIENT TRACKINGINFO").Elems[1].Elems; len(flags) != 2 || flags[1].Str != "broken_redirect" {
			t.Errorf("%s: flags %+v", setup, flags)
		}
	}
}

func TestTrackingRedirect(t *testing.T) {
	f := start(t, Options{})
	checkRedirect(t, func() *wire { return dial(t, f.redis) })
}
