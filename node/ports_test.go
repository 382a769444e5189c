package node

import (
	"crypto/tls"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/certs"
)

// TestPortFlags checks which ports a configuration opens, and with what.
func TestPortFlags(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	certs.New(t).Issue(t, dir)
	cert := certificate(dir)
	for _, c := range []struct {
		conf Config
		want string // the ports, with + for TLS and what the Sentinel gives out; or a part of the error
	}{
		{Config{}, "redis classic"},
		{Config{Classic: Off, Sentinel: Off, RedisTLS: Off}, "redis"},
		{Config{Sentinel: ":1"}, "redis classic sentinel>plain"},
		{Config{TLS: cert, Sentinel: ":1"}, "redis+ classic+ sentinel+>tls"},
		{Config{TLS: cert, Sentinel: ":1", SentinelTLS: "no"}, "redis+ classic+ sentinel>tls"},
		{Config{TLS: cert, RedisTLS: ":2", Sentinel: ":1"}, "redis redis-tls+ classic sentinel>plain"},
		{Config{TLS: cert, RedisTLS: ":2", Sentinel: ":1", SentinelTLS: "yes"}, "redis redis-tls+ classic sentinel+>tls"},
		{Config{TLS: cert, Redis: Off, RedisTLS: ":2", Sentinel: ":1"}, "redis-tls+ classic+ sentinel+>tls"},
		{Config{Redis: Off}, "error: clients would have no port"},
		{Config{RedisTLS: ":2"}, "error: redis-tls needs tls-cert-file"},
		{Config{Sentinel: ":1", SentinelTLS: "yes"}, "error: sentinel-tls yes needs tls-cert-file"},
		{Config{Sentinel: ":1", SentinelTLS: "maybe"}, "error: use yes or no"},
		{Config{TLS: cert, RedisTLS: ":6379"}, "error: redis 127.0.0.1:6379 and redis-tls :6379 are the same port"},
		{Config{TLS: cert, Redis: Off, RedisTLS: ":2", Announce: "a:1"}, "error: use announce-tls"},
		{Config{TLS: cert, AnnounceTLS: "a:1"}, "error: announce-tls is the address of redis-tls"},
		{Config{AnnounceSentinel: "a:1"}, "error: announce-sentinel is the address of sentinel"},
		{Config{HTTP: Off}, "error: use host:port"},
	} {
		c.conf.BootstrapExpect = 1
		err := c.conf.Validate()
		if why, fails := strings.CutPrefix(c.want, "error: "); fails || err != nil {
			if !fails || err == nil || !strings.Contains(err.Error(), why) {
				t.Errorf("got %v, want %s", err, c.want)
			}
			continue
		}
		var got []string
		for _, p := range c.conf.clientPorts() {
			word := p.Name + map[bool]string{true: "+"}[p.TLS]
			if p.Sentinel {
				word += map[bool]string{true: ">tls", false: ">plain"}[p.RedisTLS]
			}
			got = append(got, word)
		}
		if got := strings.Join(got, " "); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

// The ports of TestSwitchToTLS.
const plainPort, tlsPort, sentinelPort = "6379", "6390", "26379"

// TestSwitchToTLS restarts one node after another with both ports, and then with only TLS. After each restart, every open port
// must name only ports of its own kind, and take writes or say where to send them.
func TestSwitchToTLS(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		authority, dir := certs.New(t), t.TempDir()
		authority.Issue(t, dir)
		secure := authority.Client(t, "")
		secure.ServerName = "127.0.0.1" // what the certificate is issued for
		c := startCluster(t, 3, func(conf *Config) {
			conf.OnFollower, conf.Classic, conf.Sentinel = Redirect, Off, conf.Name+":"+sentinelPort
		})
		for _, step := range []func(*Config){
			func(conf *Config) { conf.TLS, conf.RedisTLS = certificate(dir), conf.Name+":"+tlsPort },
			func(conf *Config) { conf.Redis = Off },
		} {
			for _, m := range c.members {
				m.stop()
				step(&m.conf)
				m.start()
				c.settled()
				for _, leader := range c.members {
					c.lead(leader)
					for _, at := range c.members {
						checkPorts(t, at, leader, secure)
					}
				}
			}
		}
	})
}

// namedPorts matches those of TestSwitchToTLS in a reply, as a word of their own.
var namedPorts = regexp.MustCompile(`[ :=](` + plainPort + `|` + tlsPort + `|` + sentinelPort + `)\b`)

func checkPorts(t *testing.T, at, leader *member, secure *tls.Config) {
	t.Helper()
	has := func(m *member, port string) bool {
		return port == plainPort && isOpen(m.conf.Redis) || port == tlsPort && isOpen(m.conf.RedisTLS)
	}
	// Unless named is "", ask fails if the reply names another port, or if it should name one and does not.
	ask := func(port string, useTLS bool, line, named string, must bool) string {
		t.Helper()
		conn := at.client(func(o *redis.Options) {
			o.Addr = at.host + ":" + port
			if useTLS {
				o.TLSConfig = secure
			}
		})
		defer conn.Close()
		var words []any
		for word := range strings.FieldsSeq(line) {
			words = append(words, word)
		}
		v, err := conn.Do(t.Context(), words...).Result()
		reply := fmt.Sprint(v, " ", err)
		if named == "" {
			return reply
		}
		found := namedPorts.FindAllStringSubmatch(reply, -1)
		if must && found == nil || slices.ContainsFunc(found, func(match []string) bool { return match[1] != named }) {
			t.Fatalf("%s at %s:%s, while %s leads: %s; want only port %s", line, at.host, port, leader.host, reply, named)
		}
		return reply
	}
	for _, port := range []string{plainPort, tlsPort} {
		if !has(at, port) {
			continue
		}
		useTLS, reachable := port == tlsPort, has(leader, port)
		for _, line := range []string{"CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES", "SENTINEL MASTERS", "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"} {
			ask(port, useTLS, line, port, reachable)
		}
		for _, line := range []string{"ROLE", "INFO replication", "SENTINEL REPLICAS mymaster", "SENTINEL SENTINELS mymaster"} {
			ask(port, useTLS, line, port, false)
		}
		if got := ask(port, useTLS, "INFO server", "", false); !strings.Contains(got, "\ntcp_port:"+port+"\r") {
			t.Fatalf("INFO at %s:%s: %s", at.host, port, got)
		}
		moved := at != leader && reachable
		if reply := ask(port, useTLS, "SET key value", port, moved); !moved && reply != "OK <nil>" {
			t.Fatalf("SET at %s:%s, while %s leads: %s", at.host, port, leader.host, reply)
		}
	}
	useTLS, given := !has(at, plainPort), plainPort
	if useTLS {
		given = tlsPort
	}
	ask(sentinelPort, useTLS, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", given, has(leader, given))
	alike := slices.DeleteFunc(at.c.others(at), func(m *member) bool { return has(m, plainPort) == useTLS })
	if reply := ask(sentinelPort, useTLS, "SENTINEL SENTINELS mymaster", sentinelPort, false); strings.Count(reply, sentinelPort) != len(alike) {
		t.Fatalf("%s lists %s, want %d Sentinels", at.host, reply, len(alike))
	}
}

// TestSwitchMasterByKind has each subscriber told the new leader's port of its own kind.
func TestSwitchMasterByKind(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		authority, dir := certs.New(t), t.TempDir()
		authority.Issue(t, dir)
		c := startCluster(t, 3, func(conf *Config) {
			conf.TLS, conf.RedisTLS, conf.Sentinel, conf.SentinelTLS = certificate(dir), conf.Name+":"+tlsPort, conf.Name+":"+sentinelPort, "yes"
			conf.Announce = conf.Name + ".example.org:30000"
		})
		from := c.settled()
		at, to := c.others(from)[0], c.others(from)[1]
		told := map[*redis.PubSub]string{}
		for port, want := range map[string]string{plainPort: "30000", tlsPort: tlsPort, sentinelPort: tlsPort} {
			conn := at.client(func(o *redis.Options) {
				o.Addr = at.host + ":" + port
				if port != plainPort {
					o.TLSConfig = authority.Client(t, "")
					o.TLSConfig.ServerName = "127.0.0.1"
				}
			})
			if err := conn.Do(t.Context(), "SENTINEL", "MASTERS").Err(); err != nil {
				t.Fatal(err)
			}
			sub := conn.Subscribe(t.Context(), "+switch-master")
			defer sub.Close()
			if _, err := sub.Receive(t.Context()); err != nil {
				t.Fatal(err)
			}
			told[sub] = fmt.Sprintf("mymaster %s.example.org %s %s.example.org %s", from.host, want, to.host, want)
		}
		c.lead(to)
		for sub, want := range told {
			if got, err := sub.ReceiveTimeout(t.Context(), patience); err != nil || got.(*redis.Message).Payload != want {
				t.Errorf("got %v, %v; want %s", got, err, want)
			}
		}
	})
}
