//go:build libraries && linux

package libraries

import (
	"bufio"
	"context"
	"crypto/sha1"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/raw"
)

// A route is how workers and producers reach a cluster, and so what a node can know about them.
type route struct {
	name    string
	nodes   int
	renamed bool // no key has the name that its library gives it
	proxied bool // all clients have HAProxy's address
	users   bool // workers log in as a user of worker-users
}

var (
	direct      = route{name: "direct", nodes: 3}
	renamed     = route{name: "renamed", nodes: 1, renamed: true}
	proxied     = route{name: "haproxy", nodes: 3, proxied: true}
	workerUsers = route{name: "worker-users", nodes: 3, proxied: true, users: true}

	routes = []route{direct, renamed, proxied, workerUsers}
)

// shared reports whether a node cannot tell producers from workers.
func (r route) shared() bool { return r.proxied && !r.users }

// The addresses that nodes see. Workers without a proxy have 127.0.0.1, like the test itself.
const (
	producerHost = "127.0.0.2"
	proxyHost    = "127.0.0.3"
)

// open returns the addresses that workers and producers connect to. Without a proxy, they lead to a follower, if there is one.
func (r route) open(t *testing.T, c *cluster.Cluster) (workers, producers string) {
	t.Helper()
	leader := c.Settled()
	if !r.proxied {
		var names *renamer
		if r.renamed {
			names = newRenamer()
		}
		node := append(c.Others(leader), leader)[0].Redis
		return relay{to: node, names: names}.start(t), relay{to: node, from: producerHost, names: names}.start(t)
	}
	proxy := startHAProxy(t, c)
	if !r.users {
		return proxy, proxy
	}
	admin := raw.Connect(t, leader.Redis)
	admin.Ask("ACL SETUSER worker on >secret ~* &* +@all\r\nCONFIG SET worker-users worker\r\n", "+OK\r\n+OK\r\n")
	c.Settled()
	return relay{to: proxy, login: []string{"AUTH", "worker", "secret"}}.start(t), proxy
}

// startHAProxy returns the address of an HAProxy that gives each connection to the next node.
func startHAProxy(t *testing.T, c *cluster.Cluster) string {
	t.Helper()
	dir, addr := t.TempDir(), "127.0.0.1:"+freePort(t)
	config := fmt.Sprintf(`global
  maxconn 500
  nbthread 1
listen trivet
  bind %s
  mode tcp
  balance roundrobin
  source %s
  timeout connect 1m
  timeout client 1h
  timeout server 1h
`, addr, proxyHost)
	for _, n := range c.Nodes {
		config += fmt.Sprintf("  server %s %s\n", n.Name, n.Redis)
	}
	file := filepath.Join(dir, "haproxy.cfg")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	p := start(t, dir, "haproxy", nil, []string{"haproxy", "-db", "-f", file})
	c.Until("HAProxy listens", cluster.Patience, func(context.Context) bool {
		if !p.running() {
			t.Fatal("HAProxy has exited")
		}
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			conn.Close()
		}
		return err == nil
	})
	return addr
}

// A relay changes how a client appears to a node, so that one driver of each library serves all routes.
type relay struct {
	to    string
	from  string   // the source IP address; may be empty
	login []string // a command that each connection starts with; may be nil
	names *renamer // may be nil
}

// start returns the address at which the relay listens until the test ends.
func (r relay) start(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go r.serve(client)
		}
	}()
	return l.Addr().String()
}

func (r relay) serve(client net.Conn) {
	defer client.Close()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(r.from)}}
	conn, err := dialer.Dial("tcp", r.to)
	if err != nil {
		return
	}
	server := raw.New(conn)
	defer server.Close()
	if r.login != nil {
		if reply, err := server.Do(r.login...); err != nil || reply.IsError() {
			return
		}
	}
	go func() {
		r.carry(server, client)
		server.Close()
	}()
	r.carry(client, server)
}

func (r relay) carry(to io.Writer, from io.Reader) {
	if r.names == nil {
		io.Copy(to, from)
		return
	}
	in, out := bufio.NewReader(from), bufio.NewWriter(to)
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}
		out.WriteString(line)
		if size, err := strconv.Atoi(strings.TrimSpace(line[1:])); line[0] == '$' && err == nil && size >= 0 {
			bulk := make([]byte, size+2)
			if _, err := io.ReadFull(in, bulk); err != nil {
				return
			}
			out.WriteString(r.names.swap(string(bulk[:size])) + "\r\n")
		}
		if in.Buffered() == 0 && out.Flush() != nil {
			return
		}
	}
}

// keyWords are what the libraries build their keys from.
var keyWords = strings.Fields(`huey celery kombu unacked rq: dramatiq asynq arq: saq: streaq taskiq bull bq: trivet
	queue wait paused prioritized delayed schedule retry result lock`)

// A renamer swaps each of keyWords with another spelling, such as qUeue, in all strings of requests and replies.
// Unlike a library's prefix option, that also changes the ends of names, and the names that scripts build.
type renamer struct {
	words   *strings.Replacer
	digests sync.Map // the SHA-1 of a script as the client knows it and as the node does, in both directions
}

func newRenamer() *renamer {
	var pairs []string
	for _, word := range keyWords {
		other := word[:1] + strings.ToUpper(word[1:2]) + word[2:]
		pairs = append(pairs, word, other, other, word)
	}
	return &renamer{words: strings.NewReplacer(pairs...)}
}

func (r *renamer) swap(s string) string {
	if digest, ok := r.digests.Load(s); ok {
		return digest.(string)
	}
	swapped := r.words.Replace(s)
	if strings.Contains(s, "redis.") {
		before, after := fmt.Sprintf("%x", sha1.Sum([]byte(s))), fmt.Sprintf("%x", sha1.Sum([]byte(swapped)))
		r.digests.Store(before, after)
		r.digests.Store(after, before)
	}
	return swapped
}
