package node

import (
	"context"
	"net"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/audit"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/clock"
	"github.com/trivetdb/trivet/node/internal/consensus"
	"github.com/trivetdb/trivet/node/internal/health"
	"github.com/trivetdb/trivet/node/internal/membership"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/peerauth"
	"github.com/trivetdb/trivet/node/internal/procs"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/internal/stats"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/telemetry"
	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/node/queues/layouts"
	"github.com/trivetdb/trivet/node/server"
)

// The steps of Open, in their order.

// openStore opens the data directory, which may take long, since all data are checked.
func (n *Node) openStore() (err error) {
	n.disk = health.NewDisk(n.diskSpace, n.cfg.Log.With("dir", n.cfg.DataDir))
	n.dir, err = n.openDir(store.Options{
		SetAside: n.cfg.BootstrapExpect != 1, // a cluster of one has nobody to copy from
		Path:     n.cfg.DataDir, Name: n.cfg.Name, Log: n.cfg.Log, LogStore: n.cfg.LogStore, Now: time.Now(),
		Files: n.cfg.Files, Host: n.cfg.Host, Version: n.cfg.Version, NewestLevel: n.cfg.newestLevel(), Memory: n.cfg.dataMemory(),
		OnSync: func(d time.Duration) {
			n.metrics.sync.Observe(d.Seconds())
			n.disk.ObserveSync(d)
			if n.front != nil { // nil while the store is being opened
				n.front.Delayed(server.EventSync, d)
			}
		},
	})
	if err != nil {
		return err
	}
	n.onClose(func() { n.dir.Close() })
	n.onClose(n.runRepair)
	n.firstVoter, err = openFirstVoter(&n.cfg, n.dir)
	return err
}

// diskSpace measures the file system of the data directory.
func (n *Node) diskSpace() (size, free uint64, err error) { return n.cfg.Host.FS.Space(n.cfg.DataDir) }

// openLinks opens the peer port.
func (n *Node) openLinks() (err error) {
	secrets, keyring := openPeerAuth(&n.cfg, n.dir)
	n.keyring = keyring
	n.attendance = health.NewAttendance(n.cfg.Log)
	if n.links, err = openLinks(&n.cfg, n.dir, secrets, n.attendance.Quiet(), n.fail); err != nil {
		return err
	}
	n.addresses.peer = n.links.addr
	n.onClose(func() { n.links.mux.Close() })
	return n.links.book.CheckOwnAddress(context.Background())
}

// openFront makes the server for clients.
func (n *Node) openFront(l listeners) {
	c := &n.cfg
	state := func() stateReader { return stateReader{n.replica, n.front, n.catalog, &n.stopping} } // the replica opens later
	n.catalog = queues.NewCatalog(
		func() queues.Do { return state().open() },
		func(db, cursor int, found func(key, kind string)) (int, error) {
			return state().search(db, cursor, found)
		},
	)
	n.front = server.New(server.Options{
		Backend: n, Passwords: c.files.passwords.accepted(), Settings: c.settings,
		ClientMemory: c.clientMemory(), LargestWrite: n.largestWrite, NearlyFull: n.nearlyFull, Hold: n.hold,
		AwaitAcknowledged: func(ctx context.Context, anyNode bool) int64 { return n.replica.AwaitAcknowledged(ctx, anyNode) },
		Expect:            func(bytes int) { n.replica.Expect(bytes) }, Spool: n.dir.Spool(),
		Redirect: c.OnFollower == Redirect, RedirectAware: c.OnFollower == Auto,
		Linearizable: c.Reads == Linearizable, SimpleDB: c.ClassicDialect == SimpleDB,
		Name: c.Name, FirstID: int64(n.dir.Identity().ID>>44) << 32, // JavaScript can represent it
		Version: c.Version, RunID: server.NodeID(n.links.id), Log: c.Log, Registerer: n.metrics.registry,
		RedisAddr: l.main().Addr, TLS: l.main().TLS, ClassicAddr: l.classicAddr(),
		RedisVersion: c.RedisVersion, Queues: &n.queueHistory, Catalog: n.catalog, Feeder: n.external, Probe: n.external.probe, Views: n.views, Peers: subscriberPeers(n.links),
		OnSlow: func(c stats.SlowCommand) { n.telemetry.Slow(c) }, // it is opened after the front
	})
	n.users = newUserSync(c, n.front, n.dir)
	n.links.router.Handle(peer.CallAsk, func(_ context.Context, question []byte) ([]byte, error) { return n.front.Answer(question) })
}

// openAudit comes before the replica, since it follows each entry and may have a verdict from an
// earlier process.
func (n *Node) openAudit() (err error) {
	n.audited = &audited{id: n.links.id, call: n.links.call, front: n.front, restart: func(why error) { n.restart(why, nil) }}
	n.auditor, err = audit.New(audit.Config{
		Self: n.links.id, Cluster: n.audited, Replica: n.audited, Views: n.views, Log: n.cfg.Log,
		Store: audit.Files{
			DataDir: n.dir, FS: n.cfg.Host.FS, Path: n.cfg.DataDir, Full: n.disk.Full, Views: n.views,
			Header: func(state *fsm.Frozen) backup.Header { return backupHeader(n.dir, n.cfg.Version, state) },
		},
	})
	return err
}

// openReplica loads the data and starts Raft.
func (n *Node) openReplica() (err error) {
	c := &n.cfg
	n.clock = clock.New(c.Clock, c.Log)
	n.actions = newActionLog(c.Log, n.links.members, func() bool { return n.front.Users() != nil })
	n.onClose(func() { n.actions.summarize(true) })
	cfg := replica.Config{
		Consensus: consensus.Config{
			Addr: n.links.addr, Dir: n.dir, Mux: n.links.mux, Call: n.links.call, Router: n.links.router, Peers: n.links.peers, Log: n.attendance.Quiet(),
			HeartbeatTimeout: c.HeartbeatTimeout, ElectionTimeout: c.ElectionTimeout, ReadIndexTimeout: c.Timing.Hold / 2,
			DeadAfter: c.DeadAfter, MinVoters: 3,
			HasClients: n.front.HasClients, Pace: n.views.Pace, Quarantined: n.auditor.Diverged, Restart: n.restart,
		},
		Tasks: n.tasks, Clock: n.clock, Events: &events{Server: n.front, catalog: n.catalog, external: n.external, users: n.users, actions: n.actions, metrics: n.metrics, log: c.Log, fail: n.fail},
		Observer: n.auditor, Views: n.views, Compute: c.Host.Compute, Timing: replica.Timing(c.Timing), SkipEntries: c.SkipEntries,
		SnapshotBytes: c.snapshotBytes(), Settings: c.settings, Agreed: n.majorityAgrees,
		KeyLayouts: layouts.All().String(), KeyFilter: catalogKeys(), Memory: c.dataMemory(), DiskFull: n.disk.Full,
		Closed: n.firstVoter.waits,
	}
	recovery := membership.Recovery{
		Token: c.Recover, Dir: n.dir, Peers: n.links.peers, Log: c.Log,
		Members: func() ([]peer.Member, error) { return n.findMembers(cfg.Consensus) },
		Rewrite: func() error { return replica.Recover(cfg) },
	}
	if err := recovery.Run(); err != nil {
		return err
	}
	if err := n.links.book.CheckNotReplaced(); err != nil {
		return err
	}
	n.links.recovering.Store(false)
	if n.replica, err = replica.Open(cfg); err != nil {
		return err
	}
	n.group = n.replica.Group()
	n.firstVoter.group.Store(n.group)
	n.links.group.Store(n.group)
	n.onClose(n.replica.Close)
	return nil
}

// openMembership starts gossip, which looks for other nodes.
func (n *Node) openMembership() (err error) {
	c := &n.cfg
	_, member := n.group.Self()
	if n.gossip, err = n.startGossip(member); err != nil {
		return err
	}
	n.onClose(func() { n.gossip.Close() })
	n.membership = membership.New(membership.Config{
		Self: n.gossipSelf(), Group: n.group, Replica: n.replica, Gossip: n.gossip, Store: n.dir,
		Call: n.links.call, Router: n.links.router, Peers: n.links.peers, Log: c.Log,
		NewestLevel: c.newestLevel(), MaxLevel: c.maxLevel(), WriteTimeout: c.Timing.Hold, Decommission: n.front.Dismiss,
		Quarantined: n.auditor.Diverged, Memory: c.memory,
	})
	n.links.book.Attach(n.group, n.gossip)
	return nil
}

// openServices makes the parts that are built on the replica.
func (n *Node) openServices() {
	n.health = health.NewMonitor(health.Config{
		Group: n.group, Replica: n.replica, Store: n.dir, Peers: n.links.peers, Disk: n.disk, Log: n.cfg.Log, SharedProcess: n.cfg.Host.Shared,
		Restart: func(why error) { n.restart(why, nil) }, RefuseGrowth: n.front.SetShort,
	})
	n.backups = openBackups(&n.cfg, n.replica, n.dir, n.disk, n.links.peers, n.views)
	n.external.open(&n.cfg, n.backups)
	n.users.replica = n.replica
	n.passwords = newPasswordMonitor(n.cfg.files.passwords, n.cfg.Log)
	n.status = &reporter{
		cfg: &n.cfg, addresses: n.addresses, stopping: &n.stopping, dir: n.dir, disk: n.disk, links: n.links,
		replica: n.replica, group: n.group, membership: n.membership, health: n.health, backups: n.backups, users: n.users,
		auditor: n.auditor, passwords: n.passwords, keyring: n.keyring, external: n.external, firstVoter: n.firstVoter, admission: n.front.Admission(), paused: n.front.Paused,
		fullQueues: fullQueues{state: stateReader{n.replica, n.front, n.catalog, &n.stopping}, log: n.cfg.Log},
	}
	n.audited.Replica, n.audited.membership = n.replica, n.membership
	n.links.router.Handle(peer.CallAudit, n.auditor.Serve)
	n.links.router.Handle(peer.CallStatus, n.status.serve)
}

// start begins the background work, and answers other nodes and clients.
func (n *Node) start(l listeners) (err error) {
	n.onClose(n.tasks.Stop)
	n.metrics.observe(n.status, n.clock, n.front, n.catalog, n.diskSpace)
	n.metrics.registry.MustRegister(pressureCollector(n.views))
	n.onClose(n.site.close) // before what it reads is taken apart
	n.telemetry, err = telemetry.Open(telemetry.Options{
		Endpoint: n.cfg.OTLPEndpoint, Node: n.cfg.Name, Version: n.cfg.Version, Metrics: n.metrics.registry, Log: n.cfg.Log,
	})
	if err != nil {
		return err
	}
	n.onClose(n.telemetry.Close)

	if n.keyring != nil {
		n.keyring.Start(n.tasks, peerauth.Cluster{
			Self: n.links.id, Members: n.group.Members, Call: n.links.call, Router: n.links.router,
			Gossip: n.gossip, Users: n.front.Users, Configured: func() []string { return configuredHashes(*n.passwords.configured.Load(), *n.users.valid.Load()) },
		})
	}
	n.external.keys.start(n.tasks, n.links)
	countSubscribers(n.tasks, n.links, n.front)
	n.links.mux.Serve(n.links.router.Serve)
	n.replica.Start()
	n.links.book.Start(n.tasks)
	n.membership.Start(n.tasks)
	n.health.Start(n.tasks)
	n.attendance.Start(n.tasks, n.links.id, n.group.Members, n.links.peers)
	n.actions.start(n.tasks)
	n.tasks.Every(time.Second, n.front.CheckTracking)
	n.tasks.Every(time.Second, n.backups.learn)
	if n.cfg.AdaptCores {
		n.tasks.Go(func(ctx context.Context) { procs.Adapt(ctx, n.views.Busy) })
	}
	n.tasks.Go(n.auditor.Run)
	n.tasks.Go(n.users.run)
	n.tasks.Go(func(ctx context.Context) {
		n.external.standby.apply(backend.WithActor(ctx, backend.Actor{Source: "standby-of"}))
	})
	n.tasks.Go(func(ctx context.Context) {
		n.group.WhileLeading(ctx, func(term context.Context) {
			n.external.follower.Run(backend.WithActor(term, backend.Actor{Source: "standby-of"}))
		})
	})
	(&reloader{cfg: &n.cfg, tasks: n.tasks, metrics: n.metrics, front: n.front, gossip: n.gossip, users: n.users, monitor: n.passwords}).start()
	(&redirector{status: n.status, group: n.group, front: n.front, redirects: n.cfg.OnFollower == Redirect}).start(n.tasks)
	recordQueues(n.tasks, &n.queueHistory, stateReader{n.replica, n.front, n.catalog, &n.stopping}, n.site.ready, n.cfg.Log)
	if n.cfg.Labels != nil {
		(&labeler{Labeler: n.cfg.Labels, group: n.group, removed: n.membership.Removed, name: n.cfg.Name, log: n.cfg.Log, failures: n.metrics.labels}).start(n.tasks)
	}
	warnOfOpenPeerPort(&n.cfg, n.tasks)

	for _, c := range l.clients {
		n.serve(c.port.Name, c.Listener, c.port)
	}
	if socket := listenOnSocket(&n.cfg); socket != nil {
		n.onClose(func() { socket.Close() })
		n.serve("socket", socket, n.front.LocalPort())
	}
	n.site.attach(n.status, n.front)
	return nil
}

// serve accepts clients on a listener.
func (n *Node) serve(name string, l net.Listener, port server.Port) {
	n.tasks.Go(func(context.Context) { n.listenerEnded(name, n.front.Serve(l, port)) })
}
