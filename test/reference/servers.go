package reference

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/internal/orphan"
	"github.com/trivetdb/trivet/test/raw"
)

// Any is the Redis in PATH, for tests that work with any version.
const Any = "redis-server"

// A Setup says how to start Redis servers. The zero value starts the reference without a password.
type Setup struct {
	Program  string   // another server than the reference, such as Valkey or [Any]
	Password string   // of the default user, which replicas and Sentinels use too
	Config   []string // lines for each Redis
	// Front returns the address at which others reach a server, such as a proxy's.
	Front func(addr string) string
}

// A Redis is a process with a configuration file. It ends with the test.
type Redis struct {
	Addr   string        // as others reach it
	Client *redis.Client // connects directly, and retries nothing
	t      testing.TB
	args   []string
	log    string // a file with all its output
	cmd    *exec.Cmd
	ended  chan struct{}
}

// Start runs a Redis with more lines in its configuration.
func (s Setup) Start(t testing.TB, config ...string) *Redis {
	t.Helper()
	config = slices.Concat([]string{`save ""`, "repl-diskless-sync-delay 0", "replica-announce-port FRONT"}, s.Config, config)
	if s.Password != "" {
		config = append(config, "requirepass "+s.Password, "masterauth "+s.Password)
	}
	return s.start(t, s.Password, config)
}

func (s Setup) start(t testing.TB, password string, config []string, flags ...string) *Redis {
	t.Helper()
	dir, own := t.TempDir(), reserve(t)
	r := &Redis{Addr: own, t: t, log: filepath.Join(dir, "log"), Client: redis.NewClient(&redis.Options{Addr: own, Password: password, Protocol: 2, MaxRetries: -1, ReadTimeout: time.Minute})}
	if s.Front != nil {
		r.Addr = s.Front(own)
	}
	text := fmt.Sprintf("bind 127.0.0.1\nport %s\ndir %q\n%s\n", Port(own), dir, strings.Join(config, "\n"))
	file := filepath.Join(dir, "redis.conf")
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(text, "FRONT", Port(r.Addr))), 0o600); err != nil {
		t.Fatal(err)
	}
	if r.args = append([]string{s.Program, file}, flags...); s.Program == "" {
		r.args[0] = Server(t)
	}
	t.Cleanup(func() {
		r.Kill()
		r.Client.Close()
	})
	r.Restart()
	return r
}

// Port returns the port of an address.
func Port(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }

// Restart starts the process again, with its file as that is by now.
func (r *Redis) Restart() {
	r.t.Helper()
	r.Kill()
	log, err := os.OpenFile(r.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		r.t.Fatal(err)
	}
	defer log.Close()
	cmd, ended := exec.Command(r.args[0], r.args[1:]...), make(chan struct{})
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = log, log, orphan.Prevent()
	if err := cmd.Start(); err != nil {
		r.t.Fatal(err)
	}
	go func() {
		_ = cmd.Wait() // it is killed, or its log says why it ended
		close(ended)
	}()
	r.cmd, r.ended = cmd, ended
	Until(r.t, r.Addr+" answers", func(context.Context) bool {
		select {
		case <-ended:
			text, _ := os.ReadFile(r.log)
			r.t.Fatalf("%s has ended:\n%s", r.args[0], text)
		default:
		}
		return r.ping()
	})
}

// ping leaves no connection open, since tests count a server's clients.
func (r *Redis) ping() bool {
	options := r.Client.Options()
	c, err := raw.Dial("tcp", options.Addr, time.Second)
	if err != nil {
		return false
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(raw.Patience)) // it is open
	commands := [][]string{{"PING"}}
	if options.Password != "" {
		commands = [][]string{{"AUTH", options.Password}, {"PING"}}
	}
	replies, err := c.Pipeline(commands...)
	return err == nil && !replies[len(replies)-1].IsError()
}

// PID returns the ID of the running process.
func (r *Redis) PID() int { return r.cmd.Process.Pid }

// Kill ends the process, if it runs.
func (r *Redis) Kill() {
	if r.cmd != nil {
		_ = r.cmd.Process.Kill() // it may have ended
		<-r.ended
		r.cmd = nil
	}
}

// Info returns a field of INFO, or "".
func (r *Redis) Info(field string) string {
	_, rest, _ := strings.Cut(r.Client.Info(context.Background()).Val(), "\n"+field+":")
	text, _, _ := strings.Cut(rest, "\r")
	return text
}

// Until waits for what is bound to happen.
func Until(t testing.TB, what string, f func(context.Context) bool) {
	t.Helper()
	for end := time.Now().Add(2 * time.Minute); !f(context.Background()); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("still not: %s", what)
		}
	}
}

// Replica starts a replica, and waits for its link.
func (s Setup) Replica(t testing.TB, of string) *Redis {
	t.Helper()
	r := s.Start(t, "replicaof 127.0.0.1 "+Port(of))
	Until(t, "the replica follows", func(context.Context) bool { return r.Info("master_link_status") == "up" })
	return r
}

// A Group is a primary and its replicas, under three Sentinels without a password.
type Group struct {
	Name      string
	Servers   []*Redis // the first is the primary at the start
	Sentinels []*Redis
}

// Group starts one whose Sentinels take a server for dead after some silence, and waits until they know all members.
func (s Setup) Group(t testing.TB, name string, replicas int, silence time.Duration) *Group {
	t.Helper()
	g := &Group{Name: name, Servers: []*Redis{s.Start(t)}}
	for range replicas {
		g.Servers = append(g.Servers, s.Replica(t, g.Servers[0].Addr))
	}
	config := []string{
		"sentinel announce-port FRONT", fmt.Sprintf("sentinel monitor %s 127.0.0.1 %s 2", name, Port(g.Servers[0].Addr)),
		fmt.Sprintf("sentinel down-after-milliseconds %s %d", name, silence.Milliseconds()), fmt.Sprintf("sentinel failover-timeout %s 10000", name),
	}
	if s.Password != "" {
		config = append(config, fmt.Sprintf("sentinel auth-pass %s %s", name, s.Password))
	}
	for range 3 {
		g.Sentinels = append(g.Sentinels, s.start(t, "", config, "--sentinel"))
	}
	g.Settle(t)
	return g
}

// Settle waits until each Sentinel knows the other two and all replicas, and sees the primary.
func (g *Group) Settle(t testing.TB) {
	t.Helper()
	for _, s := range g.Sentinels {
		Until(t, "a Sentinel knows its group", func(ctx context.Context) bool {
			m := g.View(s)
			replicas, _ := s.Client.Do(ctx, "SENTINEL", "REPLICAS", g.Name).Slice()
			up := slices.DeleteFunc(replicas, func(r any) bool { return !strings.Contains(fmt.Sprint(r), " flags slave ") })
			return m["flags"] == "master" && m["runid"] != "" && m["num-other-sentinels"] == "2" && len(up) >= len(g.Servers)-1
		})
	}
}

// View returns a Sentinel's description of the primary, which is empty if it has forgotten the group.
func (g *Group) View(sentinel *Redis) map[string]string {
	cmd := redis.NewMapStringStringCmd(context.Background(), "SENTINEL", "MASTER", g.Name)
	_ = sentinel.Client.Process(context.Background(), cmd) // then it has no value
	return cmd.Val()
}

// Cluster starts the primaries of a Redis Cluster.
func (s Setup) Cluster(t testing.TB, shards int) (all []*Redis) {
	t.Helper()
	const slots = 16384
	ctx, firstBus := context.Background(), ""
	for i := range shards {
		bus := Port(reserve(t))
		r := s.Start(t, "cluster-enabled yes", "cluster-port "+bus, "cluster-announce-port FRONT", "cluster-announce-bus-port "+bus)
		err := r.Client.Do(ctx, "CLUSTER", "ADDSLOTSRANGE", i*slots/shards, (i+1)*slots/shards-1).Err()
		if all = append(all, r); i == 0 {
			firstBus = bus
		} else if err == nil {
			err = r.Client.Do(ctx, "CLUSTER", "MEET", "127.0.0.1", Port(all[0].Addr), firstBus).Err()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, r := range all {
		Until(t, "the Redis Cluster is up", func(ctx context.Context) bool {
			return strings.Contains(r.Client.ClusterInfo(ctx).Val(), "cluster_state:ok")
		})
	}
	return all
}

// Closed returns an address at which nobody listens during the test.
func Closed(t testing.TB) string { return reserve(t) }

// reserve returns an address that the kernel gives to nobody else during the test, while a server may still bind
// it: a connection to it stays open, and its listener is gone.
func reserve(t testing.TB) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	server, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		client.Close()
		server.Close()
	})
	return l.Addr().String()
}
