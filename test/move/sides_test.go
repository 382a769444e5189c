//go:build redis

package move

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/reference"
)

// A server is a trivet node, a Redis or a Sentinel.
type server struct {
	addr   string // as the command line reaches it
	client *redis.Client
	trivet bool
	kill   func()
	log    string // path; of a trivet only
}

func ofRedis(r *reference.Redis) *server { return &server{r.Addr, r.Client, false, r.Kill, ""} }

func (s *server) url() string { return "redis://" + s.addr }

// do returns a reply or an error as text.
func (s *server) do(args ...any) string {
	v, err := s.client.Do(context.Background(), args...).Result()
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(v)
}

func (s *server) must(t *testing.T, args ...any) {
	t.Helper()
	if err := s.client.Do(t.Context(), args...).Err(); err != nil {
		t.Fatalf("%s: %q: %v", s.addr, args, err)
	}
}

func (s *server) info(field string) string {
	_, rest, _ := strings.Cut(s.do("INFO"), "\n"+field+":")
	text, _, _ := strings.Cut(rest, "\r")
	return text
}

// primary returns the address that it follows, or "".
func (s *server) primary() string {
	if s.trivet {
		return s.info("link_primary")
	}
	return strings.TrimPrefix(s.info("master_host")+":"+s.info("master_port"), ":")
}

func (s *server) linked() bool {
	return s.trivet && s.info("link_state") == "up" || !s.trivet && s.info("master_link_status") == "up"
}

// write returns whether a command was acknowledged. Only a server that says that it is paused may be silent.
func (s *server) write(args ...any) bool {
	if paused := s.info("paused_actions"); paused != "none" && paused != "" {
		return false
	}
	options := *s.client.Options()
	options.ReadTimeout = 3 * time.Second
	c := redis.NewClient(&options)
	defer c.Close()
	err := c.Do(context.Background(), args...).Err()
	return err == nil || redis.HasErrorPrefix(err, "MOVED")
}

func (s *server) writable() bool { return s.write("DEL", "probe") }

// data returns each key with its elements.
func (s *server) data() (all []string) {
	for _, key := range s.client.Keys(context.Background(), "*").Val() {
		all = append(all, key+"="+s.do("LRANGE", key, 0, -1))
	}
	slices.Sort(all)
	return all
}

// state is all that a command could change.
func (s *server) state() string {
	if s.info("redis_mode") == "sentinel" {
		masters, _ := s.client.Do(context.Background(), "SENTINEL", "MASTERS").Slice()
		for _, m := range masters {
			fields := m.([]any)
			value := func(name string) any { return fields[slices.Index(fields, any(name))+1] }
			return fmt.Sprint(value("name"), value("port"), " ", value("quorum"), " ", value("down-after-milliseconds"), " ", value("failover-timeout"))
		}
		return "no group"
	}
	text := fmt.Sprint(s.data(), s.primary(), s.writable(), s.do("ACL", "LIST"))
	for _, name := range []string{"min-replicas-to-write", "masteruser", "masterauth", "sentinel-name", "sentinel-saved", "notify-keyspace-events"} {
		text += s.do("CONFIG", "GET", name)
	}
	return text
}

// A side is what an address on the command line stands for.
type side struct {
	*server   // that the address names
	kind      string
	all       []*server // itself, and its primary, replicas, Sentinels or other shards
	shards    []*server // that have its keys between them
	group     *reference.Group
	sentinels []*server
}

func (s *side) state() (text string) {
	for _, member := range s.all {
		text += member.addr + " " + member.state() + "\n"
	}
	return text
}

func (s *side) data() (all []string) {
	for _, shard := range s.shards {
		all = append(all, shard.data()...)
	}
	slices.Sort(all)
	return all
}

func (s *side) stop() {
	for _, member := range s.all {
		member.kill()
	}
}

// The kinds of sides.
const (
	emptyTrivet = "empty trivet"
	fullTrivet  = "full trivet"
	standby     = "standby"
	primary     = "Redis primary"
	replica     = "Redis replica"
	group       = "Sentinel group"
	sentinel    = "Sentinel"
	shard       = "shard"
	closed      = "closed port"
)

var kinds = []string{emptyTrivet, fullTrivet, standby, primary, replica, group, sentinel, shard, closed}

var owners atomic.Int64

// fill writes keys that no other side has.
func fill(t *testing.T, shards ...*server) {
	owner := owners.Add(1)
	for i := range 12 {
		if !slices.ContainsFunc(shards, func(s *server) bool { return s.do("RPUSH", fmt.Sprintf("queue:%d:%d", owner, i), "job") == "1" }) {
			t.Fatal("no server takes a key")
		}
	}
}

func startTrivet(t *testing.T, setup reference.Setup, flags ...string) *server {
	n := cluster.Start(t, 1, flags...).Nodes[0]
	s := &server{n.Redis, n.Client(), true, n.Kill, n.Log}
	t.Cleanup(func() { s.client.Close() })
	if setup.Front != nil {
		s.addr = setup.Front(n.Redis)
	}
	return s
}

func start(t *testing.T, setup reference.Setup, kind string) *side {
	s := &side{kind: kind}
	switch kind {
	case emptyTrivet, fullTrivet:
		s.server = startTrivet(t, setup)
	case standby:
		of := start(t, setup, fullTrivet)
		s.server, s.all = startTrivet(t, setup, "--standby-of", of.addr), of.all
	case primary:
		s.server = ofRedis(setup.Start(t))
	case replica:
		of := start(t, setup, primary)
		s.server, s.all = ofRedis(setup.Replica(t, of.addr)), of.all
	case group, sentinel:
		s.group = setup.Group(t, "jobs", 1, 4*time.Second)
		for _, r := range s.group.Sentinels {
			s.sentinels = append(s.sentinels, ofRedis(r))
		}
		s.all = slices.Concat([]*server{ofRedis(s.group.Servers[0]), ofRedis(s.group.Servers[1])}, s.sentinels)
		if fill(t, s.all[0]); kind == sentinel {
			slices.Reverse(s.all)
		}
		s.server, s.all = s.all[0], s.all[1:]
	case shard:
		for _, r := range setup.Cluster(t, 3) {
			s.shards = append(s.shards, ofRedis(r))
		}
		s.server, s.all = s.shards[0], s.shards[1:]
	case closed:
		return &side{kind: kind, server: &server{addr: reference.Closed(t)}}
	}
	if s.all = append([]*server{s.server}, s.all...); s.shards == nil && kind != sentinel {
		s.shards = []*server{s.server}
	}
	if slices.Contains([]string{fullTrivet, primary, shard}, kind) {
		fill(t, s.shards...)
	}
	for _, member := range s.all {
		if member.primary() != "" || member == s.server && kind == standby {
			reference.Until(t, "a replica has the keys", func(context.Context) bool { return member.linked() && len(member.data()) == 12 })
		}
	}
	return s
}

// An outcome is how a command has ended.
type outcome struct {
	args   []string
	text   string
	status int
}

func (o outcome) String() string {
	return fmt.Sprintf("trivet %s: status %d\n%s", strings.Join(o.args, " "), o.status, o.text)
}

func trivet(t *testing.T, at *server, args ...string) outcome {
	t.Helper()
	args = append(slices.Clone(args), "--addr", at.addr)
	out, errs, status := cluster.Run(t, args...)
	return outcome{args, out + errs, status}
}

// want fails the test unless the command has ended with a status, and printed all the texts.
func (o outcome) want(t *testing.T, status int, texts ...string) {
	t.Helper()
	if o.status != status || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(o.text, text) }) {
		t.Fatalf("want status %d and %q, got %v", status, texts, o)
	}
}

// refused runs a command that must fail with a text, and change none of the sides.
func refused(t *testing.T, sides []*side, text string, args ...string) {
	t.Helper()
	before := stateOf(sides...)
	for _, more := range [][]string{{"--dry-run"}, nil} {
		trivet(t, sides[0].server, append(slices.Clone(args), more...)...).want(t, 1, text, "Nothing was changed")
	}
	if after := stateOf(sides...); after != before {
		t.Fatalf("trivet %q has changed\n%s\nto\n%s", args, before, after)
	}
}

func stateOf(sides ...*side) (text string) {
	for _, s := range sides {
		text += s.state()
	}
	return text
}

// backupFile returns the name of a backup with keys of its own, and those.
func backupFile(t *testing.T) (string, []string) {
	s, name := start(t, reference.Setup{}, fullTrivet), t.TempDir()+"/all.backup"
	defer s.stop()
	trivet(t, s.server, "backup", "--output", name).want(t, 0)
	return name, s.data()
}

func subset(some, all []string) bool {
	return !slices.ContainsFunc(some, func(one string) bool { return !slices.Contains(all, one) })
}
