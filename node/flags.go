package node

import (
	"errors"
	"fmt"
	"math"
	"net"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/membership"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/telemetry"
	"github.com/trivetdb/trivet/node/server"
)

// A Flag is a field of a Config as operators set it: by --NAME, by a variable, or by a line
// of a file. All that is known of it is said here. setDefault and check run on the Config
// that Flags was called on, since Field points into it.
type Flag struct {
	Name    string
	Group   string // heading that it is listed under
	Help    string
	Field   any      // a pointer to it, or a SettingValue
	Setting string   // of CONFIG SET that it gives; "" for none
	Default any      // of the field's type
	Choices []string // all values that it may have; nil where it has more
	Kind    string   // "size", "listener", "words", or "sizes" for words that end in one, if the command line accepts more spellings than Config does

	setDefault func()
	check      func() []error
}

// newFlag declares a Flag. Each check says why a value is not right, or returns nil. A
// field's zero value means that it was not given, so 0 and "" cannot be set where the default
// is another.
func newFlag[T any](field *T, name string, def T, help string, checks ...func(T) error) Flag {
	return Flag{Name: name, Help: help, Field: field, Default: def,
		setDefault: func() {
			if reflect.ValueOf(field).Elem().IsZero() {
				*field = def
			}
		},
		check: func() []error { return faults(name, []T{*field}, checks) },
	}
}

// of sets the flag's Kind.
func (f Flag) of(kind string) Flag {
	f.Kind = kind
	return f
}

// gives sets the flag's Setting.
func (f Flag) gives(setting string) Flag {
	f.Setting = setting
	return f
}

// text returns the flag's value as it is written.
func (f Flag) text() string {
	if value, ok := f.Field.(SettingValue); ok {
		return value.String()
	}
	return fmt.Sprint(reflect.ValueOf(f.Field).Elem())
}

// newChoice declares a Flag that has one of the values.
func newChoice(field *string, name, def, help string, values ...string) Flag {
	check := oneOf(values...)
	if def == "" { // the default depends on other flags
		check = optional(check)
	}
	f := newFlag(field, name, def, help, check)
	f.Choices = values
	return f
}

// newListFlag declares a Flag whose values are checked one by one.
func newListFlag[T any](field *[]T, name, help string, checks ...func(T) error) Flag {
	return Flag{Name: name, Help: help, Field: field, Default: []T(nil),
		setDefault: func() {}, check: func() []error { return faults(name, *field, checks) }}
}

// faults runs the checks on each value. Strings are quoted, so that an empty one shows.
func faults[T any](name string, values []T, checks []func(T) error) (all []error) {
	verb := "%v"
	if _, text := any(*new(T)).(string); text {
		verb = "%q"
	}
	for _, v := range values {
		for _, check := range checks {
			if err := check(v); err != nil {
				all = append(all, fmt.Errorf("%s %s: %w", name, bareCredentials.ReplaceAllString(fmt.Sprintf(verb, v), `"xxxxx@`), err))
			}
		}
	}
	return all
}

// bareCredentials matches the start of a quoted user:password@host that has no scheme.
var bareCredentials = regexp.MustCompile(`^"[^:/]*:([^/].*)?@`)

// The least and the most that HeartbeatTimeout and ElectionTimeout may be.
const (
	minTimeout = 50 * time.Millisecond
	maxTimeout = time.Minute
)

// Flags returns the flags of a Config. To add one, add a field and a line here.
func (c *Config) Flags() []Flag {
	return slices.Concat(c.nodeFlags(), c.securityFlags(), c.settingFlags())
}

// group lists flags under a heading.
func group(heading string, flags ...Flag) []Flag {
	for i := range flags {
		flags[i].Group = heading
	}
	return flags
}

func (c *Config) nodeFlags() []Flag {
	return slices.Concat(
		group("Cluster",
			newFlag(&c.Name, "name", "", "node name, unique within the cluster (default: the hostname)", checkName),
			newFlag(&c.Machine, "machine", "", "name of the machine that the node runs on; trivet doctor and an alert report voters that share one (default: the kernel's boot ID on Linux, otherwise the hostname)"),
			newFlag(&c.DataDir, "data", "data", "data directory"),
			newListFlag(&c.Join, "join", "gossip addresses of other nodes; a DNS name stands for all the addresses it resolves to; without a port, that of --gossip is used (default: none)", checkAddress),
			newFlag(&c.BootstrapExpect, "bootstrap-expect", 0, "form a new cluster once this many empty nodes have found each other; 0 only joins an existing cluster; a node never forms a cluster alone if --join names another node (default 0)", between(0, 9, "use 0 to 9")),
			newChoice(&c.OnFollower, "on-follower", Auto, "how a follower handles writes: forward sends them to the leader, redirect replies with MOVED, auto redirects only connections that have asked CLUSTER for the topology and forwards the rest", Auto, Redirect, Forward),
			newChoice(&c.Reads, "reads", Linearizable, "read consistency: linearizable reads see every write that any node has acknowledged, local reads see those that this node has acknowledged", Local, Linearizable),
			newFlag(&c.HeartbeatTimeout, "heartbeat-timeout", 300*time.Millisecond, "how long a follower waits to hear from the leader before it starts an election; raise it on slow networks, and use the same value on all nodes; a node extends it automatically while its machine is overloaded",
				between(minTimeout, maxTimeout, fmt.Sprintf("use %v to %v", minTimeout, maxTimeout))),
			newFlag(&c.ElectionTimeout, "election-timeout", 0, "how long a candidate waits for votes before it tries again; at least --heartbeat-timeout (default: same as --heartbeat-timeout)",
				between(c.HeartbeatTimeout, maxTimeout, fmt.Sprintf("use heartbeat-timeout, %v, to %v", c.HeartbeatTimeout, maxTimeout))),
		),
		group("Addresses",
			newFlag(&c.Redis, "redis", "127.0.0.1:6379", "listen address for Redis clients; off leaves only --redis-tls", orOff(checkAddress)).of("listener"),
			newFlag(&c.RedisTLS, "redis-tls", "", "listen address for Redis clients with TLS; --redis and --classic then stay without TLS (default: none)", optional(orOff(checkAddress))).of("listener"),
			newFlag(&c.Sentinel, "sentinel", "", "listen address for a port that presents itself as a Sentinel and serves no data, usually 26379 (default: none)", optional(orOff(checkAddress))).of("listener"),
			newFlag(&c.Classic, "classic", "127.0.0.1:31337", "listen address for clients of the classic protocol, or off", orOff(checkAddress)).of("listener"),
			newChoice(&c.ClassicDialect, "classic-dialect", Article, "protocol on the classic port: article for the classic protocol, or simpledb for the simpledb server's variant; simpledb clients are always forwarded, regardless of --on-follower", Article, SimpleDB),
			newFlag(&c.Peer, "peer", "127.0.0.1:7379", "listen address for other nodes", checkAddress).of("listener"),
			newFlag(&c.Gossip, "gossip", "127.0.0.1:7946", "listen address for gossip, over UDP and TCP", checkAddress).of("listener"),
			newFlag(&c.HTTP, "http", "127.0.0.1:8379", "listen address for the console, /livez, /readyz, /metrics and /status", checkAddress).of("listener"),
			newFlag(&c.Advertise, "advertise", "", "host that clients and other nodes use to reach this node, preferably a stable DNS name (default: each listener's own host)", checkHost),
			newFlag(&c.Announce, "announce", "", "host:port of the Redis port as reported to clients by MOVED, CLUSTER, SENTINEL, ROLE and INFO, if it differs from the advertised address (default: none)", optional(checkAnnounced)),
			newFlag(&c.AnnounceTLS, "announce-tls", "", "the same for --redis-tls (default: its own port, at the host of --announce or else the advertised one)", optional(checkAnnounced)),
			newFlag(&c.AnnounceSentinel, "announce-sentinel", "", "the same for --sentinel (default: its own port, at the host of --announce or else the advertised one)", optional(checkAnnounced)),
		),
		group("Limits",
			newFlag(&c.MaxClients, "max-clients", 10000, "maximum number of client connections; further connections get an error; CONFIG SET maxclients overrides it", between(1, math.MaxInt32, "use 1 or more")).gives("maxclients"),
			newFlag(&c.MaxMemory, "max-memory", "0", "size limit for keys and values, in memory or on disk, such as 512mb, above which commands that add data are refused; 0 means no limit; use the same on all nodes; CONFIG SET maxmemory overrides it", checkBytes).of("size").gives("maxmemory"),
			newFlag(&c.QueueLimits, "queue-limits", "", "limits on the waiting jobs of queues and on their size, such as \"mail=1000 bull:*=5000/64mb\"; use the same on all nodes; trivet limit overrides it for a queue or pattern (default: none)", validSetting(fsm.QueueLimits)).of("words").gives(fsm.QueueLimits),
			newFlag(&c.WorkerUsers, "worker-users", "", "users that workers log in as, separated by spaces; a full cluster or queue never refuses them, and treats all others as producers; use the same on all nodes (default: none)", validSetting(fsm.WorkerUsers)).of("words").gives(fsm.WorkerUsers),
			newFlag(&c.SnapshotBytes, "snapshot-bytes", "64mb", "take a snapshot when the log has grown by this much, or by the size of the data if that is larger; lower values mean faster restarts and more frequent snapshots", checkBytes).of("size"),
			newFlag(&c.MaxClientMemory, "max-client-memory", "", "memory for the requests and replies of all clients of this node together, above which large ones wait their turn; 0 means no limit; CONFIG SET maxmemory-clients overrides it (default: 3/32 of the available memory)", optional(checkBytes)).of("size").gives("maxmemory-clients"),
		),
		group("Following a primary",
			newFlag(&c.StandbyOf, "standby-of", "", "host:port of a cluster or a Redis that a new, empty cluster follows; ignored once the cluster has had keys or has followed any, so a promoted one stays writable (default: none)", optional(checkPrimary)),
			newChoice(&c.Primary.Users, "standby-users", "no", "whether a cluster that begins to follow --standby-of replaces its users with the primary's, and follows their changes: yes or no; a configured password stays", "yes", "no"),
			newFlag(&c.Primary.User, "primary-user", "", "user that logs in to the primary with --primary-password-file (default: the user \"default\")"),
			newFlag(&c.Primary.PasswordFile, "primary-password-file", "", "file with the primary's password, unless trivet import --follow was given one (default: none)"),
			newChoice(&c.Primary.TLS, "primary-tls", "no", "whether to connect to the primary with TLS even if trivet import --follow was not given rediss://: yes or no", "yes", "no"),
			newFlag(&c.Primary.Certificate.CA, "primary-ca-cert-file", "", "CA certificate for verifying the primary (default: the system's CAs)"),
			newFlag(&c.Primary.Certificate.Cert, "primary-cert-file", "", "client certificate, if the primary requires one (default: none)"),
			newFlag(&c.Primary.Certificate.Key, "primary-key-file", "", "private key for --primary-cert-file (default: none)"),
		),
		group("Monitoring",
			newListFlag(&c.HTTPHosts, "http-hosts", "extra host names to accept in HTTP requests; IP addresses, localhost, the node's own names and Kubernetes Service names are always accepted; .example.org matches all subdomains (default: none)"),
			newListFlag(&c.QueueMetrics, "queue-metrics", "keys whose lengths are exported as the metric trivet_queue_length: KEY, or DB/KEY for a database other than 0 (default: none)",
				func(s string) error { _, err := parseQueueKey(s); return err }),
			newChoice(&c.QueueNames, "queue-discovery-metrics", "yes", "whether /metrics, which needs no login, has metrics of all recognized queues, with their names: yes, or no to name only the keys of --queue-metrics", "yes", "no"),
			newFlag(&c.OTLPEndpoint, "otlp-endpoint", "", "URL of an OpenTelemetry collector, such as http://collector:4318, that receives metrics and traces of slow commands over OTLP/HTTP (default: the variable OTEL_EXPORTER_OTLP_ENDPOINT; if that is not set, nothing is sent)", optional(telemetry.CheckEndpoint)),
			newFlag(&c.Profiles, "pprof", "", "extra listen address that serves /debug/pprof without authentication, even while the node starts; a port without a host listens on loopback only (default: none; administrators can use the HTTP port)", optional(checkAddress)).of("listener"),
		),
		group("Upgrades and repair",
			newFlag(&c.MaxLevel, "max-level", "", "highest cluster level that this node reports supporting; set it before an upgrade so that you can roll back, because a level cannot be lowered once it is raised (default: the newest level that this version supports)", optional(checkLevel)),
			newFlag(&c.RedisVersion, "redis-version", "", "Redis version that HELLO and INFO report, such as 7.2.4, for clients that need another number; commands behave the same; use the same value on all nodes (default: 8.8.0)", optional(checkRedisVersion)),
			newChoice(&c.LogStore, "log-store", store.WAL, "storage for the Raft log: wal uses segment files, bolt a B+ tree; an existing log is converted at startup", store.WAL, store.Bolt),
			newListFlag(&c.SkipEntries, "skip-entry", "index of a log entry to skip because it crashes every node that applies it; use it only when a node's error message tells you to, and on ALL nodes (default: none)"),
			newFlag(&c.Recover, "recover", "", "NAME:TOKEN; after a majority of the voters is permanently lost, make node NAME the only voter and continue with its data; each token works once, and other nodes ignore the flag (default: none)", optional(checkRecover)),
		),
	)
}

// securityFlags are those about who may come in, and how. openFiles checks what has to do
// with files.
func (c *Config) securityFlags() []Flag {
	return slices.Concat(
		group("Client security",
			newFlag(&c.Password, "password", "", "password that clients must authenticate with (default: none)"),
			newListFlag(&c.PasswordFiles, "password-file", "files of client passwords, one per line, any of which is accepted; a line that starts with # and a space is a comment; reloaded when they change; a missing file counts as empty (default: none)"),
			newFlag(&c.UsersFile, "users-file", "", "file of users, one per line in the format of ACL LIST: user joe on >secret ~* +@read; must be the same on all nodes; reloaded when it changes (default: none)"),
			newChoice(&c.ProtectedMode, "protected-mode", "yes", "yes refuses clients from other machines while the default user has no password, no accepts them; CONFIG SET protected-mode overrides it", "yes", "no").gives("protected-mode"),
			newFlag(&c.TLS.Cert, "tls-cert-file", "", "certificate for client connections, which then must use TLS, unless --redis-tls gives it a port of its own; reloaded when it changes (default: none, TLS is off)"),
			newFlag(&c.TLS.Key, "tls-key-file", "", "private key for --tls-cert-file (default: none)"),
			newFlag(&c.TLS.CA, "tls-ca-cert-file", "", "CA certificate for verifying client certificates (default: none)"),
			newChoice(&c.TLSAuthClients, "tls-auth-clients", "no", "whether clients must present a certificate: no, optional (verified if presented) or yes", "no", "optional", "yes"),
			newChoice(&c.SentinelAuth, "sentinel-auth", "no", "whether clients of --sentinel must log in to ask for addresses: yes or no; commands such as SENTINEL FAILOVER always need a login", "yes", "no"),
			newChoice(&c.SentinelTLS, "sentinel-tls", "", "whether --sentinel uses TLS: yes or no; it gives out the Redis port of the same kind if this node has both (default: the same as --redis, and yes if that is off)", "yes", "no"),
		),
		group("Security between nodes",
			newFlag(&c.PeerSecretFile, "peer-secret-file", "", "file with the shared secret that nodes use to authenticate each other, preferably from \"trivet secret\"; with several secrets, one per line, the node tries them in order and accepts all; reloaded when it changes (default: none; on loopback, a secret is derived from the password)"),
			newFlag(&c.PeerSecret, "peer-secret", "", "the shared secret itself; use TRIVET_PEER_SECRET to keep it out of the process list (default: none)"),
			newChoice(&c.PeerAuth, "peer-auth", AuthRequired, "whether nodes must authenticate with the shared secret: required; mixed also accepts nodes without it, while you add a secret to a running cluster; off gives full access to anyone who can reach the peer port", AuthRequired, AuthMixed, AuthOff),
			newFlag(&c.PeerTLS.Cert, "peer-tls-cert-file", "", "certificate for connections between nodes; must be valid for the advertised host, and for both server and client authentication (default: none, TLS is off)"),
			newFlag(&c.PeerTLS.Key, "peer-tls-key-file", "", "private key for --peer-tls-cert-file (default: none)"),
			newFlag(&c.PeerTLS.CA, "peer-tls-ca-cert-file", "", "CA certificate for verifying other nodes; use a dedicated CA, because anyone with a certificate from it is trusted as a node (default: none)"),
			newFlag(&c.GossipKeyFile, "gossip-key-file", "", "file of gossip encryption keys, one per line, each 16, 24 or 32 bytes in base64; the first encrypts, and all can decrypt (default: keys derived from the peer secrets)"),
		),
	)
}

// optional leaves "" alone.
func optional(check func(string) error) func(string) error {
	return func(s string) error {
		if s == "" {
			return nil
		}
		return check(s)
	}
}

// orOff leaves Off alone.
func orOff(check func(string) error) func(string) error {
	return func(s string) error {
		if s == Off {
			return nil
		}
		return check(s)
	}
}

func oneOf(values ...string) func(string) error {
	last := len(values) - 1
	return func(s string) error {
		if slices.Contains(values, s) {
			return nil
		}
		return fmt.Errorf("use %s or %s", strings.Join(values[:last], ", "), values[last])
	}
}

func between[T int | time.Duration](least, most T, why string) func(T) error {
	return func(v T) error {
		if v < least || v > most {
			return errors.New(why)
		}
		return nil
	}
}

var namePattern = regexp.MustCompile(`^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$`)

// validSetting accepts what CONFIG SET does.
func validSetting(name string) func(string) error {
	return func(s string) error {
		_, err := server.ParseSetting(name, s)
		return err
	}
}

func checkName(s string) error {
	if !namePattern.MatchString(s) {
		return errors.New("use up to 63 letters, digits, dots, dashes and underscores, a letter or digit first and last")
	}
	return nil
}

func checkAddress(s string) error {
	if strings.ContainsAny(s, "/@") {
		return errors.New("use host:port, not a URL")
	}
	_, port, err := net.SplitHostPort(s)
	if err != nil {
		return errors.New("use host:port")
	}
	if _, err := net.LookupPort("tcp", port); err != nil {
		return fmt.Errorf("no such port: %s", port)
	}
	return nil
}

func checkHost(s string) error {
	if strings.ContainsAny(s, "/@") {
		return errors.New("use a host name or an IP address, not a URL")
	}
	if _, _, err := net.SplitHostPort(s); err == nil {
		return errors.New("a host without a port; the ports are those of the listeners")
	}
	return nil
}

func checkAnnounced(s string) error {
	if host, _, _ := net.SplitHostPort(s); host == "" || checkAddress(s) != nil {
		return errors.New("use host:port, where clients reach the port")
	}
	return nil
}

func checkPrimary(s string) error {
	if checkAnnounced(s) != nil {
		return errors.New("use the primary's host:port; its password and TLS have flags of their own")
	}
	return nil
}

func checkRecover(s string) error {
	if _, ok := membership.RecoverName(s); !ok {
		return errors.New("use NAME:TOKEN, with the name of the node whose data to keep, and a word that no earlier recovery has used")
	}
	return nil
}

func checkBytes(s string) error {
	if strings.Contains(s, ",") {
		return errors.New("a comma could separate decimals or thousands; write 1.5gb or 1500mb")
	}
	if _, ok := fsm.ParseBytes(s); !ok {
		return errors.New("use a number of bytes such as 1000000, 512mb or 4gb")
	}
	return nil
}

var redisVersion = regexp.MustCompile(`^[0-9]{1,3}(\.[0-9]{1,3}){2}$`)

func checkRedisVersion(s string) error {
	if !redisVersion.MatchString(s) {
		return errors.New("use three numbers, such as 7.2.4")
	}
	return nil
}

func checkLevel(s string) error {
	if _, err := strconv.ParseUint(s, 10, 64); err != nil {
		return fmt.Errorf("use a level, a whole number such as %d, the newest of this version", fsm.NewestLevel)
	}
	return nil
}
