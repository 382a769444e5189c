package server

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/access"
	"github.com/trivetdb/trivet/resp"
)

const (
	askLeader   = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"
	leaderIs    = "*2\r\n$8\r\n10.0.0.2\r\n$4\r\n6379\r\n"
	sentinelErr = "ERR unknown"
)

// serveSentinel adds a Sentinel port, and returns its address.
func (f *fixture) serveSentinel(public bool) string {
	l := f.listen()
	go f.Serve(l, Port{Name: SentinelPort, Addr: "here:26379", Sentinel: true, Public: public}) // until the fixture ends
	return l.Addr().String()
}

// TestSentinelPortCommands tries every command of the table, before and after a login with all permissions.
func TestSentinelPortCommands(t *testing.T) {
	t.Parallel()
	f := start(t, Options{Passwords: []string{"secret"}})
	addr := f.serveSentinel(true)
	own := []string{"AUTH", "CLIENT", "HELLO", "INFO", "PING", "PSUBSCRIBE", "PUNSUBSCRIBE", "QUIT", "ROLE", "SENTINEL", "SUBSCRIBE", "UNSUBSCRIBE",
		"CLIENT|GETNAME", "CLIENT|ID", "CLIENT|SETINFO", "CLIENT|SETNAME"}
	guest, admin := dial(t, addr), dial(t, addr)
	admin.ask("AUTH secret", "+OK\r\n")
	for _, r := range f.table.All {
		if r.Flags&spec.ClassicOnly != 0 || slices.Contains(own, r.Name) {
			continue
		}
		words := strings.Split(r.Name, "|")
		for len(words) < max(r.Arity, -r.Arity) {
			words = append(words, "mymaster")
		}
		line := strings.Join(words, " ")
		before, after := guest.value(line).Str, admin.value(line).Str
		switch {
		case words[0] != "SENTINEL":
			if !strings.HasPrefix(before, sentinelErr) || !strings.HasPrefix(after, sentinelErr) {
				t.Errorf("%s: %q, and after the login %q", line, before, after)
			}
		case strings.HasPrefix(after, sentinelErr+" command"), strings.HasPrefix(after, "NOAUTH"):
			t.Errorf("%s after the login: %q", line, after)
		case r.Flags&spec.Admin != 0 || r.Name == "SENTINEL|CONFIG":
			if before != access.ErrNoAuth.Str {
				t.Errorf("%s without a login: %q", line, before)
			}
		case before != after:
			t.Errorf("%s: %q, and after the login %q", line, before, after)
		}
	}
	f.node.set(func() {
		if want := []string{"transfer "}; !slices.Equal(f.node.asked, want) {
			t.Errorf("the node was asked for %q, want %q", f.node.asked, want)
		}
	})
}

func TestSentinelPortSaysWhatItIs(t *testing.T) {
	t.Parallel()
	f := start(t, Options{Passwords: []string{"secret"}})
	w := dial(t, f.serveSentinel(true))
	w.ask("ROLE", "*2\r\n$8\r\nsentinel\r\n*1\r\n$8\r\nmymaster\r\n")
	w.ask("INFO replication", "$0\r\n\r\n")
	for line, want := range map[string]string{
		"INFO server": "\r\nredis_mode:sentinel\r\n", "INFO all": "\r\ntcp_port:26379\r\n", "INFO": "\r\nmaster0:name=mymaster,status=ok,address=10.0.0.2:6379,",
	} {
		if got := w.value(line).Str; !strings.Contains(got, want) {
			t.Errorf("%s lacks %q:\n%s", line, want, got)
		}
	}
	if got := string(w.value("HELLO 3").Append(nil, resp.RESP3)); !strings.Contains(got, "mode\r\n$8\r\nsentinel\r\n") || strings.Contains(got, "role") {
		t.Errorf("HELLO: %q", got)
	}
}

func TestSentinelPortLogins(t *testing.T) {
	t.Parallel()
	f := start(t, Options{Passwords: []string{"secret"}})
	public, closed := f.serveSentinel(true), f.serveSentinel(false)
	admin := dial(t, f.redis)
	admin.ask("AUTH secret", "+OK\r\n")
	admin.ask("ACL SETUSER app on >pass +get", "+OK\r\n")
	for _, c := range []struct{ addr, login, reply, question, failover string }{
		{public, "PING", "PONG", "", "NOAUTH"},
		{public, "AUTH secret", "OK", "", "OK"},
		{public, "AUTH other", "OK", "", "NOAUTH"},
		{public, "AUTH default other", "OK", "", "NOAUTH"},
		{public, "HELLO 2 AUTH default secret", "", "", "OK"},
		{public, "HELLO 2 AUTH default other", "", "", "NOAUTH"},
		{public, "AUTH app pass", "OK", "", "NOPERM"},
		{public, "AUTH app other", "WRONGPASS", "", "NOAUTH"},
		{public, "AUTH default secret more", "ERR", "", "NOAUTH"},
		{closed, "PING", "NOAUTH", "NOAUTH", "NOAUTH"},
		{closed, "HELLO 2", "NOAUTH", "NOAUTH", "NOAUTH"},
		{closed, "AUTH other", "WRONGPASS", "NOAUTH", "NOAUTH"},
		{closed, "AUTH app pass", "OK", "NOPERM", "NOPERM"},
		{closed, "AUTH secret", "OK", "", "OK"},
	} {
		w := dial(t, c.addr)
		for _, step := range [][2]string{{c.login, c.reply}, {askLeader, c.question}, {"SENTINEL FAILOVER mymaster", c.failover}} {
			if got, _, _ := strings.Cut(w.value(step[0]).Str, " "); got != step[1] {
				t.Errorf("public %v, after %s: %s gets %q, want %q", c.addr == public, c.login, step[0], got, step[1])
			}
		}
	}
	admin.ask("ACL SETUSER default nopass", "+OK\r\n")
	dial(t, public).ask("AUTH secret", "+OK\r\n")
}

// Subscribers of the Sentinel port get its events, and nothing that clients publish, not even under an event's name.
func TestSentinelPortEvents(t *testing.T) {
	t.Parallel()
	f := start(t, Options{})
	w := dial(t, f.serveSentinel(true))
	w.ask(askLeader, leaderIs)
	w.value("PSUBSCRIBE *")
	publisher := dial(t, f.redis)
	publisher.ask("PUBLISH orders 12", ":0\r\n")
	publisher.ask("PUBLISH +switch-master forged", ":0\r\n")
	f.SwitchMaster(Member{Redis: "a:1"}, Member{Redis: "b:2"})
	if got := w.next().Elems; got[2].Str != "+switch-master" || got[3].Str != "mymaster a 1 b 2" {
		t.Errorf("got %+v", got)
	}
	w.ask("PING", "*2\r\n$4\r\npong\r\n$0\r\n\r\n")
}

// Workers must find the leader while the cluster is full or paused.
func TestSentinelPortAlwaysAnswers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startInMemory(t, Options{})
		admin, w := f.dial(f.redis), f.dial(f.serveSentinel(true))
		admin.ask("SET key value", "+OK\r\n")
		admin.ask("CONFIG SET maxmemory 1", "+OK\r\n")
		admin.ask("CLIENT PAUSE 10000 ALL", "+OK\r\n")
		began := time.Now()
		w.ask(askLeader, leaderIs)
		w.ask("SUBSCRIBE +sdown", "*3\r\n$9\r\nsubscribe\r\n$6\r\n+sdown\r\n:1\r\n")
		if took := time.Since(began); took > time.Second {
			t.Errorf("that took %v", took)
		}
	})
}

// Clients without a login may stay, but cannot keep others out, nor take much memory.
func TestSentinelPortGuests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const places = 8
		f := startInMemory(t, Options{Passwords: []string{"secret"}, Settings: fsm.Configured{"maxclients": fmt.Sprint(places)}})
		addr := f.serveSentinel(true)
		var guests []*wire
		for range 3 * places {
			w := f.dial(addr)
			w.ask(askLeader, leaderIs)
			guests = append(guests, w)
		}
		silent := f.dial(addr)
		time.Sleep(time.Hour)
		for _, w := range append(guests, silent) {
			w.Conn.SetDeadline(time.Now().Add(hangGuard))
		}
		silent.closed()
		for _, w := range guests[:len(guests)-places/4] {
			w.closed()
		}
		for _, w := range guests[len(guests)-places/4:] {
			w.ask(askLeader, leaderIs)
		}
		last := guests[len(guests)-1]
		for i := 0; !last.value(fmt.Sprint("SUBSCRIBE event", i)).IsError(); i++ {
			if i == 100 {
				t.Fatal("a guest's subscriptions have no limit")
			}
		}
		large := f.dial(addr)
		large.ask("PING", "+PONG\r\n")
		large.send("*2\r\n$4\r\nPING\r\n$1000000\r\n")
		if v := large.next(); !strings.Contains(v.Str, "unauthenticated") {
			t.Errorf("a guest's large request gets %+v", v)
		}
		for range places {
			f.dial(f.redis).ask("AUTH secret", "+OK\r\n")
		}
		f.dial(addr).expect("-ERR max number of clients reached\r\n")
	})
}

func TestSentinelPortIsProtected(t *testing.T) {
	t.Parallel()
	f := start(t, Options{})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go f.Serve(remote{l}, Port{Name: SentinelPort, Sentinel: true, Public: true})
	w := dial(t, l.Addr().String())
	w.expect(string(access.ErrProtected.Append(nil, resp.RESP2)))
	w.closed()
}
