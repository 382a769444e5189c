//go:build servers

package wire

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/raw"
)

// session is that of docs/classic_client.py: what the client sends, and what it
// gets.
var session = []struct{ send, want string }{
	{"*7\r\n$4\r\nMSET\r\n$2\r\nk1\r\n$2\r\nv1\r\n$2\r\nk2\r\n*3\r\n$4\r\nv2-0\r\n:1\r\n$4\r\nv2-2\r\n$2\r\nk3\r\n$2\r\nv3\r\n", ":3\r\n"},
	{words("GET", "k2"), "*3\r\n$4\r\nv2-0\r\n:1\r\n$4\r\nv2-2\r\n"},
	{words("MGET", "k3", "k1"), "*2\r\n$2\r\nv3\r\n$2\r\nv1\r\n"},
	{words("DELETE", "k1"), ":1\r\n"},
	{words("GET", "k1"), "$-1\r\n"},
	{words("DELETE", "k1"), ":0\r\n"},
	{"*3\r\n$3\r\nSET\r\n$2\r\nkx\r\n" + nested, ":1\r\n"},
	{words("GET", "kx"), nested},
	{words("FLUSH"), ":3\r\n"},
}

// nested is {'vx': {'vy': 0, 'vz': [1, 2, 3]}}.
const nested = "%1\r\n$2\r\nvx\r\n%2\r\n$2\r\nvy\r\n:0\r\n$2\r\nvz\r\n*3\r\n:1\r\n:2\r\n:3\r\n"

// TestClassicSession has the session with the leader, and with a follower that forwards.
func TestClassicSession(t *testing.T) {
	leader, forwards, _ := roles(t)
	for _, addr := range []string{leader.Classic, forwards.Classic} {
		c := raw.Connect(t, addr)
		c.SendText("+FLUSH\r\n")
		c.In.ReadString('\n')
		for _, s := range session {
			c.Ask(s.send, s.want)
		}
	}
	// The requests that are simple strings, in any case.
	c := raw.Connect(t, leader.Classic)
	c.Ask("+mset a 1 b 2\r\n+Get a\r\n+mget a b x\r\n+delete a\r\n+flush\r\n",
		":2\r\n$1\r\n1\r\n*3\r\n$1\r\n1\r\n$1\r\n2\r\n$-1\r\n:1\r\n:1\r\n")
}

// TestClassicSessionAtFollower asks a follower that redirects: it sends writes to the
// leader's classic port and answers reads itself.
func TestClassicSessionAtFollower(t *testing.T) {
	leader, _, redirects := roles(t)
	moved := "-MOVED 0 " + leader.Classic + "\r\n"
	c, follower := raw.Connect(t, leader.Classic), raw.Connect(t, redirects.Classic)
	c.SendText("+FLUSH\r\n")
	c.In.ReadString('\n')
	for _, s := range session {
		name := strings.Split(s.send, "\r\n")[2]
		if name == "GET" || name == "MGET" {
			shared.With(t).Settled() // reads are local, and this connection wrote nothing
			follower.Ask(s.send, s.want)
		} else {
			follower.Ask(s.send, moved)
		}
		c.Ask(s.send, s.want)
	}
	follower.Ask("+SET k v\r\n+GET k\r\n+MGET k\r\n+PING\r\n", moved+"$-1\r\n*1\r\n$-1\r\n"+pong)
	// A Redis client is sent to the other port.
	raw.Connect(t, redirects.Redis).Ask("SET k v\r\nGET k\r\n", "-MOVED 0 "+leader.Redis+"\r\n$-1\r\n")
}
