package server

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

// names returns the names of the clients that CLIENT LIST tells of.
func names(text string) string {
	var all []string
	for _, m := range regexp.MustCompile(`(?m) name=(\S*) `).FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	return strings.Join(all, " ")
}

func TestClientFilters(t *testing.T) {
	f := start(t, Options{})
	me, b, c := dial(t, f.redis), dial(t, f.redis), dial(t, f.redis)
	me.ask("CLIENT SETNAME me", "+OK\r\n")
	b.ask("CLIENT SETNAME b", "+OK\r\n")
	c.ask("CLIENT SETNAME c", "+OK\r\n")
	b.ask("CLIENT SETINFO LIB-NAME lib", "+OK\r\n")
	b.ask("CLIENT SETINFO LIB-VER 1.2", "+OK\r\n")
	b.ask("CLIENT CAPA redirect other", "+OK\r\n")
	b.ask("SELECT 3", "+OK\r\n")
	c.ask("MULTI", "+OK\r\n")
	me.ask("ACL SETUSER joe on nopass +@all", "+OK\r\n")
	b.ask("AUTH joe x", "+OK\r\n")
	idOf := func(w *wire) int64 {
		var id int64
		for _, s := range f.conns.List() {
			if s.Net.RemoteAddr().String() == w.LocalAddr().String() {
				id = s.ID
			}
		}
		return id
	}
	for line, want := range map[string]string{
		"":                         "me b c",
		fmt.Sprint("ID ", idOf(b)): "b",
		fmt.Sprintf("ID %d %d TYPE normal", idOf(b), idOf(c)):       "b c",
		fmt.Sprintf("ID %d ID %d 99 NAME c", idOf(b), idOf(c)):      "c",
		fmt.Sprintf("NOT-ID %d %d", idOf(b), idOf(c)):               "me",
		fmt.Sprintf("ADDR %s", c.LocalAddr()):                       "c",
		fmt.Sprintf("NOT-ADDR %s LADDR %s", c.LocalAddr(), f.redis): "me b",
		"NOT-LADDR " + f.redis:                                      "",
		"IP 127.0.0.1":                                              "me b c",
		"NOT-IP 127.0.0.1":                                          "",
		"NAME me NAME b":                                            "b",
		"NOT-NAME b":                                                "me c",
		"LIB-NAME lib LIB-VER 1.2":                                  "b",
		"NOT-LIB-NAME lib":                                          "me c",
		"LIB-NAME lib NOT-LIB-VER 1.2":                              "",
		"DB 3":                                                      "b",
		"NOT-DB 3":                                                  "me c",
		"USER joe":                                                  "b",
		"NOT-USER joe":                                              "me c",
		"FLAGS N":                                                   "me b",
		"FLAGS x":                                                   "c",
		"NOT-FLAGS N":                                               "c",
		"CAPA r":                                                    "b",
		"NOT-CAPA r":                                                "me c",
		"SKIPME yes":                                                "b c",
		"SKIPME no TYPE PRIMARY":                                    "",
		"NOT-TYPE pubsub":                                           "me b c",
		"MAXAGE 1000":                                               "",
		"IDLE 1000":                                                 "",
	} {
		if got := names(me.value("CLIENT LIST " + line).Str); got != want {
			t.Errorf("CLIENT LIST %s: %q, want %q", line, got, want)
		}
	}
	for line, want := range map[string]string{
		"FLAGS NZ": "ERR Unknown flags found in the provided filter: NZ", "NOT-CAPA q": "ERR Unknown capa found in the NOT-CAPA filter: q",
		"USER nobody": "ERR No such user 'nobody'", "NAME": "ERR syntax error", "NOT-SKIPME yes": "ERR syntax error",
		"NOT-IDLE 1": "ERR syntax error", "IDLE 0": "ERR idle should be greater than 0", "IDLE x": "ERR idle is not an integer or out of range",
		"DB x": "ERR DB index is out of range",
	} {
		me.ask("CLIENT LIST "+line, "-"+want+"\r\n")
	}
	me.ask("CLIENT KILL NAME c NOT-ID 99", ":1\r\n")
	c.closed()
	eventually(t, "two clients", func() bool { return f.conns.Total() == 2 })
	me.ask("CLIENT KILL NOT-NAME x", ":1\r\n")
	b.closed()
}

// TestClientMemory has CLIENT LIST tell of what clients make the node hold.
func TestClientMemory(t *testing.T) {
	f := start(t, Options{})
	me, other := dial(t, f.redis), dial(t, f.redis)
	field := func(name string) string {
		m := regexp.MustCompile(" " + name + `=(\S*)`).FindStringSubmatch(me.value("CLIENT LIST SKIPME yes").Str)
		if m == nil {
			return ""
		}
		return m[1]
	}
	other.ask("MULTI", "+OK\r\n")
	other.ask("SET key "+strings.Repeat("x", 1000), "+QUEUED\r\n")
	if got := field("multi-mem"); len(got) != 4 {
		t.Errorf("multi-mem=%s", got)
	}
	other.ask("DISCARD", "+OK\r\n")
	other.send("SET half") // of a request
	eventually(t, "half a request", func() bool { return field("qbuf") == "8" })
	if got := field("qbuf-free"); got == "0" {
		t.Errorf("qbuf-free=%s", got)
	}
	other.send(" 1\r\nBLPOP 12345 678 0\r\n")
	other.expect("+OK\r\n")
	eventually(t, "the arguments of BLPOP", func() bool { return field("argv-mem") == "14" })
	if fd, total := field("fd"), field("tot-mem"); fd == "-1" || len(total) < 4 {
		t.Errorf("fd=%s, tot-mem=%s", fd, total)
	}
	line := me.value("CLIENT INFO").Str
	if !strings.Contains(line, " qbuf=13 ") || !strings.Contains(line, " argv-mem=10 ") {
		t.Errorf("CLIENT INFO: %s", line)
	}
}

// TestPauseWrites has a pause of writes hold back what Redis might send to its replicas.
func TestPauseWrites(t *testing.T) {
	f := start(t, Options{})
	w := dial(t, f.redis)
	w.value("FUNCTION LOAD \"#!lua name=l\\nredis.register_function{function_name='r', callback=function() return 1 end, flags={'no-writes'}} redis.register_function('w', function() return 1 end)\"")
	sha := w.value("SCRIPT LOAD \"#!lua flags=no-writes\\nreturn 1\"").Str
	w.ask("CLIENT PAUSE 100000 WRITE", "+OK\r\n")
	for _, line := range strings.Split(pausedAsRedis, "\n") {
		line, held := strings.CutPrefix(strings.ReplaceAll(line, "$1", sha), "held: ")
		other := dial(t, f.redis)
		other.send(line + "\r\n")
		if !held {
			other.next()
			continue
		}
		other.SetReadDeadline(time.Now().Add(hangGuard))
		eventually(t, line+" to wait", func() bool { return f.counts.Blocked.Load() == 1 })
		w.ask("CLIENT UNPAUSE", "+OK\r\n")
		other.next()
		w.ask("CLIENT PAUSE 100000 WRITE", "+OK\r\n")
	}
}

// pausedAsRedis has commands, and which of them a pause of writes holds back.
const pausedAsRedis = `held: SET a 1
GET a
held: PFCOUNT p
held: PUBLISH c m
held: SPUBLISH c m
held: EVAL 'return 1' 0
EVAL "#!lua flags=no-writes\nreturn 1" 0
held: EVAL "#!lua\nreturn 1" 0
EVAL_RO 'return 1' 0
EVALSHA $1 0
held: EVALSHA nosuch 0
FCALL r 0
held: FCALL w 0
SCRIPT LOAD 'return 3'
CLIENT ID`
