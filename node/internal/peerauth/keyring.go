package peerauth

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/transport"
)

const (
	period      = time.Second // between looks at the passwords
	callTimeout = 500 * time.Millisecond
)

// Config is what a Keyring needs before the node has a cluster.
type Config struct {
	Store  Store
	Log    *slog.Logger
	Hashes []string // of the configured passwords
	Member bool     // the data directory belongs to a cluster
}

// A Cluster is what a running Keyring works with.
type Cluster struct {
	Self       string // this node's ID
	Members    func() []peer.Member
	Call       peer.Client
	Router     *peer.Router
	Gossip     *Gossip
	Configured func() []string   // Config.Hashes, as they are now
	Users      func() *acl.Users // nil until the node has caught up with the leader
}

// A Keyring maintains the secrets of a node's peer port and gossip. Its methods may be called
// concurrently.
type Keyring struct {
	store   Store
	log     *slog.Logger
	secrets transport.Secrets
	ring    atomic.Pointer[ring] // in use
	// promised are the current secrets that are also on disk. Other members may drop theirs in
	// favor of these.
	promised atomic.Pointer[[]transport.Secret]

	// Only Open and update use these.
	cluster Cluster
	deriver deriver
	saved   []transport.Secret
	joining bool    // the node started without a cluster, and had not caught up with one at the last update
	unsaved bool    // the last attempt to save failed
	logged  warning // the last one
}

// Open returns the keyring of a node that starts.
func Open(cfg Config) *Keyring {
	k := &Keyring{store: cfg.Store, log: cfg.Log, joining: !cfg.Member}
	k.promised.Store(new([]transport.Secret))
	stored, readable := load(cfg.Store, cfg.Log)
	k.saved = stored
	r := ring{previous: stored}.with(k.deriver.derive(cfg.Hashes))
	// A member without stored secrets had no password, or ran an older version.
	if len(r.all()) == 0 || len(stored) == 0 && readable && cfg.Member {
		r = r.opened()
	}
	k.use(r)
	return k
}

// Secrets returns the secrets for the peer port. The keyring keeps them up to date.
func (k *Keyring) Secrets() *transport.Secrets { return &k.secrets }

// Exposed reports whether the node has a password, and yet admits peers that do not know it.
func (k *Keyring) Exposed() bool {
	r := k.ring.Load()
	return r.open() && len(provable(r.current)) > 0
}

// A promise answers peer.CallSecrets.
type promise struct {
	ID           string
	Fingerprints []string
}

// Start answers other nodes, and follows changes of the passwords.
func (k *Keyring) Start(tasks *task.Group, c Cluster) {
	k.cluster = c
	c.Router.Handle(peer.CallSecrets, peer.JSON(func(struct{}) (promise, error) {
		return promise{c.Self, fingerprints(*k.promised.Load())}, nil
	}))
	tasks.Every(period, k.update)
}

// use saves a ring and puts it into effect. A full disk does not keep it from taking effect.
func (k *Keyring) use(r ring) {
	all := r.all()
	if len(provable(all)) == 0 {
		all = nil // a cluster that never has a password needs no file
	}
	var err error
	if !slices.Equal(all, k.saved) {
		err = save(k.store, all)
	}
	switch {
	case err == nil:
		k.saved = all
		k.promised.Store(&r.current)
	case !k.unsaved:
		k.promised.Store(new([]transport.Secret))
		k.log.Error("cannot save the secrets derived from passwords; still trying", "err", err)
	}
	k.unsaved = err != nil
	if old := k.ring.Swap(&r); old == nil || !old.equal(r) {
		k.secrets.SetDerived(provable(r.all()), r.open())
	}
}

// update adds the secrets of new passwords, and drops those that no member needs.
func (k *Keyring) update(ctx context.Context) {
	c := &k.cluster
	users := c.Users()
	current := k.deriver.derive(slices.Concat(c.Configured(), HashesOf(users)))
	if len(current) == 0 && users != nil {
		current = []transport.Secret{noPassword}
	}
	r := k.ring.Load().with(current)
	if (k.joining || len(c.Members()) == 0) && c.Gossip.foundOpenCluster() {
		r = r.opened()
	}
	k.joining = k.joining && users == nil
	k.use(r)
	waiting := "this node has not caught up with a cluster yet"
	if len(r.previous) > 0 && users != nil {
		r, waiting = k.prune(ctx, r)
		k.use(r)
	}
	k.report(users, waiting)
	if err := c.Gossip.follow(r); err != nil {
		k.log.Error("cannot change the gossip keys; still trying", "err", err)
	}
}

// prune returns the ring without the secrets that no member needs, and why any others stay.
func (k *Keyring) prune(ctx context.Context, r ring) (_ ring, waiting string) {
	members := k.cluster.Members()
	if !slices.ContainsFunc(members, func(m peer.Member) bool { return m.ID == k.cluster.Self }) {
		return r, "this node is not a member"
	}
	if lagging := k.lagging(ctx, members, r.current); len(lagging) > 0 {
		return r, "these members are down or have another password: " + strings.Join(lagging, ", ")
	}
	return ring{current: r.current}, ""
}

// lagging returns the names of the other members that promise none of the secrets.
func (k *Keyring) lagging(ctx context.Context, members []peer.Member, secrets []transport.Secret) []string {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	ours := fingerprints(secrets)
	names := peer.Gather(k.cluster.Self, members, func(m peer.Member) (string, bool) {
		p, err := peer.CallJSON[promise](ctx, k.cluster.Call, m.Addr, peer.CallSecrets, struct{}{})
		shares := slices.ContainsFunc(p.Fingerprints, func(f string) bool { return slices.Contains(ours, f) })
		return m.Name, err != nil || p.ID != m.ID || !shares
	})
	slices.Sort(names)
	return names
}

// A warning says that the port admits more than it should.
type warning struct{ message, reason, resolved string }

// report logs a warning whenever it or its reason changes, and when it has been resolved. Waiting is
// why previous secrets stay.
func (k *Keyring) report(users *acl.Users, waiting string) {
	var w warning
	switch r := k.ring.Load(); {
	case k.Exposed():
		w = warning{"local processes can read and write all data through the peer port, without the password", waiting, "the peer port requires the password"}
	case users == nil:
	case r.open() && !unprotected(users):
		w = warning{"local processes can get around the users' permissions through the peer port",
			"no user has a password to derive a secret from; give the nodes a peer secret", "the peer port requires the password"}
	case !r.open() && len(r.previous) > 0:
		w = warning{"the peer port still accepts a revoked password", waiting, "the peer port no longer accepts the revoked password"}
	}
	switch {
	case w == k.logged:
	case w.message != "":
		k.log.Warn(w.message, "reason", w.reason)
	case !k.ring.Load().open():
		k.log.Info(k.logged.resolved)
	}
	k.logged = w
}
