package node

import (
	"cmp"
	"errors"
	"log/slog"
	"math"
	"net"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft-wal/types"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/memory"
	"github.com/trivetdb/trivet/node/textfile"
	"github.com/trivetdb/trivet/transport"
)

// Config is all that a node can be told. The zero value of a field means its default.
// The fields up to Recover are flags of `trivet serve`: flags.go has their defaults, what
// they may be, and what each does in full.
type Config struct {
	Name             string        // of the node, unique in the cluster
	Machine          string        // that the node runs on; nodes with the same one fail together
	DataDir          string        // where all is stored
	Redis            string        // host:port to listen on for Redis clients, or Off
	RedisTLS         string        // the same for those with TLS; then Redis has none
	Sentinel         string        // host:port to listen on for Sentinel clients
	SentinelAuth     string        // whether their questions need a login: yes or no
	SentinelTLS      string        // whether they speak TLS: yes or no
	Classic          string        // host:port to listen on for clients of the classic protocol, or Off
	ClassicDialect   string        // Article or SimpleDB
	Peer             string        // host:port to listen on for other nodes
	Gossip           string        // host:port to listen on for gossip, UDP and TCP
	HTTP             string        // host:port to listen on for probes and metrics
	HTTPHosts        []string      // names that HTTP requests may call this node by, besides its own; see web.KnownHost
	Profiles         string        // host:port to listen on for profiles
	Advertise        string        // host by which clients and other nodes reach this one
	Announce         string        // host:port that clients are told to reach the Redis port at
	AnnounceTLS      string        // the same for RedisTLS
	AnnounceSentinel string        // and for Sentinel
	Join             []string      // gossip addresses, host:port; a DNS name means all its addresses
	BootstrapExpect  int           // start a cluster once so many fresh nodes see one another; 0 for never
	OnFollower       string        // what a follower does with writes: Auto, Redirect or Forward
	Reads            string        // consistency of reads: Local or Linearizable
	HeartbeatTimeout time.Duration // how long a follower waits for its leader
	ElectionTimeout  time.Duration // how long a candidate waits for votes
	MaxClients       int           // connections of clients
	SnapshotBytes    string        // bytes of log that make a snapshot due
	MaxMemory        string        // bytes of data, as 512mb; 0 for no limit
	WorkerUsers      string        // names, separated by spaces
	QueueLimits      string        // as mail=1000 bull:*=5000/64mb
	SkipEntries      []uint        // indexes of log entries that all nodes leave out
	MaxLevel         string        // level of the cluster that this node says it knows at most
	RedisVersion     string        // that HELLO and INFO report
	MaxClientMemory  string        // bytes that clients may make the node hold together
	QueueMetrics     []string      // keys whose lengths are shown as metrics: KEY, or DB/KEY
	QueueNames       string        // whether recognized queues have metrics, which name them: yes or no
	OTLPEndpoint     string        // URL of an OpenTelemetry collector
	LogStore         string        // store.WAL or store.Bolt
	ProtectedMode    string        // yes or no
	Password         string        // of the default user, until an ACL SETUSER speaks of its passwords
	PasswordFiles    []string      // in place of Password
	TLS              Certificate   // that clients are shown; see clientPorts for which
	TLSAuthClients   string        // whether these must show one too, of the authority TLS.CA: no, optional or yes
	PeerTLS          Certificate   // for both sides of the links between nodes, which need all three files
	PeerSecret       string        // what all nodes of the cluster know and prove to each other
	PeerSecretFile   string        // file of such secrets, see transport.ParseSecrets
	PeerAuth         string        // AuthRequired, AuthMixed or AuthOff
	GossipKeyFile    string        // file of keys that encrypt gossip, see gossip.ParseKeys
	UsersFile        string        // file of users, see server.ParseUsers
	StandbyOf        string        // host:port of the primary that a new cluster follows
	Primary          Primary       // how to log in to that, or to any other
	// Settings has the values of CONFIG SET that have no field above, by their names there.
	Settings map[string]string
	// Recover, as NAME:TOKEN, makes the node of that name the only voter of the
	// cluster, once for each token: for when most voters are lost for good. It may
	// lack what only those knew.
	Recover string

	Version string            // of the program
	Log     *slog.Logger      // default: nothing is logged
	Network transport.Network // default: TCP
	Files   types.VFS         // of the log; default: the operating system's
	Clock   func() time.Time  // of the machine; how long something takes is not measured by it; default: time.Now
	Labels  Labeler           // told by the leader who leads; default: nobody is
	Host    *host.Host        // replaces the machine in simulations; default: this one
	Timing  Timing            // how long clients are held

	// AdaptCores lets the node change GOMAXPROCS with its load. Set it only if the process does nothing else.
	AdaptCores bool

	// DeadAfter is how long a member may be out of reach before it is removed,
	// if at least three voters remain. Default: 5 min.
	DeadAfter time.Duration

	files         *files                // that Validate has read; nil before
	settings      fsm.Configured        // that the flags give, once Validate has run
	configuration backend.Configuration // likewise
	memory        int64                 // availableMemory when Validate ran
	unknownLevels uint64                // how many of the newest levels the node does not know, as an older version; set by tests only
	onLoopback    bool                  // treats the peer and gossip addresses as local; set by tests only

}

// A Certificate names files, all PEM: a certificate with those between it and its
// authority, its key, and the certificates of the authorities that others are
// checked against. The files are read again when they change. The zero value
// means no certificate.
type Certificate struct{ Cert, Key, CA string }

// The values of ClassicDialect.
const (
	Article  = "article"
	SimpleDB = "simpledb"
)

// The values of OnFollower and Reads.
const (
	Auto         = "auto"
	Redirect     = "redirect"
	Forward      = "forward"
	Local        = "local"
	Linearizable = "linearizable"
)

// setDefaults fills in the flags first, and then what depends on other fields.
func (c *Config) setDefaults() {
	for _, f := range c.Flags() {
		f.setDefault()
	}
	if c.Name == "" {
		c.Name, _ = os.Hostname()
	}
	for _, addr := range []*string{&c.Announce, &c.AnnounceTLS, &c.AnnounceSentinel} {
		*addr = bracketIPv6(*addr)
	}
	c.ElectionTimeout = cmp.Or(c.ElectionTimeout, c.HeartbeatTimeout)
	if c.Profiles != "" && !strings.Contains(c.Profiles, ":") {
		c.Profiles = ":" + c.Profiles
	}
	if strings.HasPrefix(c.Profiles, ":") {
		c.Profiles = "127.0.0.1" + c.Profiles
	}
	c.Version = cmp.Or(c.Version, "dev")
	c.DeadAfter = cmp.Or(c.DeadAfter, 5*time.Minute)
	c.Timing = c.Timing.withDefaults()
	c.Host = host.OrOS(c.Host)
	if c.Clock == nil {
		c.Clock = time.Now
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Network == nil {
		c.Network = transport.TCP{}
	}
}

// Validate sets defaults, reads the files that the configuration names, and reports every
// fault of them and of the configuration. What it has found right Open does not look at
// again, so the caller must not change it in between.
func (c *Config) Validate() error {
	c.setDefaults()
	var faults []error
	for _, f := range c.Flags() {
		faults = append(faults, f.check()...)
	}
	if c.BootstrapExpect == 0 && len(c.Join) == 0 {
		faults = append(faults, errors.New("neither join nor bootstrap-expect is given: the node could never become a member; use bootstrap-expect 1 for a cluster of one"))
	}
	faults = append(faults, c.portConflicts()...)
	files, err := openFiles(c)
	if err := errors.Join(append(faults, err)...); err != nil {
		return err
	}
	c.files, c.memory, c.settings = &files, availableMemory(), c.configured()
	c.configuration = backend.ConfigurationOf(c.settings.Replicated())
	files.warn(c.Log)
	for _, secret := range [][2]string{{"password", c.Password}, {"peer-secret", c.PeerSecret}} {
		if textfile.IsVariable(secret[1]) {
			c.Log.Warn("a secret looks like a variable that was not expanded, and is easy to guess; set it to the real value", "setting", secret[0])
		}
	}
	return nil
}

// hasPassword reports whether the configuration gives the default user a password.
func (c *Config) hasPassword() bool { return c.Password != "" || len(c.PasswordFiles) > 0 }

// advertised returns the address by which others reach a listener: the host
// of the configuration, or the listener's own.
func (c *Config) advertised(listen string, actual net.Addr) string {
	_, port, err := net.SplitHostPort(actual.String())
	if err != nil {
		return actual.String()
	}
	host, _, _ := net.SplitHostPort(listen)
	if c.Advertise != "" {
		host = c.Advertise
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host, _ = os.Hostname()
	}
	return net.JoinHostPort(host, port)
}

// gossipAdvertised returns the address by which others reach gossip, or "" for the one that it is
// bound to.
func (c *Config) gossipAdvertised() string {
	_, port, err := net.SplitHostPort(c.Gossip)
	if err != nil || c.Advertise == "" {
		return ""
	}
	return net.JoinHostPort(c.Advertise, port)
}

// newestLevel returns the highest level that this node knows.
func (c *Config) newestLevel() uint64 { return fsm.NewestLevel - c.unknownLevels }

// maxLevel returns the highest level that the operator lets this node claim.
func (c *Config) maxLevel() uint64 {
	held, err := strconv.ParseUint(c.MaxLevel, 10, 64)
	if err != nil { // none was given
		return math.MaxUint64
	}
	return held
}

// snapshotBytes returns how many bytes of log make a snapshot due at least.
func (c *Config) snapshotBytes() int64 {
	n, _ := fsm.ParseBytes(c.SnapshotBytes)
	return int64(max(1, min(n, math.MaxInt64)))
}

// clientMemory returns how many bytes clients may make this node hold together: what
// the configuration says, or their share of the memory that there is.
func (c *Config) clientMemory() int64 {
	if n, ok := fsm.ParseBytes(c.MaxClientMemory); ok {
		return int64(min(n, math.MaxInt64))
	}
	return int64(cost.ClientShare.Of(int(min(cmp.Or(c.memory, availableMemory()), math.MaxInt))))
}

// dataMemory returns the memory by which the node decides what to evict.
func (c *Config) dataMemory() int64 { return cmp.Or(c.Host.DataMemory, c.memory) }

// assumedMemory is what a node assumes on a system that does not tell its memory.
const assumedMemory = 1 << 30

// availableMemory returns how many bytes this process may use.
func availableMemory() int64 {
	there := min(debug.SetMemoryLimit(-1), memory.Allowed("/"), memory.Machine("/"))
	if there == math.MaxInt64 {
		return assumedMemory
	}
	return there
}

// Timing says how long clients are held while the cluster cannot answer them. A field that
// is 0 has its default.
type Timing struct {
	// Hold is how long a write or a read waits for a leader before it is refused. It is
	// less than the read timeout of any client library we know. Default: 2 s.
	Hold time.Duration
	// HoldBehind is how long a write that waits behind another, or a read of what this
	// node has not applied yet, is held while there is a leader. Then a disk or a
	// processor is slow, and many clients take a refusal for the end. Default: three
	// times Hold.
	HoldBehind time.Duration
	// HoldSent is how long the answer to a batch that was sent is looked for while the
	// leader applies nothing. After it the clients' connections are closed without a
	// reply. Default: 10 s.
	HoldSent time.Duration
}

func (t Timing) withDefaults() Timing {
	t.Hold = cmp.Or(t.Hold, 2*time.Second)
	t.HoldBehind = cmp.Or(t.HoldBehind, 3*t.Hold)
	t.HoldSent = cmp.Or(t.HoldSent, 10*time.Second)
	return t
}
