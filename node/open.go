package node

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/node/server/stats"
	"github.com/trivetdb/trivet/node/store"
	"github.com/trivetdb/trivet/node/telemetry"
	"github.com/trivetdb/trivet/node/waiting"
	"github.com/trivetdb/trivet/node/web"
	"github.com/trivetdb/trivet/transport"
)

type clientListeners struct{ redis, classic, http, profiles net.Listener }

// listen opens the ports for clients and probes. It comes first, since a port that is taken
// is the most common mistake, and nothing has to be undone yet.
func (n *Node) listen() (l clientListeners, err error) {
	for _, p := range []struct {
		name, addr string
		to         *net.Listener
		advertised *string
	}{
		{"redis", n.cfg.Redis, &l.redis, &n.addresses.redis},
		{"classic", n.cfg.Classic, &l.classic, &n.addresses.classic},
		{"http", n.cfg.HTTP, &l.http, &n.addresses.http},
		{"pprof", n.cfg.Profiles, &l.profiles, new(string)},
	} {
		if p.addr == "" {
			continue
		}
		ln, err := net.Listen("tcp", p.addr)
		if err != nil {
			return l, listenError(p.name, p.addr, err)
		}
		n.onClose(func() { ln.Close() })
		if p.to == &l.redis || p.to == &l.classic {
			ln = transport.DirectListener(ln)
		}
		*p.to = ln
		switch {
		case n.files.clients == nil:
		case p.to == &l.redis, p.to == &l.classic:
			*p.to = tls.NewListener(ln, n.files.clients.ServerConfig())
		case p.to == &l.http:
			*p.to = web.AllowTLS(ln, n.files.clients.ServerConfig())
		}
		*p.advertised = n.cfg.advertised(p.addr, ln.Addr())
	}
	n.addresses.redis = cmp.Or(n.cfg.Announce, n.addresses.redis)
	return l, nil
}

func listenError(flag, addr string, err error) error {
	return fmt.Errorf("cannot listen on %s for --%s: %w; is another node or a redis-server running there? Choose another port with --%s", addr, flag, err, flag)
}

// openStore opens the data directory, which may take long: all data are checked. Damaged data
// are set aside, except in a cluster of one.
func (n *Node) openStore() error {
	dir, err := store.Open(store.Options{
		// A cluster of one has nobody to copy from.
		SetAside: n.cfg.BootstrapExpect != 1,
		Path:     n.cfg.DataDir, Name: n.cfg.Name, Log: n.cfg.Log, LogStore: n.cfg.LogStore,
		Files: n.cfg.Files, Version: n.cfg.Version, NewestLevel: n.newestLevel(),
		OnSync: func(d time.Duration) {
			n.metrics.sync.Observe(d.Seconds())
			n.health.syncs.note(d)
			if n.front != nil { // nil while the node is being opened
				n.front.Delayed(server.EventSync, d)
			}
		},
	})
	if err != nil {
		return err
	}
	n.dir, n.id = dir, dir.RaftID()
	n.recallBackup()
	n.onClose(func() { dir.Close() })
	n.onClose(n.mendLog)
	return nil
}

// openLinks opens the peer port.
func (n *Node) openLinks() error {
	mux, err := transport.Listen(n.cfg.Network, n.cfg.Peer, transport.Options{
		Logger:  n.cfg.Log,
		TLS:     n.files.peers,
		Secrets: n.files.secrets, Unproved: n.cfg.PeerAuth == AuthMixed, Quick: n.quickCall,
		Self:    func(addr string) bool { return n.peers.where.are(n.id, addr) },
		Cluster: func() string { return n.dir.Identity().Cluster },
		Admit:   n.admitPeer,
	})
	if err != nil {
		return listenError("peer", n.cfg.Peer, err)
	}
	n.mux = mux
	n.addresses.peer = n.cfg.advertised(n.cfg.Peer, mux.Addr())
	n.peers.where.say(n.addresses.peer)
	n.onClose(func() { mux.Close() })
	return nil
}

// origin identifies this process in batches.
func (n *Node) origin() fsm.Origin { return fsm.Origin{ID: n.dir.Identity().ID, Life: n.dir.Life()} }

// openPaths builds what writes and reads go through, and begins to answer other nodes.
func (n *Node) openPaths() {
	hold := n.cfg.Timing.Hold
	n.reads.index = &readIndex{
		raft: n.raft, self: n.id, hedge: 2 * time.Millisecond, limit: hold / 2,
		term: n.clock.tellTerm, tell: n.clock.tellTime, said: n.dir.Committable,
	}
	n.reads.barrier = &barrier{round: n.readPoint, limit: hold / 2}
	n.sequencer = newSequencer(sequencerConfig{raft: n.raft, clock: n.clock, room: n.dir.Room, size: n.metrics.entry})
	n.proposer = newProposer(proposerConfig{
		origin: n.origin(), leaders: n.leaders, dispatcher: n.machine.dispatcher, timing: n.cfg.Timing,
		send: n.sendBatch, works: n.leaderWorks, level: n.Level,
	})
	n.waiters = waiting.NewWaiters(waiting.WaitersConfig{
		Origin: n.origin(), Addr: n.addresses.peer, Leaders: n.leaders, Send: n.sendReport,
	})
	n.failpoint()
	n.mux.Serve(n.serveCall)
	n.onClose(func() {
		close(n.stop)
		n.machine.dispatcher.Stop()
		n.tasks.Wait()
	})
	n.spawn(func() { n.sequencer.run(n.stop) })
	n.spawn(func() { n.proposer.run(n.stop) })
	n.spawn(func() { n.waiters.Run(n.stop) })
}

// openFront makes the server for clients, before raft can have messages for them.
func (n *Node) openFront(l clientListeners) {
	n.front = server.New(server.Options{
		Backend: n, Passwords: n.files.passwords, MaxClients: n.cfg.MaxClients,
		ClientMemory: n.cfg.clientMemory(), Unprotected: n.cfg.ProtectedMode == "no",
		Redirect: n.cfg.OnFollower == Redirect, Linearizable: n.cfg.Reads == Linearizable, SimpleDB: n.cfg.ClassicDialect == SimpleDB,
		Name: n.cfg.Name, FirstID: int64(n.dir.Identity().ID>>44) << 32, // JavaScript can represent it
		Version: n.cfg.Version, RunID: server.NodeID(string(n.id)), Log: n.cfg.Log, Registerer: n.metrics.registry,
		RedisAddr: l.redis.Addr().String(), ClassicAddr: l.classic.Addr().String(), TLS: n.files.clients != nil,
		OnSlow: func(c stats.SlowCommand) { n.telemetry.Slow(c) }, // it is opened after the front
	})
}

// serve answers clients.
func (n *Node) serve(l clientListeners) (err error) {
	n.metrics.observe(n)
	n.onClose(n.closeWeb)
	n.telemetry, err = telemetry.Open(telemetry.Options{
		Endpoint: n.cfg.OTLPEndpoint, Node: n.cfg.Name, Version: n.cfg.Version, Metrics: n.metrics.registry, Log: n.cfg.Log,
	})
	if err != nil {
		return err
	}
	n.onClose(n.telemetry.Close) // before what the metrics read is taken apart
	n.spawn(func() { n.report("redis", n.front.Serve(l.redis, false)) })
	n.spawn(func() { n.report("classic", n.front.Serve(l.classic, true)) })
	n.openSocket()
	return nil
}

// report stops the node when a listener fails for good. Errors after Close are its own doing.
func (n *Node) report(listener string, err error) {
	if err != nil && !n.stopping.Load() {
		n.fail(fmt.Errorf("%s listener: %w", listener, err))
	}
}

// follow starts the node's background work.
func (n *Node) follow() {
	n.spawn(func() { n.leaders.Follow(n.raft, n.stop) })
	n.spawn(n.watchLeadership)
	n.spawn(n.spreadCommits)
	n.spawn(n.watchLeader)
	n.spawn(n.watchPauses)
	n.spawn(n.announce)
	n.spawn(n.maintainMembership)
	n.spawn(n.settleUsers)
	n.watchFiles()
	n.remind()
	n.every(200*time.Millisecond, n.snapshots.takeIfDue)
	n.every(time.Second, n.limitMemory)
	n.every(200*time.Millisecond, n.raiseLevel)
	n.every(500*time.Millisecond, n.returnLost)
	n.every(time.Second, n.compareSkipped)
	n.every(500*time.Millisecond, n.measureLag)
	n.every(clockPeriod, n.clock.compareClocks)
	n.every(watchPeriod, n.checkHealth)
	n.every(watchPeriod, n.checkRoom)
	n.every(watchPeriod, n.measureUsage)
}

// SocketName is the socket in the data directory. It lets an operator on the machine in when
// clients have taken all connections.
const SocketName = "trivet.sock"

// openSocket serves Redis clients on the socket in the data directory, which this node has
// locked. Where the file system has no sockets, or the path is too long, the node goes
// without.
func (n *Node) openSocket() {
	path := filepath.Join(n.cfg.DataDir, SocketName)
	os.Remove(path) // left by a process that died
	l, err := net.Listen("unix", path)
	if err == nil {
		err = os.Chmod(path, 0o600)
	}
	if err != nil {
		n.cfg.Log.Info("no socket for operators", "err", err)
		return
	}
	n.onClose(func() { l.Close() })
	n.spawn(func() { n.report("socket", n.front.Serve(l, false)) })
}
