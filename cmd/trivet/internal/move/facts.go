package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/node/server"
)

// facts are what a server is.
type facts struct {
	addr   string
	fields fields // of INFO; only a few if the user may not run that

	trivet, sentinel, shard bool
	identity                string // of a cluster, or of a Redis's process; "" if not known
	keys                    int64  // in all databases; unknownKeys if not known
	position
}

const unknownKeys = -1

// fields are the lines of INFO.
type fields map[string]string

func parseFields(text string) fields { return admin.InfoFields(text) }

// number returns 0 for a field that is missing.
func (f fields) number(name string) int64 {
	n, _ := strconv.ParseInt(f[name], 10, 64)
	return n
}

// part returns a part of a field such as "keys=5,expires=0".
func (f fields) part(name, part string) string {
	_, rest, _ := strings.Cut(","+f[name], ","+part+"=")
	value, _, _ := strings.Cut(rest, ",")
	return value
}

// databases returns the number of keys in each database that has some.
func (f fields) databases() map[int]int64 {
	keys := map[int]int64{}
	for name := range f {
		if db, err := strconv.Atoi(strings.TrimPrefix(name, "db")); err == nil {
			keys[db], _ = strconv.ParseInt(f.part(name, "keys"), 10, 64)
		}
	}
	return keys
}

func factsOf(addr string, f fields) facts {
	mode, trivet := cmp.Or(f["redis_mode"], f["server_mode"]), f["trivet_version"] != ""
	x := facts{
		addr: addr, fields: f, trivet: trivet, sentinel: mode == "sentinel", shard: mode == "cluster" && !trivet,
		identity: f["run_id"], keys: unknownKeys, position: positionOf(f, trivet),
	}
	if trivet {
		x.identity = f["cluster_id"]
	}
	if f["run_id"] != "" {
		x.keys = 0
		for _, n := range f.databases() {
			x.keys += n
		}
	}
	return x
}

// look renews the facts.
func (s *Side) look(ctx context.Context) error {
	text, err := s.report(ctx, "INFO")
	f := parseFields(text)
	if isForbidden(err) {
		f, err = s.lookWithoutInfo(ctx)
	}
	if err == nil {
		s.facts = factsOf(s.addr, f)
	}
	return err
}

// lookWithoutInfo finds out what every user can. A server says that it lacks a command before it checks rights.
func (s *Side) lookWithoutInfo(ctx context.Context) (fields, error) {
	switch err := s.client.Do(ctx, "RAFT", "HELP").Err(); {
	case err != nil && !isReply(err):
		return nil, s.fail("RAFT", err)
	case !isUnknown(err):
		return fields{"trivet_version": "unknown"}, nil
	}
	hello := s.client.Do(ctx, "HELLO", "2").Val() // Redis 5 has none
	text := func(name string) string { v, _ := field(hello, name).(string); return v }
	return fields{"redis_mode": text("mode"), "redis_version": text("version"), "role": text("role")}, nil
}

// errCannotProbe is the answer to a user that may not follow a primary.
var errCannotProbe = errors.New("the cluster cannot look at other servers")

// probe returns the facts of another server as this cluster finds them, with the credentials that a link
// would have.
func (s *Side) probe(ctx context.Context, addr string, login credentials) (facts, error) {
	return s.dryRun(ctx, addr, followCommand(addr, login))
}

// probePrimary is probe for the server that this cluster follows, with the link's own credentials.
func (s *Side) probePrimary(ctx context.Context) (facts, error) {
	return s.dryRun(ctx, s.primary, []any{"RAFT", "UNFOLLOW"})
}

func (s *Side) dryRun(ctx context.Context, addr string, command []any) (facts, error) {
	text, err := s.client.Do(ctx, append(command, "DRYRUN")...).Text()
	switch {
	case isForbidden(err):
		return facts{}, errCannotProbe
	case isReply(err):
		return facts{}, errors.New(strings.TrimPrefix(err.Error(), "ERR "))
	}
	return factsOf(addr, parseFields(text)), s.fail(fmt.Sprint("RAFT ", command[1]), err)
}

func (x facts) product() string {
	switch {
	case x.trivet:
		return "trivet"
	case x.sentinel:
		return "Sentinel"
	}
	return "Redis"
}

func (x facts) String() string { return x.product() + " at " + x.addr }

// describe says in one line what the server is.
func (x facts) describe() string {
	version := x.fields["redis_version"]
	if v := x.fields["valkey_version"]; v != "" {
		version = "Valkey " + v
	}
	parts := []string{"version " + cmp.Or(x.fields["trivet_version"], version, "unknown")}
	if x.identity != "" {
		parts = append(parts, fmt.Sprintf("ID %.12s", x.identity))
	}
	if x.shard {
		parts = append(parts, "a node of a Redis Cluster")
	}
	if x.follows {
		parts = append(parts, fmt.Sprintf("follows %s, link %s", cmp.Or(x.primary, "a primary"), cmp.Or(x.state, "unknown")))
	}
	if n := x.replicas(); n > 0 {
		parts = append(parts, count(n, "replica"))
	}
	if x.keys != unknownKeys && !x.sentinel {
		parts = append(parts, count(x.keys, "key"))
	}
	return fmt.Sprintf("%v: %s", x, strings.Join(parts, ", "))
}

func count[N int | int64](n N, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}

// replicas returns how many servers follow this one. A trivet node knows only its own.
func (x facts) replicas() int64 {
	if x.trivet {
		return x.fields.number("external_replicas")
	}
	return x.fields.number("connected_slaves")
}

// replicaAddrs returns where a Redis's replicas serve clients. A trivet that follows it tells no port.
func (x facts) replicaAddrs() (addrs []string) {
	for i := range x.replicas() {
		name := fmt.Sprint("slave", i)
		if port := x.fields.part(name, "port"); port != "0" && port != "" && !x.trivet {
			addrs = append(addrs, net.JoinHostPort(x.fields.part(name, "ip"), port))
		}
	}
	return addrs
}

// is reports whether both are the same server, or nodes of the same cluster.
func (x facts) is(other facts) bool {
	if x.identity == "" || other.identity == "" {
		return x.addr == other.addr
	}
	return x.identity == other.identity
}

// since reports whether a Redis has at least a version.
func (x facts) since(major, minor int) bool {
	var a, b int
	_, _ = fmt.Sscanf(x.fields["redis_version"], "%d.%d", &a, &b) // 0.0 if it is not known
	return a > major || a == major && b >= minor
}

func (x facts) level() uint64 { return uint64(x.fields.number("level")) }

// A position is where a server is in a replication stream: its primary's if it follows one, else its own.
type position struct {
	id     string
	offset int64

	follows bool
	primary string // its address, as the follower knows it
	state   string // of the link, in trivet's words
	detail  string

	// previous is the stream that a promoted server has followed; "" if it has none, or has forgotten it.
	previous string
}

func (p position) up() bool { return p.state == server.LinkUp }

func positionOf(f fields, trivet bool) position {
	switch {
	case trivet && f["link_primary"] != "":
		return position{id: f["link_replid"], offset: f.number("link_offset"), follows: true, primary: f["link_primary"], state: f["link_state"], detail: f["link_detail"]}
	case trivet:
		return position{id: f["feed_replid"], offset: f.number("feed_offset"), previous: f["feed_replid2"]}
	}
	p := position{id: f["master_replid"], offset: f.number("master_repl_offset"), follows: f["role"] == "slave" || f["role"] == "replica"}
	if previous := f["master_replid2"]; strings.Trim(previous, "0") != "" {
		p.previous = previous
	}
	if f["master_host"] != "" {
		p.primary, p.state = net.JoinHostPort(f["master_host"], f["master_port"]), server.LinkConnecting
	}
	if f["master_link_status"] == "up" {
		p.state = server.LinkUp
	} else if f["master_sync_in_progress"] == "1" {
		p.state = server.LinkSyncing
	}
	return p
}

// now returns the present position.
func (s *Side) now(ctx context.Context) (position, error) {
	text, err := s.report(ctx, "INFO", "replication")
	return positionOf(parseFields(text), s.trivet), err
}

// checkCluster refuses a side that --addr should not have named.
func checkCluster(cluster facts) error {
	if !cluster.trivet {
		return fmt.Errorf("--addr names %v, which is not a trivet node. The addresses may be swapped: --addr is always the trivet cluster, "+
			"by default 127.0.0.1:6379", cluster)
	}
	return nil
}

// checkOther refuses a side that has no data of its own to offer.
func checkOther(cluster, other facts) error {
	switch {
	case cluster.is(other):
		return fmt.Errorf("both addresses name %v: give the other server in the URL, and the trivet cluster in --addr", cluster)
	case other.sentinel:
		var groups []string
		for i := range other.fields.number("sentinel_masters") {
			name := fmt.Sprint("master", i)
			groups = append(groups, fmt.Sprintf("; the primary of %.100q is %.100q", other.fields.part(name, "name"), other.fields.part(name, "address")))
		}
		return fmt.Errorf("%s is a Sentinel, which has no data: name a Redis in the URL%s", other.addr, strings.Join(groups, ""))
	}
	return nil
}
