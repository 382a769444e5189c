package server

import (
	"io"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/node/server/internal/config"
	"github.com/trivetdb/trivet/resp"
)

// A user's own work limit applies to reads, writes and transactions.
func TestWorkLimitOfUser(t *testing.T) {
	t.Parallel()
	const script = "for i = 1, 450 do redis.call('LPOS', 'l', 'none') end return 1" // 45 million steps
	f := start(t, Options{})
	admin := dial(t, f.redis)
	admin.sendWords("EVAL", "for i = 1, 100 do redis.call('RPUSH', 'l', ('x'):rep(1000):byte(1, -1)) end", "0")
	admin.expect("$-1\r\n")
	admin.ask("ACL SETUSER guest on nopass ~* +@all", "+OK\r\n")
	admin.ask("CONFIG SET work-limit user:guest=20m", "+OK\r\n")
	if got, want := brief(admin.value("CONFIG GET work-limit")), "*2 $work-limit $10000000000 user:guest=20000000"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	for _, how := range []string{"EVAL", "EVAL_RO", "MULTI"} {
		for user, refused := range map[string]bool{"default": false, "guest": true} {
			w := dial(t, f.redis)
			w.ask("AUTH "+user+" any", "+OK\r\n")
			if how == "MULTI" {
				w.ask("MULTI", "+OK\r\n")
				w.sendWords("EVAL", script, "0")
				w.expect("+QUEUED\r\n")
				w.sendWords("EXEC")
			} else {
				w.sendWords(how, script, "0")
			}
			if v := w.next(); v.IsError() != refused || refused && !strings.Contains(v.Str, "20000000 steps that the setting work-limit") {
				t.Errorf("%s as %s: %s", how, user, brief(v))
			}
		}
	}
}

// A reply that no output buffer may hold is sent as the client reads it, and messages wait for its end.
func TestOversizedReply(t *testing.T) {
	t.Parallel()
	const size, count = 1 << 20, config.MaxReplies>>20 + 4
	f := start(t, Options{ClientMemory: 16 << 20})
	admin, w := dial(t, f.redis), dial(t, f.redis)
	admin.sendWords("EVAL", "local s = ('x'):rep(ARGV[1]) for i = 1, ARGV[2] do redis.call('RPUSH', 'l', s) end", "0", strconv.Itoa(size), strconv.Itoa(count))
	admin.expect("$-1\r\n")
	w.value("HELLO 3")
	w.value("SUBSCRIBE c")
	w.send("LRANGE l 0 -1\r\n")
	w.expect("*" + strconv.Itoa(count) + "\r\n")
	admin.ask("PUBLISH c later", ":1\r\n")

	second := dial(t, f.redis) // while that one holds more than all may
	second.send("LRANGE l 0 -1\r\n")
	eventually(t, "the second to wait", func() bool { return f.usage.Blocked() > 0 })

	readAll := func(w *wire) {
		for range count {
			w.expect("$" + strconv.Itoa(size) + "\r\n")
			if _, err := io.CopyN(io.Discard, w.In, size); err != nil {
				t.Fatal(err)
			}
			w.expect("\r\n")
		}
	}
	readAll(w)
	second.expect("*" + strconv.Itoa(count) + "\r\n")
	readAll(second)
	if v := w.next(); v.Kind != resp.Push || v.Elems[2].Str != "later" {
		t.Errorf("after the reply: %.100v", v)
	}

	admin.sendWords("CONFIG", "SET", "client-output-buffer-limit", "normal 100mb 0 0")
	admin.expect("+OK\r\n")
	admin.send("LRANGE l 0 -1\r\n")
	admin.closed()
}
