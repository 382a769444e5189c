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
	"github.com/trivetdb/trivet/node/store"
	"github.com/trivetdb/trivet/node/telemetry"
)

// A Flag is a field of a Config as operators set it: by --NAME, by a variable, or by a line
// of a file. All that is known of it is said here. setDefault and check run on the Config
// that Flags was called on, since Field points into it.
type Flag struct {
	Name    string
	Group   string // heading that it is listed under
	Help    string
	Field   any      // a pointer to it
	Default any      // of the field's type
	Choices []string // all values that it may have; nil where it has more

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

// newChoice declares a Flag that has one of the values.
func newChoice(field *string, name, def, help string, values ...string) Flag {
	f := newFlag(field, name, def, help, oneOf(values...))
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
				all = append(all, fmt.Errorf("%s "+verb+": %w", name, v, err))
			}
		}
	}
	return all
}

// The least and the most that HeartbeatTimeout and ElectionTimeout may be.
const (
	minTimeout = 50 * time.Millisecond
	maxTimeout = time.Minute
)

// Flags returns the flags of a Config. To add one, add a field and a line here.
func (c *Config) Flags() []Flag { return slices.Concat(c.nodeFlags(), c.securityFlags()) }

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
			newFlag(&c.Name, "name", "", "name of the node, unique in the cluster (default: the name of its machine)", checkName),
			newFlag(&c.DataDir, "data", "data", "directory where all is stored"),
			newListFlag(&c.Join, "join", "gossip addresses of other nodes; a DNS name means all its addresses (default: none)", checkAddress),
			newFlag(&c.BootstrapExpect, "bootstrap-expect", 0, "start a cluster once this many fresh nodes see one another; 0: only join (default 0)", between(0, 9, "use 0 to 9")),
			newChoice(&c.OnFollower, "on-follower", Redirect, "what a follower does with a write: redirect answers MOVED, forward hands it to the leader", Redirect, Forward),
			newChoice(&c.Reads, "reads", "", "consistency of reads: linearizable sees all that was acknowledged before at any node, local what was at this one (default: linearizable with --on-follower forward, else local)", Local, Linearizable),
			newFlag(&c.HeartbeatTimeout, "heartbeat-timeout", 300*time.Millisecond, "how long a follower waits for a silent leader before it stands for election: longer where the network is slow, and the same on all nodes; while its machine is busy a node waits longer by itself",
				between(minTimeout, maxTimeout, fmt.Sprintf("use %v to %v", minTimeout, maxTimeout))),
			newFlag(&c.ElectionTimeout, "election-timeout", 0, "how long a candidate waits for votes before it asks again, no less than heartbeat-timeout (default: the same)",
				between(c.HeartbeatTimeout, maxTimeout, fmt.Sprintf("use heartbeat-timeout, %v, to %v", c.HeartbeatTimeout, maxTimeout))),
		),
		group("Addresses",
			newFlag(&c.Redis, "redis", "127.0.0.1:6379", "address to listen on for Redis clients", checkAddress),
			newFlag(&c.Classic, "classic", "127.0.0.1:31337", "address to listen on for clients of the classic protocol", checkAddress),
			newChoice(&c.ClassicDialect, "classic-dialect", Article, "what the classic port speaks: article for the classic protocol, or simpledb for that of the server of this name; its clients are forwarded, whatever --on-follower says", Article, SimpleDB),
			newFlag(&c.Peer, "peer", "127.0.0.1:7379", "address to listen on for other nodes", checkAddress),
			newFlag(&c.Gossip, "gossip", "127.0.0.1:7946", "address to listen on for gossip, by UDP and TCP", checkAddress),
			newFlag(&c.HTTP, "http", "127.0.0.1:8379", "address to listen on for the console, /livez, /readyz, /metrics and /status", checkAddress),
			newFlag(&c.Advertise, "advertise", "", "host, best a DNS name that stays, by which clients and other nodes reach this one (default: the host that each listener is on)", checkHost),
			newFlag(&c.Announce, "announce", "", "host:port that clients are told to reach the redis port at, by MOVED, CLUSTER, SENTINEL, ROLE and INFO, where that is another than what is advertised (default: none)", optional(checkAnnounced)),
		),
		group("Limits",
			newFlag(&c.MaxClients, "max-clients", 10000, "connections of clients; one more gets an error; CONFIG SET maxclients overrides it", between(1, math.MaxInt, "use 1 or more")),
			newFlag(&c.MaxMemory, "max-memory", "0", "bytes that keys and values may take before commands that grow them are refused, such as 512mb; 0: no limit; the leader's counts, so give all nodes the same; CONFIG SET maxmemory overrides it", checkBytes),
			newFlag(&c.SnapshotBytes, "snapshot-bytes", "64mb", "bytes of log after which the node takes a snapshot, or as many as its data if that is more; fewer make starts quicker, and snapshots more frequent", checkBytes),
			newFlag(&c.MaxClientMemory, "max-client-memory", "", "bytes that clients may make this node hold together, such as replies that they do not read, before those that hold most are closed; 0: no limit; CONFIG SET maxmemory-clients overrides it (default: an eighth of the memory, 192mb at least)", optional(checkBytes)),
		),
		group("Monitoring",
			newListFlag(&c.HTTPHosts, "http-hosts", "names that HTTP requests may call this node by, besides IP addresses, localhost, its own names and those of Kubernetes' Services; .example.org means all within (default: none)"),
			newListFlag(&c.QueueMetrics, "queue-metrics", "keys whose lengths are shown as the metric trivet_queue_length: KEY, or DB/KEY for another database than 0 (default: none)",
				func(s string) error { _, err := parseQueueKey(s); return err }),
			newFlag(&c.OTLPEndpoint, "otlp-endpoint", "", "URL of an OpenTelemetry collector that gets metrics and traces of slow commands by OTLP over HTTP, such as http://collector:4318 (default: that of the variable OTEL_EXPORTER_OTLP_ENDPOINT; without it nothing is sent)", optional(telemetry.CheckEndpoint)),
			newFlag(&c.Profiles, "pprof", "", "address to listen on for /debug/pprof, for everybody who reaches it; a port alone: on this machine only (default: none, no profiles)", optional(checkAddress)),
		),
		group("Upgrades and repair",
			newFlag(&c.MaxLevel, "max-level", "", "level of the cluster that this node says it knows at most, so that an upgrade does not raise it further, and can be rolled back; set before an upgrade: a level that was raised stays (default: the newest that its version knows)", optional(checkLevel)),
			newChoice(&c.LogStore, "log-store", store.WAL, "how the log is kept: wal in segments, bolt in a B+ tree; a log that is kept the other way is moved at the start", store.WAL, store.Bolt),
			newListFlag(&c.SkipEntries, "skip-entry", "index of a log entry to leave out, which has ended every process that applied it: only as a node says so that has stopped for it, and on ALL nodes (default: none)"),
			newFlag(&c.Recover, "recover", "", "NAME:TOKEN: when most voters are lost for good, make the node NAME the only one and go on with its data; once for each token, and other nodes ignore it (default: none)", optional(checkRecover)),
		),
	)
}

// securityFlags are those about who may come in, and how. openFiles checks what has to do
// with files.
func (c *Config) securityFlags() []Flag {
	return slices.Concat(
		group("Security of clients",
			newFlag(&c.Password, "password", "", "password that clients must give (default: none)"),
			newListFlag(&c.PasswordFiles, "password-file", "files of passwords, one a line, any of which clients must give; they are read again when they change, and one that is not there has none (default: none)"),
			newFlag(&c.UsersFile, "users-file", "", "file of users, a line each as ACL LIST shows them: user joe on >secret ~* +@read; the same for all nodes, and read again when it changes (default: none)"),
			newChoice(&c.ProtectedMode, "protected-mode", "yes", "yes refuses clients from other machines as long as the default user needs no password, no lets them in; CONFIG SET protected-mode overrides it", "yes", "no"),
			newFlag(&c.TLS.Cert, "tls-cert-file", "", "certificate for clients, who must then speak TLS; it is read again when it changes (default: none, no TLS)"),
			newFlag(&c.TLS.Key, "tls-key-file", "", "key of that certificate (default: none)"),
			newFlag(&c.TLS.CA, "tls-ca-cert-file", "", "authority that clients' certificates are checked against (default: none)"),
			newChoice(&c.TLSAuthClients, "tls-auth-clients", "no", "whether clients must show a certificate: no, optional (one that is shown must be sound) or yes", "no", "optional", "yes"),
		),
		group("Security between nodes",
			newFlag(&c.PeerSecretFile, "peer-secret-file", "", "file of a secret that all nodes of the cluster have and prove to each other, best one that trivet secret printed; of several, one a line, the first is proved and all are accepted; it is read again when it changes (default: none)"),
			newFlag(&c.PeerSecret, "peer-secret", "", "that secret itself; TRIVET_PEER_SECRET keeps it out of the list of processes (default: none)"),
			newChoice(&c.PeerAuth, "peer-auth", AuthRequired, "whether nodes must prove that they know the secret: required; mixed takes those too that do not, while a cluster gets its first secret; off has none, and whoever reaches the peer port can do all", AuthRequired, AuthMixed, AuthOff),
			newFlag(&c.PeerTLS.Cert, "peer-tls-cert-file", "", "certificate for links between nodes, valid for the host that this one advertises, for servers and for clients (default: none, no TLS)"),
			newFlag(&c.PeerTLS.Key, "peer-tls-key-file", "", "key of that certificate (default: none)"),
			newFlag(&c.PeerTLS.CA, "peer-tls-ca-cert-file", "", "authority of all nodes' certificates and of no others: who has one is taken for a node (default: none)"),
			newFlag(&c.GossipKeyFile, "gossip-key-file", "", "file of keys that encrypt gossip: 16, 24 or 32 bytes in base64, one a line; the first encrypts, all are understood (default: keys made from the peer secrets)"),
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

func checkName(s string) error {
	if !namePattern.MatchString(s) {
		return errors.New("use up to 63 letters, digits, dots, dashes and underscores, a letter or digit first and last")
	}
	return nil
}

func checkAddress(s string) error {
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
	if _, _, err := net.SplitHostPort(s); err == nil {
		return errors.New("a host without a port; the ports are those of the listeners")
	}
	return nil
}

func checkAnnounced(s string) error {
	if host, _, _ := net.SplitHostPort(s); host == "" || checkAddress(s) != nil {
		return errors.New("use host:port, where clients reach the redis port")
	}
	return nil
}

func checkRecover(s string) error {
	if _, ok := recoverName(s); !ok {
		return errors.New("use NAME:TOKEN, the name of the one node that is to go on, and a word that was not used before")
	}
	return nil
}

func checkBytes(s string) error {
	if _, ok := fsm.ParseBytes(s); !ok {
		return errors.New("use a number of bytes such as 1000000, 512mb or 4gb")
	}
	return nil
}

func checkLevel(s string) error {
	if _, err := strconv.ParseUint(s, 10, 64); err != nil {
		return fmt.Errorf("use a level, a whole number such as %d, the newest of this version", fsm.NewestLevel)
	}
	return nil
}
